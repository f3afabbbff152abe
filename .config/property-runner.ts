/**
 * Runs each test with a seed for its fast-check properties. When a test fails, the command that reproduces the failure
 * is added to the error message. This also covers failures that fast-check does not report itself: timeouts, and
 * assertions after the property.
 *
 * The environment variable SEED sets the seed; otherwise each run of a test gets a new one. SYNOD_PROPERTY_RUNS repeats
 * each test that checks a property, until it fails. The whole test is repeated instead of increasing numRuns, because
 * fast-check prefers small and extreme values in the first cases that it generates from a seed, and because some tests
 * assert on the coverage of their cases.
 */
import { randomInt } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { type RunnerTask, type RunnerTestCase, TestRunner } from 'vitest';

const runs = Number(process.env.SYNOD_PROPERTY_RUNS ?? 1);
const givenSeed = process.env.SEED;

export default class PropertyRunner extends TestRunner {
  /** Whether the latest run of a test checked a property that has no seed of its own. */
  #seedRead = false;

  override async onBeforeRunTask(test: RunnerTask): Promise<void> {
    if (test.type === 'test' && runs > 1 && importsFastCheck(test)) {
      test.repeats = runs - 1;
      // Vitest adds a listener for each run.
      setMaxListeners(runs + 10, test.context.signal);
    }
    await super.onBeforeRunTask(test);
  }

  async runTask(test: RunnerTestCase): Promise<void> {
    const run = TestRunner.getTestFn(test);
    if (!importsFastCheck(test)) return run();
    const isRepetition = (test.result?.repeatCount ?? 0) > 0;
    if (isRepetition && (!this.#seedRead || test.result?.state === 'fail')) return;
    const seed = givenSeed === undefined ? randomInt(2 ** 31) : Number(givenSeed);
    await this.#setSeed(seed);
    try {
      await run();
    } catch (error) {
      if (this.#seedRead && error instanceof Error) {
        error.message += howToRepeat(test, seed);
        // The JSON report has only the stack.
        error.stack += howToRepeat(test, seed);
      }
      throw error;
    }
  }

  async #setSeed(seed: number): Promise<void> {
    const { configureGlobal } = await import('fast-check');
    const readSeed = () => {
      this.#seedRead = true;
      return seed;
    };
    this.#seedRead = false;
    // fast-check copies this object for each property that it checks. The seed is a getter, so that this read reveals
    // whether the test checked a property.
    configureGlobal({
      get seed() {
        return readSeed();
      },
    });
  }
}

/** Whether a test file uses fast-check. Most do not, and loading fast-check for them would take 50 ms each. */
function importsFastCheck({ file }: RunnerTestCase): boolean {
  return readFileSync(file.filepath, 'utf8').includes("from 'fast-check'");
}

function howToRepeat({ file }: RunnerTestCase, seed: number): string {
  return `\n\nTo repeat this failure: npm run props -- --seed=${seed} ${relative(process.cwd(), file.filepath)}`;
}
