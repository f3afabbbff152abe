// `npm test`: installs the dependencies if necessary, builds everything, runs all checks of .config/package.json with
// turbo, and prints a summary of what passed and failed, including results from turbo's cache.
// `npm test -- lint types` runs only these checks. `npm test -- --long` also runs the tests that take minutes: all tests
// of real processes with both engines, memory with large values, and attacks. Other options are passed to turbo.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { pnpm, readJson, root, say, setup } from './pm.mjs';

const resultsFile = path.join(root, '.config', '.cache', 'test-results.json');
const summaries = path.join(root, '.turbo', 'runs');
const testTask = '@synod/tools#check:tests';
const allChecks = Object.keys(readJson(path.join(root, '.config', 'package.json')).scripts)
  .filter((script) => script.startsWith('check:'))
  .map((script) => script.slice('check:'.length));
const noTests = { passed: 0, failed: 0, skipped: 0, failures: [], missing: false };
/** The checks that run built programs and packages. */
const checksOfBuilds = ['release', 'simulation', 'tests'];

await main(process.argv.slice(2));

async function main(args) {
  const started = Date.now();
  const checks = chosenChecks(args.filter((argument) => !argument.startsWith('-')));
  const turboOptions = args.filter((argument) => argument.startsWith('-') && argument !== '--long');
  if (args.includes('--long')) process.env.SYNOD_LONG = '1';
  await setup();
  fs.rmSync(resultsFile, { force: true });
  fs.rmSync(summaries, { recursive: true, force: true });
  let code = 0;
  if (checks.some((check) => checksOfBuilds.includes(check))) code = await turbo(['build'], turboOptions);
  say(`checking ${checks.join(', ')}`);
  const tasks = checks.map((check) => `check:${check}`);
  code = (await turbo([...tasks, '--filter=@synod/tools'], turboOptions)) || code;
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  const tests = checks.includes('tests') ? testCounts() : noTests;
  process.exitCode = report(tasksRun(), tests, code, seconds);
}

function chosenChecks(names) {
  const unknown = names.filter((name) => !allChecks.includes(name));
  if (unknown.length > 0) {
    say(`there is no check called ${unknown.join(' or ')}. The checks are ${allChecks.join(', ')}`);
    process.exit(2);
  }
  return names.length === 0 ? allChecks : names;
}

function turbo(args, options) {
  const fixed = ['--continue=always', '--concurrency=2', '--output-logs=new-only', '--summarize'];
  return pnpm(['exec', 'turbo', 'run', ...args, ...fixed, ...options], colours());
}

// Turbo makes its tasks use colours even when its output is written to a file.
function colours() {
  return process.stdout.isTTY ? {} : { NO_COLOR: '1', FORCE_COLOR: '0' };
}

function report(tasks, tests, turboCode, seconds) {
  const failedTasks = tasks.filter(({ failed }) => failed);
  const others = tasks.filter(({ id }) => id !== testTask);
  const othersFailed = failedTasks.filter(({ id }) => id !== testTask);
  const passed = others.length - othersFailed.length + tests.passed;
  let failed = othersFailed.length + tests.failed;
  // A run can fail without a failed test: an error outside of tests, or no results at all.
  if (turboCode !== 0 && failed === 0) failed = 1;
  if (turboCode === 0 && tests.missing) failed += 1;
  const cached = tasks.filter((task) => task.cached).length;
  process.stdout.write(`\n${others.length} builds and checks (${cached} tasks from the cache), `);
  process.stdout.write(`${tests.passed + tests.failed} tests, ${seconds} s\n`);
  for (const { id } of failedTasks) process.stdout.write(`FAILED: ${id.replace('@synod/tools#', '')}\n`);
  for (const name of tests.failures) process.stdout.write(`FAILED TEST: ${name}\n`);
  if (tests.missing) process.stdout.write('FAILED: no test results were written\n');
  const skipped = tests.skipped > 0 ? `, ${tests.skipped} skipped` : '';
  process.stdout.write(`${passed} passed, ${failed} failed${skipped}\n`);
  return failed > 0 ? turboCode || 1 : 0;
}

function tasksRun() {
  if (!fs.existsSync(summaries)) return [];
  const files = fs
    .readdirSync(summaries)
    .filter((file) => file.endsWith('.json'))
    .sort();
  const tasks = files.flatMap((file) =>
    readJson(path.join(summaries, file)).tasks.map(taskResult).filter(Boolean),
  );
  // The second turbo run reports the build tasks of the first run again, as cache hits. Keep only the first report of
  // each task.
  return [...new Map(tasks.reverse().map((task) => [task.id, task])).values()];
}

function taskResult({ taskId, command, cache, execution }) {
  if (command === '<NONEXISTENT>') return null;
  const cached = cache !== undefined && cache.status === 'HIT';
  const failed = !cached && (execution === undefined || execution.exitCode !== 0);
  return { id: taskId, cached, failed };
}

function testCounts() {
  if (!fs.existsSync(resultsFile)) return { ...noTests, missing: true };
  const results = readJson(resultsFile);
  const broken = results.testResults.filter(({ status, assertionResults }) => {
    return status === 'failed' && assertionResults.every((test) => test.status !== 'failed');
  });
  const failures = results.testResults.flatMap(({ name, assertionResults }) => {
    const failing = assertionResults.filter(({ status }) => status === 'failed');
    return failing.map(({ fullName }) => `${path.relative(root, name)}: ${fullName}`);
  });
  return {
    passed: results.numPassedTests,
    failed: results.numFailedTests + broken.length,
    skipped: results.numPendingTests + results.numTodoTests,
    failures: [...failures, ...broken.map(({ name }) => `${path.relative(root, name)}: did not run`)],
    missing: false,
  };
}
