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
import type { Key } from '../state/container.js';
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

/** The trials of one node. */
export class TrialMigration {
  readonly #versions: Versions;
  #timeouts = 0;
  /** The top-level keys that `migrate` has left unchanged in the whole state. Found once, if no sample will do. */
  #whole: { readonly version: number; readonly unchanged: ReadonlySet<Key> } | undefined;

  constructor(versions: Versions) {
    this.#versions = versions;
  }

  /** Returns why a query that has made these reads must wait for the newest version, or `undefined` if it need not. */
  reasonToWait({ state, version }: Root, reads: QueryReads): string | undefined {
    const keys = reads.get(state);
    if (keys === undefined || this.#areUnchanged(keys, version)) return undefined;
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
    if (this.#timeouts === 0 && this.#whole?.version !== version)
      this.#whole = { version, unchanged: this.#tryWhole(state, version) };
    if (this.#areUnchanged(keys, version)) return undefined;
    // The types are a last resort: a field can keep its type and change its meaning.
    const isUnknown = this.#whole?.version !== version || this.#whole.unchanged.size === 0;
    if (isUnknown && new StateSample(state, reads, 0).hasTypesOf(newest.initial)) return undefined;
    return `the migration may change what it reads, and fails on a sample of the state: ${problem}`;
  }

  #areUnchanged(keys: ReadonlySet<Key>, version: number): boolean {
    const whole = this.#whole;
    return whole?.version === version && [...keys].every((key) => whole.unchanged.has(key));
  }

  /** Returns the top-level keys that the migration leaves as they are, or none if it fails or takes too long. */
  #tryWhole(state: Root['state'], version: number): ReadonlySet<Key> {
    try {
      return withTimeLimit(() => {
        const migrated = this.#versions.migrate(state, version, this.#versions.newest.version);
        const entries = Object.entries(copyPlain(state, 'the state') as object);
        return new Set(entries.flatMap(([key, old]) => (isDeepStrictEqual(old, migrated[key]) ? [key] : [])));
      });
    } catch {
      return new Set();
    }
  }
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
