/**
 * Keeps a summary of each key under a prefix. Reads all keys in time slices, then only the changed keys. After a gap in
 * the change feed, it reads all keys again.
 */
import type { Steps } from '@synod/core';
import { isStepFull } from '@synod/node/internal/tasks';
import { type Change, intervalOf, type KeyValue, keysWith, keyText } from '../kv/index.js';
import { type SeededKey, seededKey } from '../kv/store/large-map.js';
import { keysIn } from '../rest/job-queries.js';
import type { Backend } from '../services/backend.js';
import { inSlices } from '../slices.js';
import type { Subscriber } from '../watch/change-feed.js';

/** Returns the summary of a key, or `undefined` to ignore it. Must not throw. */
type Summarize<Summary> = (kv: KeyValue, before: Summary | undefined) => Summary | undefined;

/** Subscribes to the store's change feed, and updates `summaries` until `store.feed.delete` unsubscribes it. */
export class FollowedKeys<Summary> implements Subscriber {
  readonly interval: Subscriber['interval'];
  readonly summaries = new Map<SeededKey, Summary>();
  /** Number of full reads in progress. Until they end, summaries are missing. */
  reads = 0;
  /** Resolves when the latest full read has ended. */
  loaded: Promise<unknown> | undefined;
  readonly #store: Backend;
  readonly #prefix: Uint8Array;
  readonly #summarize: Summarize<Summary>;

  constructor(store: Backend, prefix: Uint8Array, summarize: Summarize<Summary>) {
    this.#store = store;
    this.#prefix = prefix;
    this.#summarize = summarize;
    this.interval = intervalOf(keysWith(prefix));
    store.feed.add(this);
    this.onGap();
  }

  *onChanges(_revision: number, changes: readonly Change[]): Steps<void> {
    for (const change of changes) yield* this.#read([change.type === 'put' ? change.kv : change]);
  }

  onGap(): void {
    const { machine, scheduler } = this.#store;
    this.summaries.clear();
    this.reads++;
    const end = () => this.reads--;
    // The read fails if the store is closed meanwhile.
    this.loaded = inSlices(
      scheduler,
      this.#read(keysIn(machine, keysWith(Buffer.from(this.#prefix)), true)),
    ).then(end, end);
  }

  /** Summarizes each key from its current value in the store, so full reads and changes can safely interleave. */
  *#read(keys: Iterable<Pick<KeyValue, 'key'>>): Steps<void> {
    for (const { key } of keys) {
      const kv = this.#store.machine.get(key);
      const id = seededKey(keyText(key));
      const summary = kv && this.#summarize(kv, this.summaries.get(id));
      if (summary === undefined) this.summaries.delete(id);
      else this.summaries.set(id, summary);
      if (isStepFull(key.length + (kv?.value.length ?? 0))) yield;
    }
  }
}
