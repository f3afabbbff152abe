/**
 * Detects a stalled watch behind a proxy. The client normally checks its server with periodic linearizable reads,
 * called proofs. But a proxy can send the proofs to one member and the watch to another, and `etcd grpc-proxy` keeps
 * its watches on a member that no longer works. So if the proofs and the watch are served by different members, the
 * audit reads the watched range and looks for changes that the watch has not reported.
 */
import type { Connection } from '../connection/connection.js';
import { hasCode } from '../errors.js';
import { type KeyRange, revisionOf } from './ranges.js';

/** The audit of one watch. It is kept when the watch reconnects. */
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
  /** Whether the last read found a change after `#revision`, or found that revision compacted. */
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

  /**
   * Called periodically with the member that answered the last proof. Returns false if the watch has stalled: it still
   * has not reported a change that the previous check found. Compacted history counts as such a change.
   */
  check(provenMember: bigint): boolean {
    if (provenMember === this.member || this.isReaderBusy || this.#isReading) return true;
    const wasBehind = this.#isBehind;
    this.#isBehind = false;
    if (!wasBehind) void this.#read();
    return !wasBehind;
  }

  /** Looks for changes after `#revision`. A put shows as a higher `modRevision`, a deletion as a lower key count. */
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
