/** Downloads from a running node: backups and recordings. */
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EngineKind, EngineMessage } from '@synod/core';
import { parseInteger } from '@synod/core/internal';
import type { KvStateMachine } from '@synod/kv';
import type { Replica, ReplicaStatus } from '@synod/replica';
import { backupBytes } from '../backup/backup-format.js';
import { type DownloadLimits, Downloads } from '../http/downloads.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply, HttpRoute } from '../http/http-server.js';
import { RestError } from '../rest/rest-errors.js';
import type { NodeRecording } from './node-recording.js';
import { readFiles } from './recording-files.js';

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

/** The store of a running node. */
export interface LiveStore {
  readonly replica: Pick<Replica<unknown>, 'read' | 'status'>;
  readonly machine: KvStateMachine;
}

/**
 * Streams backups from one node. The store takes a consistent snapshot without copying keys, and the snapshot is
 * streamed while writes continue.
 */
export class LiveBackups {
  readonly #source: LiveBackupSource;
  readonly #downloads: Downloads;

  /** @param source - Identity of the node. */
  constructor(source: LiveBackupSource, limits = liveBackupLimits) {
    this.#source = source;
    this.#downloads = new Downloads('backups', limits);
  }

  /**
   * Responds to a request with a backup. The backup is linearizable: it contains every write that was acknowledged
   * before the request.
   *
   * @param outgoing - The response to write to.
   * @throws RestError `TOO_MANY_STREAMS` when too many backups are in progress.
   */
  stream(store: LiveStore, request: HttpRequest, outgoing: ServerResponse): Promise<HttpReply> {
    return this.#downloads.send(outgoing, async () => {
      const { content, state } = await store.replica.read(() => snapshotOf(store), {
        timeoutMs: readTimeoutMs(request),
      });
      const { node, cluster, engine } = this.#source;
      return {
        headers: { 'synod-node': node, 'synod-revision': String(state.revision) },
        body: backupBytes({ node, cluster, engine, ...state, createdMs: Date.now() }, content),
      };
    });
  }
}

function snapshotOf({ replica, machine }: LiveStore) {
  const { applied } = replica.status();
  if (applied === undefined) {
    const message = 'the state of this node is being replaced by a snapshot from the leader: try again';
    throw new RestError({ code: 'STARTING', message, retryable: true });
  }
  const { revision, keys } = machine.stats();
  return { state: { ...applied, revision, keys }, content: machine.snapshot() };
}

/** The components that the route uses. */
export interface RecordingSource {
  /** Returns the recording, or `undefined` if the node does not record. */
  recording(): Pick<NodeRecording<EngineMessage>, 'newest' | 'run' | 'peerCommitIndex'> | undefined;
  /** Returns the status of the replica, once it exists. */
  replica(): ReplicaStatus | undefined;
  /** Rejects unless the client may read all keys. */
  authorize(request: HttpRequest): Promise<void>;
}

/**
 * Each download needs a file descriptor. If the disk hangs, it also blocks one of the four I/O threads that the
 * write-ahead log uses too. The timeout is long because a gateway reads from one node after the other.
 */
const recordingLimits: DownloadLimits = { concurrentMax: 2, stallMs: 300_000 };

/** Returns the route `GET /v1/recording`, which streams the newest files of the node's recording. */
export function recordingRoute(source: RecordingSource): HttpRoute {
  const downloads = new Downloads('downloads of the recording', recordingLimits);
  return {
    method: 'GET',
    path: '/v1/recording',
    handler: (request, outgoing) =>
      downloads.send(outgoing, async () => {
        const minutes = parseInteger(Number(request.query.get('minutes') ?? 10), 'minutes', 1);
        const bytes = parseInteger(Number(request.query.get('bytes') ?? 16 * 1024 * 1024), 'bytes', 1);
        const recording = source.recording();
        if (recording === undefined)
          throw new RestError({
            status: 404,
            code: 'NO_RECORDING',
            message: 'recording is off: start the nodes with --record DIR',
          });
        const newest = await recording.newest(bytes, Date.now() - minutes * 60_000);
        // After a restart, the node cannot tell whether it is behind until it leads or receives entries.
        const knowsCommitIndex = recording.peerCommitIndex > 0 || source.replica()?.engine.role === 'leader';
        const files = newest.filter(({ run }) => knowsCommitIndex || run === recording.run);
        // The files can contain entries that were written after authentication was enabled. A node that is behind
        // does not know yet that it is enabled.
        await appliedCommitted(source, readTimeoutMs(request));
        await source.authorize(request);
        return { body: readFiles(files) };
      }),
  };
}

/** Waits until the entries that are now known to be committed are applied. Needs no leader. */
async function appliedCommitted(source: RecordingSource, timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  const committed = Math.max(
    source.replica()?.engine.commitIndex ?? Number.POSITIVE_INFINITY,
    source.recording()?.peerCommitIndex ?? 0,
  );
  while ((source.replica()?.appliedIndex ?? 0) < committed) {
    if (performance.now() > deadlineMs) {
      const message =
        'this node has not applied all committed entries: try again, or copy the files from its --record directory';
      throw new RestError({ code: 'NOT_READY', message, retryable: true });
    }
    await sleep(20);
  }
}
