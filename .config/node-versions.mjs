// `npm run tool -- node-versions [20 22 24]`: on each of these major versions of Node.js, loads every built library with
// `import` and `require()`, runs the unit tests, and runs twenty seeds of the simulator. Each seed prints a hash over all
// events of its run, which must be the same on all versions. `npm run tool -- determinism` only compares the hashes.
// The other versions of Node.js are installed through the npm package `node`.
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { cleanEnvironment, exitCode, pnpm, root, say, setup, workspaces } from './pm.mjs';

const printHashes = ['apps/lab/dist/main.js', 'simulate', '--hashes', '--seeds', '1..20'];
const hashedRuns = [
  [...printHashes, '--ticks', '600'],
  [...printHashes, '--apps'],
];
const unitTests = ['node_modules/vitest/vitest.mjs', 'run', '--project=unit*', '--project=simulations'];
const libraries = workspaces().filter(
  ({ manifest }) => manifest.private !== true && manifest.exports?.['.'] !== undefined,
);

const { values, positionals } = parseArgs({ allowPositionals: true, options: { only: { type: 'string' } } });
await main(positionals.length > 0 ? positionals : ['20', '22', '24'], values.only === 'determinism');

async function main(majors, determinismOnly) {
  await setup();
  const built = await pnpm(['exec', 'turbo', 'run', 'build', '--output-logs=errors-only']);
  if (built !== 0) process.exit(built);
  const failures = [];
  const runs = [];
  for (const major of majors) {
    const version = await versionOf(major);
    if (!determinismOnly) {
      if (!(await loadsLibraries(major))) failures.push(`loading the libraries on Node ${version}`);
      if ((await onNode(major, unitTests)).code !== 0) failures.push(`unit tests on Node ${version}`);
    }
    const results = await Promise.all(hashedRuns.map((flags) => onNode(major, flags, { capture: true })));
    if (results.every(({ code }) => code === 0))
      runs.push({ version, hashes: results.flatMap(({ stdout }) => stdout.trim().split('\n')) });
    else failures.push(`the simulator on Node ${version}`);
  }
  failures.push(...differences(runs));
  for (const failure of failures) say(`FAILED: ${failure}`);
  if (failures.length === 0) say(`all passed, with the same hashes on Node ${majors.join(', ')}`);
  process.exitCode = failures.length > 0 ? 1 : 0;
}

async function versionOf(major) {
  const { code, stdout } = await onNode(major, ['--version'], { capture: true });
  if (code === 0) return stdout.trim();
  say(`cannot install node@${major} from the package registry`);
  process.exit(1);
}

function differences([first, ...others]) {
  return others.flatMap(({ version, hashes }) => {
    const different = first.hashes.filter((hash, position) => hash !== hashes[position]);
    return different.map(
      (hash) => `a simulation differs between Node ${first.version} and ${version}: ${hash}`,
    );
  });
}

/** Whether the built libraries load by name with `import` and `require()`, as in a user's project. */
async function loadsLibraries(major) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-nodes-'));
  fs.mkdirSync(path.join(directory, 'node_modules', '@synod'), { recursive: true });
  for (const library of libraries) {
    fs.symlinkSync(path.join(root, library.directory), path.join(directory, 'node_modules', library.name));
  }
  const names = JSON.stringify(libraries.map(({ name }) => name));
  const text = `(async () => {
  for (const name of ${names}) {
    const required = Object.keys(require(name)).filter((key) => key !== '__esModule').sort();
    const imported = Object.keys(await import(name)).sort();
    if (required.length === 0 || required.join() !== imported.join()) throw new Error(name + ': require() and import differ');
  }
})();
`;
  fs.writeFileSync(path.join(directory, 'load.cjs'), text);
  const { code } = await onNode(major, ['load.cjs'], { directory });
  fs.rmSync(directory, { recursive: true, force: true });
  return code === 0;
}

async function onNode(major, args, { directory = root, capture = false } = {}) {
  const command = ['--yes', '--loglevel=error', '-p', `node@${major}`, '--', 'node', ...args];
  const stdio = capture ? ['ignore', 'pipe', 'inherit'] : 'inherit';
  const child = spawn('npx', command, { cwd: directory, stdio, env: cleanEnvironment() });
  let stdout = '';
  child.stdout?.on('data', (chunk) => {
    stdout += chunk;
  });
  return { code: await exitCode(child), stdout };
}
