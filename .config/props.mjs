// `npm run props -- [--runs 300] [--seed N] [FILES]`: runs all tests with fast-check properties. Each is repeated with
// new seeds until it fails, or run once with the seed from a failure message. FILES selects the test files whose path
// contains one of these texts.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { pnpm, projectFiles, root, say, setup } from './pm.mjs';

const { values, positionals } = readArguments();
const runs = values.runs ?? (values.seed === undefined ? '100' : '1');
requireInteger('--runs', runs, 1);
if (values.seed !== undefined) requireInteger('--seed', values.seed, -(2 ** 31));

const files = projectFiles()
  .filter((file) => /\.test\.tsx?$/.test(file))
  .filter((file) => fs.readFileSync(path.join(root, file), 'utf8').includes("from 'fast-check'"))
  .filter((file) => positionals.length === 0 || positionals.some((part) => file.includes(part)));
if (files.length === 0) {
  say(`no test file with properties has ${positionals.join(' or ')} in its path`);
  process.exit(1);
}

await setup();
process.env.SYNOD_PROPERTY_RUNS = runs;
if (values.seed !== undefined) process.env.SEED = values.seed;
const vitest = ['exec', 'vitest', 'run', '--project=unit', '--project=unit-slow'];
process.exitCode = await pnpm([...vitest, ...files]);

function readArguments() {
  try {
    const options = { runs: { type: 'string' }, seed: { type: 'string' } };
    return parseArgs({ allowPositionals: true, options });
  } catch (error) {
    say(error.message);
    process.exit(1);
  }
}

function requireInteger(option, text, least) {
  if (/^-?\d+$/.test(text) && Number(text) >= least && Number(text) < 2 ** 31) return;
  say(`${option} is ${text}: it must be an integer from ${least} to ${2 ** 31 - 1}`);
  process.exit(1);
}
