// `npm run tool -- simulation-coverage [SEEDS TICKS]`: lists the branches of the Raft engine that fault injection runs
// never reach. The list is written to apps/lab/src/simulate/engine-coverage.md, with a reason for each branch from
// simulation-coverage-reasons.json. A reason applies to the source lines that contain its `text` (only within its
// `file`, if it names one). Branches without a reason are shown as unexplained, and reasons that match no branch are
// reported.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { pnpm, readJson, root, say, setup } from './pm.mjs';

const [seeds = '100', ticks = '1000'] = process.argv.slice(2);
const page = path.join(root, 'apps/lab/src/simulate/engine-coverage.md');
const coverageDirectory = '.config/.cache/simulation-coverage';
const reasons = readJson(path.join(root, '.config/simulation-coverage-reasons.json'));

const neverTrue = 'the condition is never true';
const alwaysTrue = 'the condition is always true';

await setup();
const code = await pnpm(
  [
    'exec',
    'vitest',
    'run',
    '--project=unit',
    '--coverage.enabled',
    '--coverage.include=packages/raft/src/**/*.ts',
    '--coverage.include=packages/core/src/engine-parts/*.ts',
    '--coverage.reporter=json',
    `--coverage.reportsDirectory=${coverageDirectory}`,
    'apps/lab/src/simulate/engine-coverage.test.ts',
  ],
  { SYNOD_COVERAGE_SEEDS: seeds, SYNOD_COVERAGE_TICKS: ticks },
);
if (code !== 0) process.exit(code);
const files = Object.values(readJson(path.join(root, coverageDirectory, 'coverage-final.json')))
  .map(readCoverage)
  .sort((left, right) => (left.file < right.file ? -1 : 1));
const missed = files.flatMap(({ missed }) => missed);
fs.writeFileSync(page, `${pageLines().join('\n')}\n`);
const unexplained = missed.filter(({ reason }) => reason === undefined);
for (const { file, line, text } of unexplained) say(`unexplained: ${file}:${line}: ${text}`);
const needless = reasons.filter((reason) => !missed.some((branch) => branch.reason === reason));
for (const { file, text } of needless) say(`this reason matches no branch: ${file ?? 'any file'}: ${text}`);
say(
  `${missed.length} lines with code that is never reached, ${unexplained.length} unexplained: ${path.relative(root, page)}`,
);

function readCoverage({ path: place, branchMap, b, fnMap, f }) {
  const file = place.split(`${path.sep}src${path.sep}`).at(-1);
  const lines = fs.readFileSync(place, 'utf8').split('\n');
  const missed = new Map();
  const miss = (kind, line) => {
    const text = (lines[line - 1] ?? '').trim();
    const key = `${line} ${text}`;
    const reason = reasons.find((known) => (known.file ?? file) === file && text.includes(known.text));
    const known = missed.get(key);
    if (known === undefined) missed.set(key, { file, line, text, kinds: new Set([kind]), reason });
    else known.kinds.add(kind);
  };
  let branches = 0;
  let reached = 0;
  for (const [id, { type, locations, loc }] of Object.entries(branchMap)) {
    for (const [arm, count] of b[id].entries()) {
      branches++;
      if (count > 0) reached++;
      else miss(armName(type, arm), locations[arm]?.start?.line ?? loc.start.line);
    }
  }
  for (const [id, { name, loc }] of Object.entries(fnMap))
    if (f[id] === 0) miss(`\`${name}\` is never called`, loc.start.line);
  return {
    file,
    branches,
    reached,
    missed: [...missed.values()].sort((left, right) => left.line - right.line),
  };
}

function armName(type, arm) {
  const isCondition = type === 'if' || type === 'cond-expr';
  if (isCondition) return arm === 0 ? neverTrue : alwaysTrue;
  if (type === 'switch') return 'this case never occurs';
  if (type === 'default-arg') return 'the default is never used';
  return 'this operand is never evaluated';
}

function whatNeverHappens(kinds) {
  // Neither branch was taken.
  if (kinds.has(neverTrue) && kinds.has(alwaysTrue)) return 'the line is never executed';
  return [...kinds].join('; ');
}

function pageLines() {
  const branches = files.reduce((sum, file) => sum + file.branches, 0);
  const reached = files.reduce((sum, file) => sum + file.reached, 0);
  const percent = (part, whole) => (whole === 0 ? '–' : `${((100 * part) / whole).toFixed(1)} %`);
  return [
    '# Simulator coverage',
    '',
    `This page lists the branches of the Raft engine that the simulator never reaches, each with the reason. In ${seeds} runs of`,
    `${ticks} ticks with all kinds of faults, the simulator reaches ${reached} of ${branches} branches (${percent(reached, branches)}). Unit tests and scenarios cover most of the`,
    `others. \`npm run tool -- simulation-coverage ${seeds} ${ticks}\` writes this page.`,
    '',
    '| file | branches | reached | |',
    '| --- | ---: | ---: | ---: |',
    ...files
      .filter((file) => file.branches > 0)
      .map(
        (file) =>
          `| \`${file.file}\` | ${file.branches} | ${file.reached} | ${percent(file.reached, file.branches)} |`,
      ),
    '',
    '## Code that is never reached',
    '',
    'Each row is one source line with at least one branch that is never taken, or with a function that is never called.',
    '',
    '| place | source line | what never happens | reason |',
    '| --- | --- | --- | --- |',
    ...missed.map(
      ({ file, line, text, kinds, reason }) =>
        `| \`${file}:${line}\` | ${codeSpan(text)} | ${whatNeverHappens(kinds)} | ${reason?.reason ?? '**unexplained**'} |`,
    ),
  ];
}

/** Formats code for a table cell, which a vertical bar would end. */
function codeSpan(text) {
  const short = text.length > 90 ? `${text.slice(0, 89)}…` : text;
  const safe = short.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('|', '&#124;');
  return `<code>${safe}</code>`;
}
