// The vitest reporter of `npm test`. It prints a line of progress at regular intervals, and the details of
// failures. For the final report of test.mjs, it writes the outcome to a file, with the duration of each test file.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { SerializedError } from 'vitest';
import {
  MinimalReporter,
  type TestCase,
  type TestModule,
  type TestRunEndReason,
  type TestSpecification,
  type TestSuite,
  type Vitest,
} from 'vitest/node';

interface Settings {
  /** The name of the group of tests, as `npm test` takes it. */
  readonly group: string;
  /** Where the outcome is written. */
  readonly file: string;
  /** When `npm test` started, in milliseconds since the epoch. */
  readonly startedAt: number;
}

interface Failure {
  readonly title: string;
  readonly command: string;
}

const progressEveryMs = 20_000;
const { group, file, startedAt }: Settings = JSON.parse(process.env.SYNOD_REPORT ?? '{}');

export default class TestReporter extends MinimalReporter {
  #filesTotal = 0;
  #filesDone = 0;
  #timer: NodeJS.Timeout | undefined;

  // Leaves out vitest's banner.
  override onInit(vitest: Vitest): void {
    this.ctx = vitest;
  }

  // Leaves out vitest's totals.
  override reportTestSummary(): void {}

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    this.#filesTotal = specifications.length;
    this.#progress();
    this.#timer = setInterval(() => this.#progress(), progressEveryMs).unref();
  }

  override onTestModuleEnd(module: TestModule): void {
    super.onTestModuleEnd(module);
    this.#filesDone += 1;
  }

  override onTestRunEnd(
    modules: readonly TestModule[],
    errors: readonly SerializedError[],
    reason: TestRunEndReason,
  ): void {
    clearInterval(this.#timer);
    this.#progress();
    super.onTestRunEnd(modules, errors, reason);
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const outcome = {
      passed: tests.filter((test) => test.result().state === 'passed').length,
      failures: [...modules.flatMap(failuresOf), ...errors.map(failureOutsideTests)],
      skipped: tests.flatMap(skipReason),
      durationsMs: modules.map((module) => [module.relativeModuleId, durationOf(module)]),
    };
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, JSON.stringify(outcome));
  }

  #progress(): void {
    const seconds = String(Math.round((Date.now() - startedAt) / 1000)).padStart(4);
    this.log(`${seconds} s  ${group}: ${this.#filesDone} of ${this.#filesTotal} files`);
  }
}

function durationOf(module: TestModule): number {
  const { collectDuration, duration } = module.diagnostic();
  return Math.round(collectDuration + duration);
}

/** Returns the failed tests of a file, and the errors of its imports and hooks. */
function failuresOf(module: TestModule): Failure[] {
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const tests = [...module.children.allTests('failed')].map((test) =>
    failure(module, test.result().errors?.[0], test),
  );
  return [...errors.map((error) => failure(module, error)), ...tests];
}

function failure(module: TestModule, error: SerializedError | undefined, test?: TestCase): Failure {
  const place = [module.relativeModuleId, ...(test === undefined ? [] : [test.fullName])].join(' > ');
  // property-runner.ts adds a command with the seed to the message.
  const withSeed = /To repeat this failure: (.*)/.exec(error?.message ?? '')?.[1];
  const long = process.env.SYNOD_LONG === undefined ? '' : 'SYNOD_LONG=1 ';
  const ofFile = `${long}npm run tool -- vitest ${module.relativeModuleId} --project ${module.project.name}`;
  // Tests of real processes share a cluster with the earlier tests of their file.
  const alone = test === undefined || group !== 'tests' ? '' : ` -t '${patternOf(test.name)}'`;
  return { title: `${place}\n  ${firstLine(error)}`, command: withSeed ?? ofFile + alone };
}

function failureOutsideTests(error: SerializedError): Failure {
  const { VITEST_TEST_PATH: path } = error;
  return {
    title: `an error outside of tests\n  ${firstLine(error)}`,
    command: typeof path === 'string' ? `npm run tool -- vitest ${path}` : `npm test -- ${group}`,
  };
}

/** Returns a regular expression that matches the name and needs no escaping in a shell. */
function patternOf(name: string): string {
  return name.replace(/[^\w ,:-]/g, '.');
}

function firstLine(error: SerializedError | undefined): string {
  const [line = ''] = stripVTControlCharacters(error?.message ?? '').split('\n');
  return line.slice(0, 200);
}

/** A skipped test gives its reason to `context.skip()`, or has it as "(needs ...)" in its name or in that of its suite. */
function skipReason(test: TestCase): string[] {
  const result = test.result();
  if (result.state !== 'skipped') return [];
  if (hasFailedHook(test.parent)) return ['a hook failed before them'];
  return [
    result.note ?? /\((needs [^)]*)\)/.exec(test.fullName)?.[1] ?? `in ${test.module.relativeModuleId}`,
  ];
}

function hasFailedHook(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0 || (suite.type === 'suite' && hasFailedHook(suite.parent));
}
