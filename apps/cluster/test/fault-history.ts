/**
 * Records the operations of clients while nodes are killed. Every write has its own revision, and every read contains the
 * revision at which it was executed. This defines an order of all operations, which fault-check.ts verifies.
 */

/** Outcome of a write as known to its client. */
export type WriteOutcome =
  /** It took effect. */
  | 'acknowledged'
  /** It had no effect and never will. */
  | 'refused'
  /** It may have taken effect, or may still do so. */
  | 'unknown';

/** One put, compare-and-set or deletion that a client attempted. */
export interface WriteRecord {
  /** The key, of ASCII letters, digits, `-` and `/`. */
  readonly key: string;
  /** The value, unique among all writes; `undefined` for a deletion. */
  readonly value: string | undefined;
  /** Expected revision of the key; `undefined` for a write without condition. */
  readonly expectedModRevision?: number;
  /** Time of the first attempt, in milliseconds of the test's clock. */
  readonly beganMs: number;
  /** Time of the response; infinity when the outcome is unknown. */
  readonly endedMs: number;
  /** Outcome of the write. */
  readonly outcome: WriteOutcome;
  /** Revision that it created, if it was acknowledged. */
  readonly revision?: number;
}

/** A key as returned by a read. */
export interface FoundKey {
  /** Its value. */
  readonly value: string;
  /** Revision of its last change. */
  readonly modRevision: number;
  /** Number of changes since the key was created. */
  readonly version: number;
}

/** One key that was returned by a read or by a failed compare-and-set. */
export interface ReadRecord {
  /** The key. */
  readonly key: string;
  /** URL of the server that responded. */
  readonly source: string;
  /** Whether it must reflect all operations that ended before it began. */
  readonly linearizable: boolean;
  /** Time of the request, in milliseconds of the test's clock. */
  readonly beganMs: number;
  /** Time of the response. */
  readonly endedMs: number;
  /** Revision of the store at which the read was executed. */
  readonly revision: number;
  /** The key; `undefined` when it did not exist. */
  readonly found: FoundKey | undefined;
}

/** All operations that the clients recorded. */
export class FaultHistory {
  readonly #writes: WriteRecord[] = [];
  readonly #reads: ReadRecord[] = [];
  readonly #violations: string[] = [];

  /** All writes, in the order in which they ended. */
  get writes(): readonly WriteRecord[] {
    return this.#writes;
  }

  /** All reads, in the order in which they ended. */
  get reads(): readonly ReadRecord[] {
    return this.#reads;
  }

  /** Errors that clients detected themselves. */
  get violations(): readonly string[] {
    return this.#violations;
  }

  /** Records a write. */
  wrote(write: WriteRecord): void {
    this.#writes.push(write);
  }

  /** Records a read. */
  read(read: ReadRecord): void {
    this.#reads.push(read);
  }

  /** Records an error that a client detected itself. */
  violated(what: string): void {
    this.#violations.push(what);
  }

  /**
   * Returns the number of writes with an outcome.
   *
   * @param prefix - Counts only keys with this prefix.
   */
  count(outcome: WriteOutcome, prefix = ''): number {
    return this.#writes.filter((write) => write.outcome === outcome && write.key.startsWith(prefix)).length;
  }
}
