/**
 * Backups from a running node. The store takes a consistent snapshot without copying keys, and the snapshot is streamed
 * while writes continue.
 */
import type { ServerResponse } from 'node:http';
import type { EngineKind } from '@synod/core';
import { backupBytes } from '../backup/backup-writer.js';
import type { HttpRequest } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import { readTimeoutMs } from '../http/request-timeout.js';
import { RestError } from '../rest/rest-errors.js';
import type { ReplicatedStore } from './replicated-store.js';

/** Limits of the backups that one node streams. */
export interface LiveBackupLimits {
  /**
   * Maximum number of concurrent backups. Each backup uses memory for the old values of the keys that change while it
   * runs.
   */
  readonly backupsMax: number;
  /** Time without progress after which the client is disconnected, in milliseconds. */
  readonly stallMs: number;
}

/** Defaults: 2 concurrent backups, 30 seconds. */
const liveBackupLimits: LiveBackupLimits = { backupsMax: 2, stallMs: 30_000 };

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
  readonly #limits: LiveBackupLimits;
  #running = 0;

  /**
   * @param source - Identity of the node.
   * @param limits - Limits.
   */
  constructor(source: LiveBackupSource, limits: LiveBackupLimits = liveBackupLimits) {
    this.#source = source;
    this.#limits = limits;
  }

  /**
   * Responds to a request with a backup. The backup is linearizable: it contains every write that was acknowledged
   * before the request.
   *
   * @param store - The store.
   * @param request - The request.
   * @param outgoing - The response to write to.
   * @throws {@link RestError} `TOO_MANY_STREAMS` when too many backups are in progress.
   */
  async stream(store: ReplicatedStore, request: HttpRequest, outgoing: ServerResponse): Promise<HttpReply> {
    const { backupsMax } = this.#limits;
    if (this.#running >= backupsMax) {
      const message = `too many backups: at most ${backupsMax} can run at the same time, so try again later`;
      throw new RestError({ code: 'TOO_MANY_STREAMS', message, retryable: true });
    }
    this.#running++;
    try {
      const { content, state } = await store.backup({ timeoutMs: readTimeoutMs(request) });
      const { node, cluster, engine } = this.#source;
      const header = { node, cluster, engine, ...state, createdMs: Date.now() };
      outgoing.writeHead(200, {
        'content-type': 'application/octet-stream',
        'cache-control': 'no-store',
        'synod-node': node,
        'synod-revision': String(state.revision),
      });
      if (request.method === 'HEAD') outgoing.end();
      else await this.#send(backupBytes(header, content), outgoing);
      return 'streamed';
    } finally {
      this.#running--;
    }
  }

  async #send(bytes: Iterable<Uint8Array>, outgoing: ServerResponse): Promise<void> {
    for (const chunk of bytes) {
      const canContinue = outgoing.write(chunk);
      if (canContinue) await new Promise((resolve) => setImmediate(resolve));
      else await this.#drained(outgoing);
      if (outgoing.destroyed) return;
    }
    outgoing.end();
  }

  /** Waits until the client has read some data. A client that reads nothing for too long is disconnected. */
  async #drained(outgoing: ServerResponse): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => outgoing.destroy(), this.#limits.stallMs);
      const done = (): void => {
        clearTimeout(timer);
        outgoing.off('drain', done).off('close', done);
        resolve();
      };
      outgoing.on('drain', done).on('close', done);
      if (outgoing.destroyed) done();
    });
  }
}
