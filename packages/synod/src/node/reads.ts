/** Reads and watches of one node. */
import { type Clock, type Defer, InvalidArgumentError, isSynodError, type SynodError } from '@synod/core';
import { describeValue, parseFunction, parseKnown } from '@synod/core/internal';
import { AbortedError, type Replica } from '@synod/replica';
import type { MachineState } from '../machine/machine-state.js';
import { callTimeoutMs, parseSignal, parseTimeout } from '../options.js';
import { encode } from '../state/codec.js';
import type { ReadOptions, WatchOptions } from './node.js';

/**
 * A value that a subscription has read, and its encoding. Encodings are compared to detect whether the value has
 * changed.
 */
interface Selected<Value> {
  readonly value: Value;
  readonly bytes: Uint8Array;
}

/** Time between two attempts to read while there is no leader, in milliseconds. */
const readAgainMs = 25;

/** Implements `Node.read` and `Node.watch`. */
export class Reads {
  readonly #state: MachineState;
  readonly #running: () => Replica<unknown>;
  readonly #clock: Clock;
  readonly #changes: ChangeSignal;
  /** Cached view values, valid until the state changes. All clients share them. */
  #views: Map<unknown, Selected<unknown>> | undefined;
  #failure: SynodError | undefined;
  #isClosed = false;

  /** @param running - Returns the replica. Throws if the node is closed or has failed. */
  constructor(
    state: MachineState,
    running: () => Replica<unknown>,
    { clock, defer }: { readonly clock: Clock; readonly defer: Defer },
  ) {
    this.#state = state;
    this.#running = running;
    this.#clock = clock;
    this.#changes = new ChangeSignal(defer);
  }

  async read<Value>(select: (state: never) => Value, options: ReadOptions = {}): Promise<Value> {
    const {
      timeoutMs,
      signal,
      staleMs = 0,
    } = parseKnown(options, 'options', ['timeoutMs', 'signal', 'staleMs']);
    parseFunction(select, 'the query');
    if (typeof staleMs !== 'number' || !(staleMs >= 0))
      throw new InvalidArgumentError(
        `staleMs is ${describeValue(staleMs)}: it must be a number, 0 or greater`,
      );
    const query = () => this.#state.read(select);
    return (await this.#read(query, staleMs, parseTimeout(timeoutMs), parseSignal(signal)))();
  }

  watch<Value>(
    select: (state: never) => Value,
    options: WatchOptions = {},
  ): AsyncGenerator<Value, undefined> {
    const { signal } = parseKnown(options, 'options', ['signal']);
    parseFunction(select, 'the query');
    return this.#watch(() => this.#select(select), parseSignal(signal));
  }

  /** Watches a view. All watchers of one view share its value. */
  watchView(view: (state: never) => unknown, signal: AbortSignal): AsyncGenerator<unknown, undefined> {
    return this.#watch(() => this.#selectView(view), signal);
  }

  /** Must be called when a command was applied or a snapshot restored. */
  changed(): void {
    this.#views = undefined;
    this.#changes.give();
  }

  /** Ends all watches, because the node is closed. If it has failed, they throw its error. */
  end(failure: SynodError | undefined): void {
    this.#isClosed = true;
    this.#failure = failure;
    this.#changes.give();
  }

  /**
   * Runs a query. The outcome is wrapped in a function, so that query errors are not mistaken for node errors. Calling
   * that function returns the query's value or throws its error.
   */
  async #read<Value>(
    query: () => Value,
    staleMs: number,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<() => Value> {
    const clock = this.#clock;
    const endMs = clock.now() + timeoutMs;
    const run = () => outcomeOf(query);
    for (;;) {
      const leftMs = Math.max(1, Math.ceil(endMs - clock.now()));
      const limits = { timeoutMs: leftMs, ...(signal === undefined ? {} : { signal }) };
      try {
        const replica = this.#running();
        if (signal?.aborted === true) throw new AbortedError('the read', signal.reason);
        if (staleMs === 0) return await replica.read(run, limits);
        return (await replica.readBounded(run, { ...limits, maxStalenessMs: staleMs })).value;
      } catch (error) {
        if (!isPassing(error) || clock.now() + readAgainMs >= endMs) throw error;
        await new Promise<void>((resolve) => void clock.after(readAgainMs, resolve));
      }
    }
  }

  async *#watch<Value>(
    query: () => Selected<Value>,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Value, undefined> {
    const wake = () => this.#changes.give();
    signal?.addEventListener('abort', wake);
    try {
      let last: Uint8Array | undefined;
      while (!this.#isClosed && signal?.aborted !== true) {
        // Get the promise before reading, so that a change during the read is not missed.
        const change = this.#changes.next;
        const staleMs = last === undefined ? 0 : Number.POSITIVE_INFINITY;
        const outcome = await this.#read(query, staleMs, callTimeoutMs, signal).catch((error: unknown) => {
          const isOver = isSynodError(error) && ['TIMED_OUT', 'ABORTED', 'CLOSED'].includes(error.code);
          if (!isOver && !isPassing(error)) throw error;
          return undefined;
        });
        if (outcome === undefined) continue;
        const { value, bytes } = outcome();
        if (last === undefined || Buffer.compare(bytes, last) !== 0) {
          last = bytes;
          yield value;
        }
        await change;
      }
      if (this.#failure !== undefined) throw this.#failure;
    } finally {
      signal?.removeEventListener('abort', wake);
    }
  }

  #select<Value>(select: (state: never) => Value): Selected<Value> {
    const value = this.#state.read(select);
    return { value, bytes: encode(value) };
  }

  #selectView(view: (state: never) => unknown): Selected<unknown> {
    this.#views ??= new Map();
    const selected = this.#views.get(view) ?? this.#select(view);
    this.#views.set(view, selected);
    return selected;
  }
}

function outcomeOf<Value>(query: () => Value): () => Value {
  try {
    const value = query();
    return () => value;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** Returns whether an error is transient, such as the absence of a leader. */
function isPassing(error: unknown): boolean {
  return isSynodError(error) && error.retryable && !['OVERLOADED', 'TIMED_OUT'].includes(error.code);
}

/** Wakes the readers that wait for a change of the state. All changes of one turn of the event loop count as one. */
class ChangeSignal {
  readonly #defer: Defer;
  #next: Promise<void> | undefined;
  #resolve: () => void = () => undefined;
  #isPlanned = false;

  constructor(defer: Defer) {
    this.#defer = defer;
  }

  /** Resolves after the next change. */
  get next(): Promise<void> {
    this.#next ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    return this.#next;
  }

  /** Reports a change. */
  give(): void {
    if (this.#next === undefined || this.#isPlanned) return;
    this.#isPlanned = true;
    this.#defer(() => {
      this.#isPlanned = false;
      this.#next = undefined;
      this.#resolve();
    });
  }
}
