/**
 * Backups from a running node. The store takes a consistent snapshot without copying keys, and the snapshot is streamed
 * while writes continue.
 */
import type { ServerResponse } from 'node:http';
import type { EngineKind } from '@synod/core';
import { backupBytes } from '../backup/backup-format.js';
import { type DownloadLimits, Downloads } from '../http/downloads.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import type { ReplicatedStore } from './replicated-store.js';

/** Each backup uses memory for the old values of the keys that change while it runs. */
const liveBackupLimits: DownloadLimits = { concurrentMax: 2, stallMs: 30_000 };

/** Identity of the node that makes the backups. */
export interface LiveBackupSource {
  /** The node. */
  readonly node: string;
  /** Name of the cluster. */
  readonly cluster: string;
  /** The node's engine. */
  readonly engine: EngineKind;
}

/** Streams backups from one node. */
export class LiveBackups {
  readonly #source: LiveBackupSource;
  readonly #downloads: Downloads;

  /**
   * @param source - Identity of the node.
   * @param limits - Limits.
   */
  constructor(source: LiveBackupSource, limits = liveBackupLimits) {
    this.#source = source;
    this.#downloads = new Downloads('backups', limits);
  }

  /**
   * Responds to a request with a backup. The backup is linearizable: it contains every write that was acknowledged
   * before the request.
   *
   * @param store - The store.
   * @param request - The request.
   * @param outgoing - The response to write to.
   * @throws RestError `TOO_MANY_STREAMS` when too many backups are in progress.
   */
  stream(store: ReplicatedStore, request: HttpRequest, outgoing: ServerResponse): Promise<HttpReply> {
    return this.#downloads.send(outgoing, async () => {
      const { content, state } = await store.backup({ timeoutMs: readTimeoutMs(request) });
      const { node, cluster, engine } = this.#source;
      return {
        headers: { 'synod-node': node, 'synod-revision': String(state.revision) },
        body: backupBytes({ node, cluster, engine, ...state, createdMs: Date.now() }, content),
      };
    });
  }
}
