/** The HTTP routes that every node has. `@synod/telemetry` describes their JSON documents. */
import { parseInteger } from '@synod/core/toolkit';
import { type ClusterNode, parseMemberRequest } from '@synod/node';
import type { NodeObserver, RecordingRange, ResyncDocument } from '@synod/telemetry';
import { metricsContentType } from '@synod/telemetry';
import { type RecordingFile, readFiles } from '@synod/telemetry/internal';
import { type DownloadLimits, Downloads } from './downloads.js';
import { streamEvents } from './event-stream.js';
import { type HttpRequest, readTimeoutMs } from './http-request.js';
import { RestError } from './rest-errors.js';
import { get, type HttpAnswer, type HttpRoute, json } from './routes.js';

/**
 * Each download needs a file descriptor. If the disk hangs, it also blocks one of the four I/O threads that the
 * write-ahead log uses too. The timeout is long because a gateway reads from one node after the other.
 */
const recordingLimits: DownloadLimits = { concurrentMax: 2, stallMs: 300_000 };
/** Each backup uses memory for the old values of the data that changes while it runs. */
const backupLimits: DownloadLimits = { concurrentMax: 2, stallMs: 30_000 };

const memberExample = '{"role": "voter", "urls": {"peer": "ws://…"}}';

/** Returns the routes. The caller must authenticate the requests. */
export function operatorRoutes(observer: NodeObserver): readonly HttpRoute[] {
  const respond = (document: object, status = 200) => json(document, status, { 'synod-node': observer.id });
  const members = async (request: HttpRequest, fields: object): Promise<HttpAnswer> => {
    const document = await observer.members(parseMemberRequest(fields), readTimeoutMs(request));
    return respond(document, document.waitsFor === undefined ? 200 : 202);
  };
  const setFrozen = (frozen: boolean) => observer.setFrozen(frozen).then(() => respond({ frozen }));
  return [
    get('/v1/status', async (request) =>
      respond(request.flag('hash') ? await observer.statusWithHash() : observer.status()),
    ),
    get('/v1/health', () => {
      const { id, ready = false, state, engine, reason, problems } = observer.status();
      const document = { node: id, healthy: ready, state, leader: engine?.leader, reason, problems };
      return respond(document, ready ? 200 : 503);
    }),
    get('/metrics', (request) =>
      metricsAnswer(
        observer.metrics(request.query.has('etcd') ? { etcdNames: request.flag('etcd') } : undefined),
      ),
    ),
    get('/v1/explain', async () => respond(await observer.explain())),
    get('/v1/log', (request) =>
      respond(observer.log(parseInteger(numberOf(request, 'last') ?? 50, 'last', 1, 1_000))),
    ),
    get('/v1/events', (request, outgoing) => {
      streamEvents(observer.events, request, outgoing);
      return 'streamed';
    }),
    backupRoute(observer),
    recordingRoute(observer),
    get('/v1/members', (request) => members(request, { type: 'list' })),
    {
      method: 'PUT',
      path: '/v1/members/*',
      handler: async (request) =>
        members(request, { ...(await request.json(memberExample)), type: 'set', id: request.rest }),
    },
    {
      method: 'DELETE',
      path: '/v1/members/*',
      handler: (request) =>
        members(request, { type: 'remove', id: request.rest, ifIndex: numberOf(request, 'ifIndex') }),
    },
    {
      method: 'POST',
      path: '/v1/transfer-leadership',
      handler: (request) => members(request, { type: 'transfer', to: request.query.get('to') ?? undefined }),
    },
    { method: 'PUT', path: '/v1/frozen', handler: () => setFrozen(true) },
    { method: 'DELETE', path: '/v1/frozen', handler: () => setFrozen(false) },
    { method: 'POST', path: '/v1/resync', handler: () => respond(resync(observer.attached())) },
  ];
}

/** Returns the route `GET /v1/backup`. */
export function backupRoute(observer: Pick<NodeObserver, 'backup'>, limits = backupLimits): HttpRoute {
  const downloads = new Downloads('backups', limits);
  return get('/v1/backup', (request, outgoing) =>
    downloads.send(outgoing, () => observer.backup(readTimeoutMs(request))),
  );
}

/** Returns the route `GET /v1/recording`, which streams the newest files of the node's recording. */
export function recordingRoute(observer: {
  recordedFiles(range: RecordingRange, request: HttpRequest): Promise<readonly RecordingFile[]>;
}): HttpRoute {
  const downloads = new Downloads('downloads of the recording', recordingLimits);
  return get('/v1/recording', (request, outgoing) =>
    downloads.send(outgoing, async () => {
      const range = { minutes: numberOf(request, 'minutes'), bytes: numberOf(request, 'bytes') };
      return { body: readFiles(await observer.recordedFiles(range, request)) };
    }),
  );
}

/** Returns a response with metrics. */
export async function metricsAnswer(text: Promise<string>): Promise<HttpAnswer> {
  const headers = { 'content-type': metricsContentType, 'cache-control': 'no-store' };
  return { status: 200, headers, body: await text };
}

function numberOf({ query }: HttpRequest, name: string): number | undefined {
  return query.has(name) ? Number(query.get(name)) : undefined;
}

/** Replaces the local state with a snapshot from the leader. */
function resync(node: ClusterNode<unknown>): ResyncDocument {
  const { id, engine } = node;
  if (engine === 'paxos') {
    const message = `${id} uses Multi-Paxos, which cannot request a snapshot: restart the node, or replace it with a new one`;
    throw new RestError({ code: 'UNSUPPORTED', message });
  }
  if (node.isLeader) {
    const message = `${id} is the leader, which cannot request a snapshot from itself: try again when another node is leader`;
    throw new RestError({ code: 'NOT_READY', message, retryable: true });
  }
  node.requestSnapshot();
  return { node: id, requested: true };
}
