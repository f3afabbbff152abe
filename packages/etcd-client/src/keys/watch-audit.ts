/**
 * Checks a watch with reads, when a proxy sends the client's proofs of progress to other members than the watch. Those proofs
 * say nothing about it, and `etcd grpc-proxy` keeps its watches on a member that no longer works.
 */
import type { Connection } from '../connection/connection.js';
import { hasCode } from '../errors.js';
import { type KeyRange, revisionOf } from './ranges.js';

/** The checks of one watch, across its streams. */
export class WatchAudit {
  /** The member that serves the stream; 0 if that is not known. */
  member = 0n;
  /** Whether the reader of the watch is busy, so that responses may be waiting for it. */
  isReaderBusy = false;
  readonly #connection: Connection;
  readonly #range: KeyRange;
  readonly #signal: AbortSignal;
  /** The watch has reported all changes through this revision, or there were none. */
  #revision: number;
  /** Whether the last read has found a later change. */
  #isBehind = false;
  #isReading = false;

  constructor(connection: Connection, range: KeyRange, revision: number, signal: AbortSignal) {
    this.#connection = connection;
    this.#range = range;
    this.#revision = revision;
    this.#signal = signal;
  }

  /** Records that the watch has reported a revision. */
  reached(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.#isBehind = false;
  }

  /** Takes the member of a proof. Returns false if a change that the previous check has found is still not reported. */
  check(provenMember: bigint): boolean {
    if (provenMember === this.member || this.isReaderBusy || this.#isReading) return true;
    const wasBehind = this.#isBehind;
    this.#isBehind = false;
    if (!wasBehind) void this.#read();
    return !wasBehind;
  }

  /** A write leaves a later revision, and a deletion without one changes the number of keys. */
  async #read(): Promise<void> {
    const range = this.#range;
    const since = this.#revision;
    const reads = [
      { minModRevision: since + 1, limit: 1, keysOnly: true },
      { revision: since, countOnly: true },
    ];
    const request = { success: reads.map((read) => ({ requestRange: { ...read, ...range } })) };
    this.#isReading = true;
    try {
      const response = await this.#connection.call('Txn', request, {
        isRepeatable: true,
        signal: this.#signal,
      });
      const [now, then] = response.responses.map(({ responseRange }) => responseRange);
      if (now?.kvs.length === 0 && now.count === then?.count) this.reached(revisionOf(response));
      else this.#isBehind = this.#revision === since;
    } catch (error) {
      this.#isBehind = hasCode(error, 'COMPACTED') && this.#revision === since;
    } finally {
      this.#isReading = false;
    }
  }
}
