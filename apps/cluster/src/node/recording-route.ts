/** `GET /v1/recording` of a node: streams the newest files of its recording. */
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type EngineMessage, parseInteger } from '@synod/core';
import type { ReplicaStatus } from '@synod/replica';
import type { HttpRequest } from '../http/http-request.js';
import type { HttpReply, HttpRoute } from '../http/http-server.js';
import { readTimeoutMs } from '../http/request-timeout.js';
import { RestError } from '../rest/rest-errors.js';
import type { NodeRecording } from './node-recording.js';
import { readFiles } from './recording-files.js';

/** The components that the route uses. */
export interface RecordingSource {
  /** Returns the recording, or `undefined` if the node does not record. */
  recording(): Pick<NodeRecording<EngineMessage>, 'newest'> | undefined;
  /** Returns the status of the replica, once it exists. */
  replica(): ReplicaStatus | undefined;
  /** Rejects unless the client may read all keys. */
  authorize(request: HttpRequest): Promise<void>;
}

/** Returns the route. */
export function recordingRoute(source: RecordingSource): HttpRoute {
  return {
    method: 'GET',
    path: '/v1/recording',
    handler: async (request, outgoing): Promise<HttpReply> => {
      const minutes = parseInteger(Number(request.query.get('minutes') ?? 10), 'minutes', 1);
      const bytes = parseInteger(Number(request.query.get('bytes') ?? 16 * 1024 * 1024), 'bytes', 1);
      const files = await source.recording()?.newest(bytes, Date.now() - minutes * 60_000);
      if (files === undefined)
        throw new RestError({
          status: 404,
          code: 'NO_RECORDING',
          message: 'recording is off: start the nodes with --record DIR',
        });
      // The files can contain a committed entry that enables authentication but is not applied yet.
      await appliedCommitted(source, readTimeoutMs(request));
      await source.authorize(request);
      outgoing.writeHead(200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
      await pipeline(readFiles(files), outgoing).catch(() => undefined);
      return 'streamed';
    },
  };
}

/** Waits until the entries that are committed now are applied. Needs no leader. */
async function appliedCommitted(source: RecordingSource, timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  const committed = source.replica()?.engine.commitIndex ?? Number.POSITIVE_INFINITY;
  while ((source.replica()?.appliedIndex ?? 0) < committed) {
    if (performance.now() > deadlineMs) {
      const message =
        'this node has not applied its committed entries: try again, or copy the files from its --record directory';
      throw new RestError({ code: 'NOT_READY', message, retryable: true });
    }
    await sleep(20);
  }
}
