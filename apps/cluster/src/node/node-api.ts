/** Routes of a node's REST interface. The JSON documents are described in rest-documents.ts. */

import { parseInteger } from '@synod/core/internal';
import type { KvStateMachine, SessionSequence } from '@synod/kv';
import type { MetricValues } from '@synod/telemetry';
import type { Observation } from '../explain/cluster-view.js';
import { explainRoute } from '../explain/explain-route.js';
import { type EventFeed, streamEvents } from '../http/event-feed.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import { type HttpAnswer, type HttpHandler, type HttpRoute, json } from '../http/http-server.js';
import { metricsAnswer } from '../http/metrics-text.js';
import { type LogThreshold, logLevelRoutes } from '../log/log-lines.js';
import { type MemberRequest, parseMemberRequest } from '../members/member-request.js';
import { base64Of, bytesOfBase64, decodeKey, percentDecode, textOf } from '../rest/key-encoding.js';
import { isServing } from '../rest/operator-notices.js';
import type {
  LogDocument,
  MembersDocument,
  NodeStatusDocument,
  ReadDocument,
  ResyncDocument,
} from '../rest/rest-documents.js';
import { fieldOf, parseJson, RestError, restErrorOf } from '../rest/rest-errors.js';
import { credentialsOf } from './etcd-member.js';
import type { LogTail } from './log-tail.js';
import { type LiveBackups, type RecordingSource, recordingRoute } from './node-downloads.js';
import {
  type Consistency,
  type Expectation,
  keyValueDocument,
  type ReplicatedStore,
  type WriteOptions,
} from './replicated-store.js';
import { changesOf, historyOf, leasesOf } from './store-browsing.js';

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
  store(): ReplicatedStore;
  /**
   * Shows or changes the members.
   *
   * @throws RestError `STARTING` while the node is starting.
   */
  members(request: MemberRequest, timeoutMs: number): Promise<MembersDocument>;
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
  /** Returns the URL of a node's REST interface, if known. */
  urlOf(id: string): string | undefined;
}

const octetStream = 'application/octet-stream';
const noStore = { 'cache-control': 'no-store' };

/**
 * Returns the routes of a node.
 *
 * @param parts - The components that the routes use.
 */
export function nodeRoutes(parts: NodeParts): readonly HttpRoute[] {
  const withHints =
    (handler: HttpHandler): HttpHandler =>
    async (request, outgoing) => {
      try {
        return await handler(request, outgoing);
      } catch (error) {
        throw restErrorOf(error, (id) => parts.urlOf(id));
      }
    };
  const routes: readonly HttpRoute[] = [
    { method: 'GET', path: '/v1/kv', handler: (request) => range(parts, request) },
    { method: 'POST', path: '/v1/kv/*/compare-and-set', handler: (request) => compareAndSet(parts, request) },
    { method: 'GET', path: '/v1/kv/*', handler: (request) => get(parts, request) },
    { method: 'PUT', path: '/v1/kv/*', handler: (request) => put(parts, request) },
    { method: 'DELETE', path: '/v1/kv/*', handler: (request) => remove(parts, request) },
    { method: 'GET', path: '/v1/history', handler: (request) => history(parts, request) },
    { method: 'GET', path: '/v1/changes', handler: (request) => changes(parts, request) },
    { method: 'GET', path: '/v1/leases', handler: (request) => browse(parts, request, leasesOf) },
    { method: 'POST', path: '/v1/sessions', handler: (request) => openSession(parts, request) },
    {
      method: 'GET',
      path: '/v1/status',
      handler: (request) => json(parts.status(flag(request, 'hash')), 200, noStore),
    },
    {
      method: 'GET',
      path: '/metrics',
      handler: (request) =>
        metricsAnswer(parts.metrics(), {
          etcdNames: request.query.has('etcd') ? flag(request, 'etcd') : parts.etcdNames,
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
  return routes.map((route) => ({ ...route, handler: withHints(route.handler) }));
}

async function put(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const key = decodeKey(request.rest);
  const options = writeOptions(request);
  const previous = flag(request, 'previous');
  return respond(parts, await parts.store().put(key, await request.body(), previous, options));
}

async function remove(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  return respond(parts, await parts.store().delete(decodeKey(request.rest), writeOptions(request)));
}

async function compareAndSet(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const key = decodeKey(request.rest);
  const options = writeOptions(request);
  const document = parseJson((await request.body()).toString('utf8'));
  if (typeof document !== 'object' || document === null) {
    const message =
      'the body is not a JSON object: send {"expectedModRevision": 2, "value": "…"}, for example';
    throw new RestError({ code: 'MALFORMED_JSON', message });
  }
  const value = bytesField(document, 'value');
  if (value === undefined) throw invalid('the body has no value: set "value" (text) or "valueBase64"');
  return respond(parts, await parts.store().compareAndSet(key, value, readExpectation(document), options));
}

async function get(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const key = decodeKey(request.rest);
  const consistency = readConsistency(request);
  const { keyValue, revision } = await parts
    .store()
    .get(key, consistency, { timeoutMs: readTimeoutMs(request) });
  if (keyValue === undefined) {
    throw new RestError({
      code: 'KEY_NOT_FOUND',
      message: `key ${preview(key)} does not exist at revision ${revision}`,
    });
  }
  if (!acceptsOctetStream(request)) {
    const document: ReadDocument = { ...keyValueDocument(keyValue), revision };
    return respond(parts, document);
  }
  const headers = {
    ...noStore,
    'content-type': octetStream,
    'synod-node': parts.id,
    'synod-revision': String(revision),
    'synod-create-revision': String(keyValue.createRevision),
    'synod-mod-revision': String(keyValue.modRevision),
    'synod-version': String(keyValue.version),
  };
  return { status: 200, headers, body: keyValue.value };
}

async function range(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const query = {
    prefix: percentDecode(rawParameter(request, 'prefix'), 'prefix'),
    limit: readLimit(request),
    keysOnly: flag(request, 'keysOnly'),
  };
  const options = { timeoutMs: readTimeoutMs(request) };
  return respond(parts, await parts.store().range(query, readConsistency(request), options));
}

function history(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const key = percentDecode(rawParameter(request, 'key'), 'key');
  if (key.length === 0) throw invalid('the key is missing: add it as in /v1/history?key=color');
  return browse(parts, request, (machine, limit) => historyOf(machine, key, limit));
}

function changes(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  const prefix = percentDecode(rawParameter(request, 'prefix'), 'prefix');
  const since = parseInteger(Number(request.query.get('since') ?? 0), 'since', 0);
  return browse(parts, request, (machine, limit) => changesOf(machine, { prefix, since, limit }));
}

async function browse(
  parts: NodeParts,
  request: HttpRequest,
  query: (machine: KvStateMachine, limit: number) => object,
): Promise<HttpAnswer> {
  const limit = readLimit(request);
  const options = { timeoutMs: readTimeoutMs(request) };
  return respond(
    parts,
    await parts.store().read((machine) => query(machine, limit), readConsistency(request), options),
  );
}

async function openSession(parts: NodeParts, request: HttpRequest): Promise<HttpAnswer> {
  return respond(parts, { session: await parts.store().openSession(writeOptions(request)) });
}

async function members(parts: NodeParts, request: HttpRequest, memberRequest: object): Promise<HttpAnswer> {
  const document = await parts.members(parseMemberRequest(memberRequest), readTimeoutMs(request));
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

function writeOptions(request: HttpRequest): WriteOptions {
  return {
    sequence: readSequence(request),
    timeoutMs: readTimeoutMs(request),
    leaderOnly: request.header('synod-leader-only') === 'true',
    credentials: credentialsOf(request),
  };
}

function readSequence(request: HttpRequest): SessionSequence | undefined {
  const session = request.header('synod-session');
  const sequence = request.header('synod-sequence');
  if (session === undefined && sequence === undefined) return undefined;
  if (session === undefined || sequence === undefined) {
    throw invalid('Synod-Session and Synod-Sequence must be sent together: send both or neither');
  }
  return {
    session: parseInteger(Number(session), 'Synod-Session', 1),
    sequence: parseInteger(Number(sequence), 'Synod-Sequence', 1),
  };
}

function readLimit(request: HttpRequest): number {
  return parseInteger(Number(request.query.get('limit') ?? 100), 'limit', 1, 10_000);
}

function readConsistency(request: HttpRequest): Consistency {
  const consistency = request.query.get('consistency') ?? 'linearizable';
  if (consistency === 'linearizable' || consistency === 'stale') return consistency;
  throw invalid(
    `consistency is ${JSON.stringify(consistency.slice(0, 40))}: it must be linearizable or stale`,
  );
}

function readExpectation(document: object): Expectation {
  const modRevision = fieldOf(document, 'expectedModRevision');
  const value = bytesField(document, 'expectedValue');
  const absent = fieldOf(document, 'absent');
  const given = [modRevision, value, absent].filter((expectation) => expectation !== undefined).length;
  if (given !== 1 || (absent !== undefined && absent !== true)) {
    throw invalid(
      'the body needs exactly one of "expectedModRevision", "expectedValue" or "expectedValueBase64", and "absent": true',
    );
  }
  if (value !== undefined) return { expectedValue: value };
  return { expectedModRevision: absent === true ? 0 : parseInteger(modRevision, 'expectedModRevision', 0) };
}

/**
 * Reads a field that contains bytes. The bytes are given as text in the field `NAME`, or as base64 in the field
 * `NAMEBase64`.
 */
function bytesField(document: object, name: string): Uint8Array | undefined {
  const text = fieldOf(document, name);
  const base64 = fieldOf(document, `${name}Base64`);
  if (text !== undefined && base64 !== undefined)
    throw invalid(`set only one of "${name}" and "${name}Base64"`);
  if (text !== undefined) {
    if (typeof text !== 'string') throw invalid(`"${name}" must be a string`);
    return Buffer.from(text, 'utf8');
  }
  if (base64 === undefined) return undefined;
  if (typeof base64 !== 'string') throw invalid(`"${name}Base64" must be a string in base64`);
  return bytesOfBase64(base64, `"${name}Base64"`);
}

function flag(request: HttpRequest, name: string): boolean {
  const value = request.query.get(name);
  if (value === null || value === 'false') return false;
  if (value === 'true' || value === '') return true;
  throw invalid(`${name} is ${JSON.stringify(value.slice(0, 40))}: it must be true or false`);
}

/** Reads a query parameter without decoding it. `URLSearchParams` decodes to text, but a prefix is bytes. */
function rawParameter(request: HttpRequest, name: string): string {
  const query = request.target.slice(request.path.length + 1);
  const found = query.split('&').find((parameter) => parameter.startsWith(`${name}=`));
  return found === undefined ? '' : found.slice(name.length + 1).replaceAll('+', '%20');
}

function acceptsOctetStream(request: HttpRequest): boolean {
  return (
    request
      .header('accept')
      ?.split(',')
      .some((type) => type.trim().startsWith(octetStream)) ?? false
  );
}

function preview(key: Uint8Array): string {
  const text = textOf(key.subarray(0, 60));
  return text === undefined ? `base64 ${base64Of(key.subarray(0, 60))}` : JSON.stringify(text);
}

function invalid(message: string): RestError {
  return new RestError({ code: 'INVALID_ARGUMENT', message });
}
