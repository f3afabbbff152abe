/**
 * Finds out whether a query, which is written for the newest version of a machine, may be answered from the state of an
 * older version. It may if the migration leaves everything that the query has read as it is.
 *
 * Only `migrate` knows what it changes, so it is tried on a sample of the state. Migrating the whole state for each read
 * would take too long. A trial has a time limit, so that a `migrate` that hangs does not stop every upgraded node.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Context, createContext, Script } from 'node:vm';
import { describeThrown } from '@synod/core/toolkit';
import { childAt, isContainer, type Key, keysOf } from '../state/container.js';
import { copyPlain } from '../state/plain-data.js';
import type { Root } from './replicated-machine.js';
import { type QueryReads, StateSample } from './state-sample.js';
import type { Versions } from './versions.js';

/**
 * Numbers of members that a sample takes from each collection. `migrate` can fail on a sample in which a record refers
 * to a missing one. The next sample then has fewer records that could, and the last has all of a small state.
 */
const widths = [16, 0, 1000];
/** Time limit of a trial in milliseconds, and the number of trials in a row that may reach it before no more are made. */
const trialMsMax = 500;
const timeoutsMax = 3;
/** Number of trials of the whole state for one version, each of which can delay commands. */
const wholeTrialsMax = 16;

/** What trials of the whole state have found. */
interface WholeTrials {
  readonly version: number;
  readonly count: number;
  /** The top-level keys that no trial has changed, each with the highest fill that was tried. `undefined` if the first failed. */
  readonly unchanged: ReadonlyMap<Key, number> | undefined;
}

/** The trials of one node. */
export class TrialMigration {
  readonly #versions: Versions;
  #timeouts = 0;
  /** The whole state is tried only if no sample will do. */
  #whole: WholeTrials | undefined;

  constructor(versions: Versions) {
    this.#versions = versions;
  }

  /** Returns why a query that has made these reads must wait for the newest version, or `undefined` if it need not. */
  reasonToWait({ state, version }: Root, reads: QueryReads): string | undefined {
    const keys = reads.get(state);
    if (this.#whole?.version !== version) this.#whole = undefined;
    if (keys === undefined || this.#areUnchanged(keys, state)) return undefined;
    const { newest } = this.#versions;
    let problem = `it takes more than ${trialMsMax} ms`;
    for (const width of this.#timeouts < timeoutsMax ? widths : []) {
      const sample = new StateSample(state, reads, width);
      try {
        const migrated = withTimeLimit(() => this.#versions.migrate(sample.state, version, newest.version));
        this.#timeouts = 0;
        return sample.differsFrom(migrated) ? 'it reads data that the migration changes' : undefined;
      } catch (error) {
        problem = describeThrown(error);
        if (Object(error).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') continue;
        this.#timeouts++;
        break;
      }
    }
    const last = this.#whole;
    if (this.#timeouts === 0 && (last === undefined || [...keys].every((key) => last.unchanged?.has(key))))
      this.#whole = { version, count: (last?.count ?? 0) + 1, unchanged: this.#tryWhole(state, version) };
    if (this.#areUnchanged(keys, state)) return undefined;
    // The types are a last resort: a field can keep its type and change its meaning.
    const isUnknown = this.#whole?.unchanged === undefined;
    if (isUnknown && new StateSample(state, reads, 0).hasTypesOf(newest.initial)) return undefined;
    return `the migration may change what it reads, and fails on a sample of the state: ${problem}`;
  }

  /** `migrate` may have left a value alone only because it was zero or empty, so one that has filled up is tried again. */
  #areUnchanged(keys: ReadonlySet<Key>, state: Root['state']): boolean {
    const { unchanged, count = 0 } = this.#whole ?? {};
    return [...keys].every((key) => {
      const tried = unchanged?.get(key);
      return tried !== undefined && (count >= wholeTrialsMax || fillOf(state, key) <= tried);
    });
  }

  /** Returns the top-level keys that the migration leaves as they are. After a failure, the earlier trials count. */
  #tryWhole(state: Root['state'], version: number): WholeTrials['unchanged'] {
    const earlier = this.#whole?.unchanged;
    try {
      return withTimeLimit(() => {
        const migrated = this.#versions.migrate(state, version, this.#versions.newest.version);
        const entries = Object.entries(copyPlain(state, 'the state') as object);
        const same = entries.filter(
          ([key, old]) => earlier?.has(key) !== false && isDeepStrictEqual(old, migrated[key]),
        );
        return new Map(same.map(([key]) => [key, Math.max(fillOf(state, key), earlier?.get(key) ?? 0)]));
      });
    } catch {
      return earlier && new Map([...earlier].map(([key]) => [key, Number.POSITIVE_INFINITY]));
    }
  }
}

/** Counts the values under a top-level key that are not zero or empty. Of a collection, only the first member counts. */
function fillOf(state: Root['state'], key: Key): number {
  const count = (value: unknown): number => {
    if (!isContainer(value)) return value ? 1 : 0;
    const children = Array.isArray(value) ? value : [...keysOf(value)].map((each) => childAt(value, each));
    return children.reduce<number>((sum, child) => sum + count(child), children.length);
  };
  return count(new StateSample([childAt(state, key)], new Map(), 1).state);
}

let runner: { readonly script: Script; readonly context: Context } | undefined;

/** Only a script can be interrupted, so a script calls the function. */
function withTimeLimit<Value>(work: () => Value): Value {
  runner ??= { script: new Script('work()'), context: createContext() };
  const { script, context } = runner;
  try {
    return script.runInContext(Object.assign(context, { work }), {
      timeout: trialMsMax,
      displayErrors: false,
    });
  } finally {
    context.work = undefined;
  }
}
