/** The loops that read the watches of a node, as far as the diagnosis needs to know them. */
import type { Clock } from '@synod/core';
import { type Queries, Query } from './query.js';

/** The loop that reads a watch or an event stream. */
export interface Reader {
  readonly operation: string;
  /** The application's query. */
  readonly select: unknown;
  /** Returns the position of its next item, and the position after the newest one; `undefined` if nothing waits. */
  backlog(): readonly [next: number, end: number] | undefined;
  /** Called with the encoding of a value that the loop is about to get. */
  onValue?(bytes: Uint8Array): void;
  /** Called when the loop has finished with its value. */
  onDone?(): void;
}

/** Time that a loop may spend on a value before its query is run to look for a newer one, in milliseconds. */
const busyMs = 3_000;

/** The reader of `Node.watch`. It skips intermediate values, so at most one item waits for it. */
export class ValueReader implements Reader {
  readonly operation = 'node.watch';
  readonly select: unknown;
  readonly #query: Query;
  /** Has a result of its own, because the body of the loop may change a variable that `select` uses. */
  readonly #probe: Query;
  readonly #queries: Queries;
  readonly #clock: Clock;
  #count = 0;
  #held: { readonly bytes: Uint8Array; readonly sinceMs: number } | undefined;

  constructor(query: Query, queries: Queries, clock: Clock) {
    this.select = query.select;
    this.#query = query;
    this.#probe = new Query(query.select, query.previous);
    this.#queries = queries;
    this.#clock = clock;
  }

  backlog(): readonly [number, number] | undefined {
    if (this.#held === undefined || this.#clock.now() - this.#held.sinceMs < busyMs) return undefined;
    const isOutdated = Buffer.compare(this.#queries.run(this.#probe).bytes, this.#held.bytes) !== 0;
    return isOutdated ? [this.#count, this.#count + 1] : undefined;
  }

  onValue(bytes: Uint8Array): void {
    this.#count++;
    this.#held = { bytes, sinceMs: this.#clock.now() };
    // The query runs again at the next log entry, whatever that entry changes. The reason is that the body of the loop
    // may have changed a variable that `select` uses.
    this.#queries.outdateSoon(this.#query);
  }

  onDone(): void {
    this.#held = undefined;
    this.#queries.outdate(this.#probe);
  }
}
