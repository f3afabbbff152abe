/** Routes of a node's REST interface. The JSON documents are described in rest-documents.ts. */

import { parseInteger } from '@synod/core/internal';
import { type MemberList, type MemberRequest, parseMemberRequest } from '@synod/node';
import type { MetricValues } from '@synod/telemetry';
import type { Observation } from '../explain/cluster-view.js';
import { explainRoute } from '../explain/explain-route.js';
import { type EventFeed, streamEvents } from '../http/event-feed.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import { type HttpAnswer, type HttpRoute, json } from '../http/http-server.js';
import { metricsAnswer } from '../http/metrics-text.js';
import { type LogThreshold, logLevelRoutes } from '../log/log-lines.js';
import { isServing } from '../rest/operator-notices.js';
import type {
  LogDocument,
  MembersDocument,
  NodeStatusDocument,
  ResyncDocument,
} from '../rest/rest-documents.js';
import { parseJson, RestError } from '../rest/rest-errors.js';
import type { OpenMember } from './etcd-member.js';
import { keyRoutes } from './key-routes.js';
import type { LogTail } from './log-tail.js';
import { type LiveBackups, type RecordingSource, recordingRoute } from './node-downloads.js';

/** The components that the routes use. */
export interface NodeParts {
  /** The node. */
  readonly id: string;
  /**
   * Returns the current state of the node.
   *
   * @param withHash - Whether to compute the digest of the whole store, which is slow.
   */
  status(withHash: boolean): NodeStatusDocument;
  /**
   * Returns the store.
   *
   * @throws RestError `STARTING` while the node is starting.
   */
  store(): OpenMember;
  /**
   * Shows or changes the members.
   *
   * @throws RestError `STARTING` while the node is starting.
   */
  members(request: MemberRequest, timeoutMs: number): Promise<MemberList>;
  /** Gives access to the node's recording. */
  readonly recordings: RecordingSource;
  /** Streams backups. */
  readonly backups: LiveBackups;
  /** Returns the current metrics. */
  metrics(): MetricValues;
  /** Whether metrics are also exported under etcd's names by default. */
  readonly etcdNames: boolean;
  /** Asks the leader for a snapshot to replace the local state. */
  resync(): ResyncDocument;
  /** The newest committed entries. */
  readonly log: LogTail;
  /** Events of the node. */
  readonly events: EventFeed;
  /** Collects the statuses of all nodes. */
  observe(): Promise<Observation>;
  /** The level of the node's log. */
  readonly logThreshold: LogThreshold;
}

const noStore = { 'cache-control': 'no-store' };

/**
 * Returns the routes of a node.
 *
 * @param parts - The components that the routes use.
 */
export function nodeRoutes(parts: NodeParts): readonly HttpRoute[] {
  return [
    ...keyRoutes(parts.id, () => parts.store().server.store),
    {
      method: 'GET',
      path: '/v1/status',
      handler: (request) => json(parts.status(request.flag('hash')), 200, noStore),
    },
    {
      method: 'GET',
      path: '/metrics',
      handler: (request) =>
        metricsAnswer(parts.metrics(), {
          etcdNames: request.query.has('etcd') ? request.flag('etcd') : parts.etcdNames,
        }),
    },
    { method: 'GET', path: '/v1/health', handler: () => health(parts) },
    explainRoute(() => parts.observe()),
    ...logLevelRoutes(parts.logThreshold),
    { method: 'GET', path: '/v1/members', handler: (request) => members(parts, request, { type: 'list' }) },
    { method: 'PUT', path: '/v1/members/*', handler: (request) => setMember(parts, request) },
    {
      method: 'DELETE',
      path: '/v1/members/*',
      handler: (request) =>
        members(parts, request, { type: 'remove', id: request.rest, ...ifIndexOf(request) }),
    },
    {
      method: 'POST',
      path: '/v1/transfer-leadership',
      handler: (request) => members(parts, request, { type: 'transfer', ...toOf(request) }),
    },
    { method: 'POST', path: '/v1/resync', handler: () => respond(parts, parts.resync()) },
    {
      method: 'GET',
      path: '/v1/backup',
      handler: (request, outgoing) => parts.backups.stream(parts.store(), request, outgoing),
    },
    recordingRoute(parts.recordings),
    { method: 'GET', path: '/v1/log', handler: (request) => log(parts, request) },
    {
      method: 'GET',
      path: '/v1/events',
      handler: (request, outgoing) => {
        streamEvents(parts.events, request, outgoing);
        return 'streamed';
      },
    },
  ];
}

async function members(parts: NodeParts, request: HttpRequest, memberRequest: object): Promise<HttpAnswer> {
  const list = await parts.members(parseMemberRequest(memberRequest), readTimeoutMs(request));
  const document: MembersDocument = {
    ...list,
    members: list.members.map(({ address, ...member }) => ({
      ...member,
      ...(address && { peerUrl: address }),
    })),
  };
  return json(document, document.waitsFor === undefined ? 200 : 202, { ...noStore, 'synod-node': parts.id });
}

async function setMember(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const body = parseJson((await request.body()).toString('utf8'));
  if (typeof body !== 'object' || body === null) {
    const message =
      'the body is not a JSON object: send {"role": "voter", "urls": {"peer": "ws://…"}}, for example';
    throw new RestError({ code: 'MALFORMED_JSON', message });
  }
  return members(parts, request, { ...body, type: 'set', id: request.rest });
}

function ifIndexOf(request: HttpRequest): { readonly ifIndex?: number } {
  const index = request.query.get('ifIndex');
  return index === null ? {} : { ifIndex: Number(index) };
}

function toOf(request: HttpRequest): { readonly to?: string } {
  const to = request.query.get('to');
  return to === null ? {} : { to };
}

function health(parts: NodeParts): HttpAnswer {
  const status = parts.status(false);
  const { id, state, engine, problems, reason } = status;
  const healthy = isServing(status) && engine?.leader !== undefined;
  const document = { node: id, healthy, state, leader: engine?.leader, reason, problems };
  return json(document, healthy ? 200 : 503, noStore);
}

function log(parts: NodeParts, request: HttpRequest): HttpAnswer {
  const last = parseInteger(Number(request.query.get('last') ?? 50), 'last', 1, 1_000);
  // Show only applied entries, because an entry that is not applied yet may enable authentication.
  const applied = Number(parts.status(false).replica?.appliedIndex ?? 0);
  const document: LogDocument = {
    node: parts.id,
    entries: parts.log.last(last).filter(({ index }) => index <= applied),
  };
  return respond(parts, document);
}

function respond(parts: NodeParts, document: object): HttpAnswer {
  return json(document, 200, { 'synod-node': parts.id, ...noStore });
}
