/** Computes the state that results from a sequence of durable writes. Every storage must apply them in this way. */

import { parseChoice, parseKnown, parseObject } from '../checks/arguments.js';
import type { Bytes } from '../encoding/bytes.js';
import { type LogIndex, type LogPosition, logStart } from '../ids.js';
import { copyEntries } from '../log/copy-entries.js';
import type { Entry } from '../log/entry.js';
import type { DurableWrite, LogIdentity, RecoveredState, SnapshotMeta } from './durable.js';

/** Options of a {@link DurableState}. */
export interface DurableStateOptions {
  /** Keeps and returns the bytes of entries without copying them. Nobody may then change them. Default `false`. */
  readonly sharesBytes?: boolean | undefined;
}

const emptyState: RecoveredState = { discarded: logStart, entries: [] };

/**
 * The durable state of one node, in memory. A storage that appends each write to a file can recover by applying the
 * writes to this class in order.
 *
 * @example
 * ```ts
 * import { createRaftEngine } from '@synod/raft';
 *
 * const state = new DurableState();
 * const engine = createRaftEngine({ id: 'n1', members: ['n1'] });
 * engine.step({ type: 'campaign' });
 * const save = engine.takeEffects()?.save;
 * if (save !== undefined) state.apply(save);
 * const restarted = createRaftEngine({ id: 'n1', members: ['n1'], recovered: state.recover() });
 * restarted.status().term; // 1
 * ```
 */
export class DurableState {
  /** The newest complete snapshot. Set it when one has been stored. */
  snapshot: SnapshotMeta | undefined;
  readonly #copy: typeof copyEntries;
  #discarded: LogPosition;
  #entries: Entry[];
  #hardState: Bytes | undefined;
  #identity: LogIdentity | undefined;

  /** @param from - The state to continue from. Default: that of an empty storage. */
  constructor(from: RecoveredState = emptyState, options: DurableStateOptions = {}) {
    const { sharesBytes = false } = parseKnown(options, 'options', ['sharesBytes']);
    this.#copy = parseChoice(sharesBytes, 'sharesBytes', [true, false]) ? (entries) => entries : copyEntries;
    this.snapshot = parseObject(from, 'from').snapshot;
    this.#discarded = from.discarded;
    this.#entries = [...this.#copy(from.entries)];
    this.#hardState = from.hardState && new Uint8Array(from.hardState);
    this.#identity = from.identity;
  }

  /** Applies a write. */
  apply({ discardThrough, truncateFrom, entries, hardState, identity }: Omit<DurableWrite, 'receipt'>): void {
    if (discardThrough !== undefined && discardThrough.index >= this.#discarded.index) {
      this.#discarded = discardThrough;
      this.#entries = this.#entries.slice(this.#positionOf(discardThrough.index + 1));
    }
    if (truncateFrom !== undefined) this.#entries.length = this.#positionOf(truncateFrom);
    this.#put(this.#copy(entries));
    if (hardState !== undefined) this.#hardState = new Uint8Array(hardState);
    if (identity !== undefined) this.#identity = identity;
  }

  /** Returns the state from which an engine restarts. Later writes do not change the result. */
  recover(): RecoveredState {
    return {
      ...(this.#hardState && { hardState: this.#hardState.slice() }),
      discarded: this.#discarded,
      // Drop the field `proposal`. It identifies a caller's pending request, and means nothing to a restarted engine.
      entries: this.#copy(this.#entries).map(({ index, term, kind, data }) => ({ index, term, kind, data })),
      ...(this.snapshot && { snapshot: this.snapshot }),
      ...(this.#identity && { identity: this.#identity }),
    };
  }

  /**
   * Stores entries, replacing any at the same indexes. Many of them may belong before the end of the log, so they are
   * merged in one pass instead of being inserted one by one.
   */
  #put(added: readonly Entry[]): void {
    const first = added[0];
    const last = added.at(-1);
    if (first === undefined || last === undefined) return;
    const entries = this.#entries;
    const start = this.#positionOf(first.index);
    if (start === entries.length) {
      for (const entry of added) entries.push(entry);
      return;
    }
    const end = this.#positionOf(last.index + 1);
    const byIndex = new Map([...entries.slice(start, end), ...added].map((entry) => [entry.index, entry]));
    const merged = [...byIndex.values()].sort((left, right) => left.index - right.index);
    this.#entries = entries.slice(0, start).concat(merged, entries.slice(end));
  }

  /** Returns the array position of the first entry with at least this index. */
  #positionOf(index: LogIndex): number {
    const entries = this.#entries;
    if ((entries.at(-1)?.index ?? 0) < index) return entries.length;
    let low = 0;
    let high = entries.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((entries[middle]?.index ?? 0) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
