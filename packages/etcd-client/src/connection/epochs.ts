/**
 * The epoch of the store, as the headers of its responses show it. A restore or the recovery of a quorum changes the
 * cluster id, and continues the revisions from the time of day in microseconds. Servers of the old epoch may still run.
 */
import { RpcError, status } from '../wire/rpc.js';
import type { ClientSettings } from './settings.js';

/** Only a store that was restored or recovered has reached this revision. */
const recoveredRevision = 2 ** 50;

/** What a client knows about the history of its store. */
export class Epochs {
  readonly #warn: ClientSettings['warn'];
  #ending = new AbortController();
  #clusterId = 0n;
  #revision = 0;

  constructor(warn: ClientSettings['warn']) {
    this.#warn = warn;
  }

  /** Aborted when the current epoch ends. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** Follows the header of a response. Returns an error if its server is in an earlier epoch than one that was seen. */
  observe(
    header: { readonly clusterId: bigint; readonly revision: number } | undefined,
  ): RpcError | undefined {
    // A proxy can leave the id out.
    if (header === undefined || header.clusterId === 0n) return undefined;
    const { clusterId, revision } = header;
    if (clusterId === this.#clusterId) {
      this.#revision = Math.max(this.#revision, revision);
      return undefined;
    }
    if (this.#revision >= recoveredRevision && revision < this.#revision)
      return new RpcError(
        status.unavailable,
        'it belongs to an earlier epoch than the recovered store that this client has seen: stop that server, or create a new client',
      );
    const before = this.#clusterId;
    const ending = this.#ending;
    this.#clusterId = clusterId;
    this.#revision = revision;
    if (before === 0n) return undefined;
    const reason = 'the store was restored, recovered or replaced';
    this.#warn(
      reason,
      `it has begun a new epoch at cluster id ${clusterId.toString(16)}, and may have lost writes`,
    );
    this.#ending = new AbortController();
    ending.abort(reason);
    return undefined;
  }
}
