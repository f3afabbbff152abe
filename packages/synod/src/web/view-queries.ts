/**
 * Runs the functions of views, and keeps each result until a part of the state that it has read changes. Unlike a watch,
 * a view keeps only the encoding of its value, counts its memory, and treats a refusal as a result.
 */
import { hash } from 'node:crypto';
import { CallRefusedError, type Clock, SynodError } from '@synod/core';
import { type EarlierQueries, type MachineState, OldFormError } from '../machine/machine-state.js';
import { addPause, type ChangeListener } from '../node/query.js';
import { ReadIndex, ReadSet } from '../node/read-index.js';
import type { Container, Key } from '../state/container.js';
import { plainSize } from '../state/plain-data.js';
import { toText, type ViewState } from './view-encoding.js';

/** A state of a view, ready to be sent. */
export interface Encoded {
  readonly bytes: Uint8Array;
  /** Tells whether two results are equal, so that no viewer has to keep its last one. */
  readonly digest: string;
  /** Why the state has no value, for the diagnosis. */
  readonly problem: Error | undefined;
}

/** The outcome of one run. It is `allowed` if the function has returned no state. */
export type ViewResult = Encoded | { readonly thrown: unknown } | 'allowed';

/** The `select` of a view with its arguments, or the `allow` of one viewer. */
export class ViewQuery {
  readonly select: (state: never) => unknown;
  readonly previous: EarlierQueries | undefined;
  readonly onOutdated: () => void;
  /** `undefined` if the state may have changed since the query ran. */
  result: ViewResult | undefined;
  reads: ReadSet<ViewQuery> | undefined;
  /** Memory of `result` and `reads`, in bytes. */
  heldBytes = 0;
  /** Whether its last viewer has gone. That can happen during a run, because the function may disconnect a user. */
  isReleased = false;
  costMs = 0;
  readyMs = 0;

  /** @param select - Returns a {@link ViewState}, or `undefined` to allow a viewer. So do the functions in `previous`. */
  constructor(select: ViewQuery['select'], previous: EarlierQueries | undefined, onOutdated: () => void) {
    this.select = select;
    this.previous = previous;
    this.onOutdated = onOutdated;
  }
}

/** Memory that a read set and its index take for each container, and for each single key, in bytes. */
const readBytes = { whole: 100, keyed: 300, key: 60 };
/** The shares of all memory for views that one value and one read set may take. */
const valueShare = 1 / 4;
const readsShare = 1 / 4;

/** The queries of the views of one node. */
export class ViewQueries implements ChangeListener {
  /** Memory of all results that are up to date, in bytes. */
  heldBytes = 0;
  readonly #state: MachineState;
  readonly #clock: Clock;
  readonly #bytesMax: () => number;
  readonly #index = new ReadIndex<ViewQuery>();
  /** Queries that have read too much to remember it. Every log entry outdates them. */
  readonly #untracked = new Set<ViewQuery>();
  /** Read sets that are still in the index. One command can outdate all, and removing them at once could take seconds. */
  readonly #outdatedReads: ReadSet<ViewQuery>[] = [];

  /** @param bytesMax - Returns the memory for all views. */
  constructor(state: MachineState, clock: Clock, bytesMax: () => number) {
    this.#state = state;
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Whether {@link sweep} has work. */
  get needsSweep(): boolean {
    return this.#outdatedReads.length > 0;
  }

  /** Frees one outdated read set. Free all before the next run, because they are no longer counted. */
  sweep(): void {
    const reads = this.#outdatedReads.pop();
    if (reads !== undefined) this.#index.delete(reads);
  }

  /** Returns the result of a query for the present state. Runs the query only if it has no result. */
  run(query: ViewQuery): ViewResult {
    if (query.result !== undefined) return query.result;
    const startMs = this.#clock.now();
    const reads = new ReadSet(query);
    const result = this.#resultOf(query, reads);
    if (query.isReleased) return result;
    query.result = result;
    query.heldBytes = typeof result === 'object' && 'bytes' in result ? result.bytes.length : 0;
    const readsBytes = sizeOf(reads);
    if (readsBytes > readsShare * this.#bytesMax()) this.#untracked.add(query);
    else {
      query.reads = reads;
      query.heldBytes += readsBytes;
      this.#index.add(reads);
    }
    this.heldBytes += query.heldBytes;
    addPause(query, startMs, this.#clock.now());
    return result;
  }

  /** Discards the result of a query. */
  outdate(query: ViewQuery): void {
    if (query.result === undefined) return;
    query.result = undefined;
    this.heldBytes -= query.heldBytes;
    query.heldBytes = 0;
    if (query.reads !== undefined) this.#outdatedReads.push(query.reads);
    query.reads = undefined;
    this.#untracked.delete(query);
    query.onOutdated();
  }

  /** Discards the result of a query, and keeps no later one. */
  release(query: ViewQuery): void {
    query.isReleased = true;
    this.outdate(query);
  }

  changed(container: Container, key: Key): void {
    for (const query of this.#index.takeReadersOf(container, key)) this.outdate(query);
  }

  applied(isRestored: boolean): void {
    if (isRestored) for (const query of this.#index.readers()) this.outdate(query);
    for (const query of this.#untracked) this.outdate(query);
  }

  #resultOf({ select, previous }: ViewQuery, reads: ReadSet<ViewQuery>): ViewResult {
    try {
      const read = this.#state.read(select, (container, key) => reads.add(container, key), previous);
      if (read === undefined) return 'allowed';
      const state = read as ViewState;
      this.#checkSize(state);
      if (!('refusal' in state)) return encode(state, undefined);
      return encode(state, new CallRefusedError({ ...state.refusal, data: undefined }));
    } catch (thrown) {
      if (!(thrown instanceof OldFormError)) return { thrown };
      const message = `${thrown.message}: give the view the option previous, and let allow read only keys that stay`;
      return encode({ isMigrating: true }, new SynodError({ code: 'MIGRATING', message }));
    }
  }

  /** A value that repeats a long string is small in memory, but its encoding could fill the heap. */
  #checkSize(state: ViewState): void {
    const bytes = plainSize(state);
    const bytesMax = Math.floor(valueShare * this.#bytesMax());
    if (bytes <= bytesMax) return;
    const message = `the value of a view has ${bytes} bytes: at most ${bytesMax} are allowed with this heap, so divide it into pages`;
    throw new SynodError({ code: 'TOO_LARGE', message });
  }
}

function encode(state: ViewState, problem: Error | undefined): Encoded {
  const bytes = new TextEncoder().encode(toText(state));
  return { bytes, digest: hash('sha256', bytes, 'base64'), problem };
}

function sizeOf(reads: ReadSet<ViewQuery>): number {
  let bytes = 0;
  for (const keys of reads.keys.values())
    bytes += keys === 'all' ? readBytes.whole : readBytes.keyed + readBytes.key * keys.size;
  return bytes;
}
