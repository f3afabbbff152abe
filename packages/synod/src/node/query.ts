/**
 * Queries of watches. A query remembers which parts of the state it has read, and runs again only when one of them has
 * changed. So commands that change other parts cost a watch nothing, however large its value is.
 */
import type { Clock } from '@synod/core';
import type { MachineState } from '../machine/machine-state.js';
import { encode } from '../state/codec.js';
import type { Container, Key } from '../state/container.js';

/** A value that a query has read, and its encoding. Encodings are compared to detect whether the value has changed. */
export interface Selected {
  readonly value: unknown;
  readonly bytes: Uint8Array;
}

/** A query that has run for one millisecond pauses for this many, so that it takes at most a fifth of the time. */
const pauseFactor = 4;
/** Pauses begin when they add up to this many milliseconds, so that a cheap query reports each change at once. */
const burstMs = 20;

/** A function of the state, with its latest result. */
export class Query {
  readonly select: (state: never) => unknown;
  /** `undefined` if the state may have changed since the query ran. */
  selected: Selected | undefined;
  /** The keys that the last run has read, by container. */
  readonly reads = new Map<Container, Set<Key> | 'all'>();
  /** Duration of the last run, in milliseconds. */
  costMs = 0;
  /** Time before which it should not run again. */
  readyMs = 0;
  /** Called when the result is outdated. */
  wake: (() => void) | undefined;

  constructor(select: (state: never) => unknown) {
    this.select = select;
  }
}

/** Runs the queries of one node, and finds those whose results are outdated. */
export class Queries {
  readonly #state: MachineState;
  readonly #clock: Clock;
  /** Queries whose results are up to date. */
  readonly #current = new Set<Query>();
  /** Queries that the next entry of the log outdates, whatever it changes. */
  readonly #untracked = new Set<Query>();
  /** Containers that any query has ever read. Changes of other containers need no look at the queries. */
  readonly #watched = new WeakSet<Container>();

  constructor(state: MachineState, clock: Clock) {
    this.#state = state;
    this.#clock = clock;
    state.committed.tree.onChange = (container, key) => this.#changed(container, key);
  }

  /** Returns the result of a query for the present state. If the query has to run, its pause grows. */
  run(query: Query): Selected {
    if (query.selected !== undefined) return query.selected;
    const startMs = this.#clock.now();
    const value = this.#state.read(query.select, (container, key) => this.#read(query, container, key));
    query.selected = { value, bytes: encode(value) };
    this.#current.add(query);
    const nowMs = this.#clock.now();
    // The shorter of two runs counts, so that a garbage collection does not delay the next value.
    query.readyMs =
      Math.max(query.readyMs, nowMs - burstMs) + pauseFactor * Math.min(nowMs - startMs, query.costMs);
    query.costMs = nowMs - startMs;
    return query.selected;
  }

  /** Discards the result of a query. */
  outdate(query: Query): void {
    query.selected = undefined;
    query.reads.clear();
    this.#current.delete(query);
    this.#untracked.delete(query);
    query.wake?.();
  }

  /** Discards the result of a query after the next entry of the log. */
  outdateSoon(query: Query): void {
    this.#untracked.add(query);
  }

  /** Must be called when an entry was applied, or a snapshot has replaced the tree. */
  applied(isRestored: boolean): void {
    for (const query of isRestored ? this.#current : this.#untracked) this.outdate(query);
  }

  /** @param key - `undefined` for the whole container. */
  #read({ reads }: Query, container: Container, key: Key): void {
    const keys = reads.get(container);
    if (keys === 'all') return;
    if (keys === undefined) this.#watched.add(container);
    reads.set(container, key === undefined ? 'all' : (keys ?? new Set<Key>()).add(key));
  }

  /** @param key - `undefined` for the whole container. */
  #changed(container: Container, key: Key): void {
    if (this.#current.size === 0 || !this.#watched.has(container)) return;
    for (const query of this.#current) {
      const keys = query.reads.get(container);
      if (keys !== undefined && (keys === 'all' || key === undefined || keys.has(key))) this.outdate(query);
    }
  }
}
