// `npm test`: installs the dependencies if necessary, builds everything, and runs the chosen checks and tests. It prints
// progress, and ends with the failures, the command that repeats each of them, and the totals.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs, stripVTControlCharacters } from 'node:util';
import { pnpm, readJson, root, say, setup, tryPnpm } from './pm.mjs';

/** The turbo task of each check. */
const checks = {
  types: '@synod/tools#check:types',
  lint: '@synod/tools#check:lint',
  promises: '@synod/tools#check:promises',
  structure: '@synod/tools#check:structure',
  exports: '@synod/tools#check:exports',
  tidy: '@synod/tools#check:tidy',
  seeds: '@synod/tools#check:seeds',
  simulation: '@synod/tools#check:simulation',
  release: '@synod/tools#check:release',
  docs: '@synod/docs#check:docs',
};
/** The projects of vitest.config.ts in each group of tests. */
const groups = {
  tests: ['unit', 'unit-isolated'],
  slow: ['unit-slow', 'simulations'],
  smoke: ['smoke'],
  essentials: ['processes', 'processes-paxos'],
  processes: ['processes*'],
};
/** These groups pause and stop processes with signals, which Windows does not have. */
const groupsWithSignals = ['essentials', 'processes'];
const checksOfSource = ['types', 'lint', 'promises', 'structure', 'exports', 'tidy'];
const quickNames = ['tests', 'smoke', 'seeds'];
/** What both --ci and --all add. */
const thoroughNames = [...checksOfSource, 'slow', 'simulation', 'release', 'docs'];

const usage = `Usage: npm test -- [NAMES] [--ci] [--all] [--long] [--force]

Without names, builds and runs these, which need only Node.js:
  tests       the quick tests of every package
  smoke       one short path through each product, with real processes
  seeds       36 simulator runs on each engine

Other names:
  ${checksOfSource.join(', ')}
              the checks of the source
  slow        the slow tests, simulations and grids
  simulation  500 simulator runs on each engine
  release     installs every package from a temporary registry and runs its examples
  docs        builds the documentation site
  essentials  the most important tests of real processes, one at a time
  processes   all tests of real processes, browsers and other programs, and the check release

Options:
  --ci        adds all other names except processes: what every change must pass
  --all       the same, with processes instead of essentials
  --long      adds the tests that take minutes to the chosen groups; without names, also adds slow
  --force     ignores the cached results of builds and checks

To run the tests of one package or file: npx vitest run PATH
`;

const startedAt = Date.now();
const { names, options, isQuick } = readArguments();
/** What has run so far. A failure is { title, command }, and `skipped` has the reason for each skipped test. */
const outcome = { passed: 0, failures: [], skipped: [] };
/** Turbo reports a task again in each later run that depends on it. */
const countedTasks = new Set();

if (options.long) process.env.SYNOD_LONG = '1';
await setup();

/** Turbo exits with 0 after a signal, which would look like a success. */
let interruptedCode;
for (const [signal, code] of Object.entries({ SIGHUP: 129, SIGINT: 130, SIGTERM: 143 }))
  process.once(signal, () => {
    interruptedCode = code;
  });

await runChecks(checksOfSource);
const needsBuild = names.some((name) => !checksOfSource.includes(name));
if (needsBuild && (await runTasks('build', ['build']))) {
  // The simulator has no deadlines, so it uses the time in which the smoke tests wait for timers and sockets.
  const checking = runChecks(['seeds', 'simulation'], { lowPriority: true });
  for (const group of ['smoke', 'tests', 'slow']) await runTests(group);
  await checking;
  // The essential tests mostly wait, and use only free ports. Other process tests need the ports of the release's examples.
  await Promise.all([runChecks(['release', 'docs']), runTests('essentials')]);
  await runTests('processes');
}
report();

function readArguments() {
  const flag = { type: 'boolean' };
  const known = [...Object.keys(checks), ...Object.keys(groups)];
  try {
    const { values, positionals } = parseArgs({
      // Unlike npm, pnpm passes the separator on.
      args: process.argv.slice(2).filter((argument) => argument !== '--'),
      allowPositionals: true,
      options: { ci: flag, all: flag, long: flag, force: flag, help: flag },
    });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const unknown = positionals.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new Error(`there is no check or group of tests called ${unknown}`);
    const hasNames = positionals.length > 0;
    const chosen = hasNames ? positionals : [...quickNames];
    if (values.all) chosen.push(...thoroughNames, 'processes');
    else if (values.ci) chosen.push(...thoroughNames, 'essentials');
    else if (values.long && !hasNames) chosen.push('slow');
    if (chosen.includes('processes')) chosen.push('release');
    return { names: chosen, options: values, isQuick: !hasNames && !chosen.includes('slow') };
  } catch (error) {
    say(`${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

async function runChecks(candidates, settings) {
  const chosen = candidates.filter((name) => names.includes(name));
  const tasks = chosen.map((name) => checks[name]);
  if (chosen.length > 0) await runTasks(chosen.join(', '), tasks, settings);
}

/** Runs tasks with turbo, and returns whether all passed. Prints the output of those that fail. */
async function runTasks(label, tasks, settings) {
  const summaries = path.join(root, '.turbo', 'runs');
  fs.rmSync(summaries, { recursive: true, force: true });
  progress(`${label}: started`);
  const flags = ['--continue=dependencies-successful', '--output-logs=errors-only', '--log-prefix=none'];
  flags.push('--log-order=grouped', '--summarize', '--concurrency=2');
  if (options.force) flags.push('--force');
  const { code, output } = await tryPnpm(['exec', 'turbo', 'run', ...tasks, ...flags], settings);
  stopIfInterrupted(code);
  const files = fs.existsSync(summaries) ? fs.readdirSync(summaries) : [];
  const ran = files
    .flatMap((file) => readJson(path.join(summaries, file)).tasks)
    .filter(({ command, execution }) => command !== '<NONEXISTENT>' && execution)
    .filter(({ taskId, execution }) => execution.exitCode !== 0 || !countedTasks.has(taskId));
  for (const { taskId } of ran) countedTasks.add(taskId);
  const failed = ran.filter(({ execution }) => execution.exitCode !== 0);
  outcome.passed += ran.length - failed.length;
  outcome.failures.push(...failed.map(failureOfTask));
  if (code !== 0) console.log(`\n${output.trim()}\n`);
  if (code !== 0 && failed.length === 0)
    outcome.failures.push({ title: `turbo, with exit code ${code}`, command: 'npm test -- --force' });
  const cached = ran.filter(({ cache }) => cache?.status === 'HIT').length;
  progress(`${label}: ${code === 0 ? 'passed' : 'FAILED'}${cached > 0 ? ` (${cached} from the cache)` : ''}`);
  return code === 0;
}

function failureOfTask({ taskId }) {
  const check = Object.keys(checks).find((name) => checks[name] === taskId);
  if (check !== undefined) return { title: `the check ${check}`, command: `npm test -- ${check}` };
  return { title: taskId, command: `node .config/pm.mjs exec turbo run "${taskId}"` };
}

/** Runs a group of tests, if it was chosen. */
async function runTests(group) {
  if (!names.includes(group)) return;
  if (process.platform === 'win32' && groupsWithSignals.includes(group)) {
    outcome.skipped.push(`needs POSIX: the whole group ${group}`);
    return;
  }
  const file = path.join(root, '.config', '.cache', `${group}.json`);
  fs.rmSync(file, { force: true });
  const flags = ['--reporter=default', '--silent=passed-only'];
  flags.push('--reporter=./.config/skip-reporter.mjs', '--reporter=json', `--outputFile=${file}`);
  flags.push(...groups[group].map((project) => `--project=${project}`));
  const settings = { SYNOD_BUILT: '1' };
  if (group === 'essentials') settings.SYNOD_ESSENTIALS = '1';
  if (!process.stdout.isTTY) settings.NO_COLOR = '1';
  progress(`${group}: started`);
  const code = await pnpm(['exec', 'vitest', 'run', ...flags], settings);
  stopIfInterrupted(code);
  const { numPassedTests: passed = 0, testResults = [] } = fs.existsSync(file) ? readJson(file) : {};
  const failures = testResults.flatMap(failuresOfFile);
  outcome.passed += passed;
  outcome.failures.push(...failures);
  outcome.skipped.push(...testResults.flatMap(skipReasons));
  progress(`${group}: ${code === 0 ? 'passed' : 'FAILED'}`);
  if ((code !== 0 || passed === 0) && failures.length === 0)
    outcome.failures.push({ title: `vitest, with exit code ${code}`, command: `npm test -- ${group}` });
}

/** Returns the failed tests of a file in vitest's report, or the file itself if an import or a hook has failed. */
function failuresOfFile({ name, status, message, assertionResults: tests }) {
  if (status !== 'failed') return [];
  const file = path.relative(root, name);
  const ofFile = `${options.long ? 'SYNOD_LONG=1 ' : ''}npx vitest run ${file}`;
  const failure = (place, error = '') => ({
    title: `${place}\n  ${stripVTControlCharacters(error).split('\n')[0].slice(0, 200)}`,
    // property-runner.ts adds a command with the seed to the message.
    command: /To repeat this failure: (.*)/.exec(error)?.[1] ?? ofFile,
  });
  const failed = tests.filter((test) => test.status === 'failed');
  if (failed.length === 0) return [failure(file, message)];
  return failed.map(({ fullName, failureMessages }) => failure(`${file} > ${fullName}`, failureMessages[0]));
}

/** The reason is the note of `context.skip`, or else "(needs ...)" in the name of a skipped test or of its suite. */
function skipReasons({ name, assertionResults: tests }) {
  return tests
    .filter(({ status }) => status !== 'passed' && status !== 'failed')
    .map(({ meta, fullName }) => meta.skipNote ?? /\((needs [^)]*)\)/.exec(fullName)?.[1])
    .map((reason) => reason ?? `in ${path.relative(root, name)}`);
}

function stopIfInterrupted(code) {
  if (interruptedCode !== undefined) process.exit(interruptedCode);
  if (code === 130 || code === 143) process.exit(code);
}

function progress(text) {
  console.log(`${String(Math.round((Date.now() - startedAt) / 1000)).padStart(4)} s  ${text}`);
}

function report() {
  const { passed, failures, skipped } = outcome;
  console.log();
  for (const reason of new Set(skipped))
    console.log(`skipped ${skipped.filter((each) => each === reason).length}: ${reason}`);
  if (isQuick)
    console.log(
      'left out: slow tests and simulations, checks of source, docs and release, essential process tests. Run them with: npm test -- --ci',
    );
  for (const { title, command } of failures) console.log(`FAILED: ${title}\n  repeat with: ${command}`);
  console.log(`${passed} passed, ${failures.length} failed`);
  process.exitCode = failures.length > 0 ? 1 : 0;
}
