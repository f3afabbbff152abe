/** Routes of the gateway's REST interface. The JSON documents are described in rest-documents.ts. */
import type { EndpointHealthStatus } from '@synod/balancer';
import type { NodeId } from '@synod/core';
import { parseInteger } from '@synod/core/internal';
import { type MetricValues, ProcessMeter } from '@synod/telemetry';
import type { Observation } from '../explain/cluster-view.js';
import { explainRoute } from '../explain/explain-route.js';
import { checkHost, checkOrigin } from '../http/client-access.js';
import { type EventFeed, streamEvents } from '../http/event-feed.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import { type HttpAnswer, type HttpHandler, type HttpRoute, json } from '../http/http-server.js';
import { metricsAnswer, serverMetrics } from '../http/metrics-text.js';
import type { TrafficSignals } from '../rest/explain-documents.js';
import type { ClusterDocument, NodeViewDocument } from '../rest/rest-documents.js';
import { fieldOf, parseJson, RestError } from '../rest/rest-errors.js';
import type { CertificatesInUse } from '../security/certificates-in-use.js';
import type { ClusterSamples } from './cluster-samples.js';
import type { DashboardFiles } from './dashboard-files.js';
import { faultRoutes } from './fault-routes.js';
import { forwardBackup, forwardRecordings } from './forward-downloads.js';
import type { ForwardedRequest, ForwardedResponse, Forwarder } from './forwarder.js';
import type { GatewayOptions } from './gateway-options.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';
import { parseStrategy, type ReadBalancer, readStrategies } from './read-balancer.js';

/** The components that the routes use. */
export interface GatewayParts extends GatewayOptions {
  /** State of the nodes. */
  readonly directory: NodeDirectory;
  /** Selects nodes for reads. */
  readonly balancer: ReadBalancer;
  /** Forwards requests to nodes. */
  readonly forwarder: Forwarder;
  /** Measurements of the last minutes. */
  readonly samples: ClusterSamples;
  /** Events of all nodes. */
  readonly events: EventFeed;
  /** Metrics of the gateway. */
  readonly metrics: GatewayMetrics;
  /** The dashboard's files. */
  readonly dashboard: DashboardFiles;
  /** Time at which the gateway was started, by `performance.now()`. */
  readonly startedMs: number;
  /** Returns the number of refused connections and requests by reason. */
  refusals(): Readonly<Record<string, number>>;
  /** Returns the recent requests and refusals. */
  traffic(): TrafficSignals;
  /** The gateway's own certificates. */
  readonly certificates: Pick<CertificatesInUse, 'certificates' | 'problems'>;
  /** Whether the gateway is shutting down. */
  isStopping(): boolean;
}

/**
 * Returns the routes of a gateway.
 *
 * @param parts - The components that the routes use.
 */
export function gatewayRoutes(parts: GatewayParts): readonly HttpRoute[] {
  const read: HttpHandler = async (request) => {
    const pending = parts.forwarder.read(await forwarded(request, false));
    return forwardResponse(await parts.samples.measure('read', pending));
  };
  const write: HttpHandler = async (request) => {
    checkChange(parts, request);
    const repeatable = request.path === '/v1/sessions' || inSession(request);
    const pending = parts.forwarder.write(await forwarded(request, repeatable));
    return forwardResponse(await parts.samples.measure('write', pending));
  };
  const page: HttpHandler = ({ path }) => parts.dashboard.get(path) ?? noSuchPage(path);
  return [
    { method: 'GET', path: '/v1/kv', handler: read },
    { method: 'POST', path: '/v1/kv/*/compare-and-set', handler: write },
    { method: 'GET', path: '/v1/kv/*', handler: read },
    { method: 'PUT', path: '/v1/kv/*', handler: write },
    { method: 'DELETE', path: '/v1/kv/*', handler: write },
    { method: 'GET', path: '/v1/history', handler: read },
    { method: 'GET', path: '/v1/changes', handler: read },
    { method: 'GET', path: '/v1/leases', handler: read },
    { method: 'POST', path: '/v1/sessions', handler: write },
    {
      method: 'GET',
      path: '/v1/members',
      handler: async (request) =>
        forwardResponse(await parts.forwarder.write(await forwarded(request, true))),
    },
    { method: 'PUT', path: '/v1/members/*', handler: write },
    { method: 'DELETE', path: '/v1/members/*', handler: write },
    { method: 'POST', path: '/v1/transfer-leadership', handler: write },
    {
      method: 'GET',
      path: '/v1/backup',
      handler: (request, outgoing) => forwardBackup(parts.directory, request, outgoing),
    },
    {
      method: 'GET',
      path: '/v1/recording',
      handler: (request, outgoing) => forwardRecordings(parts.directory, request, outgoing),
    },
    { method: 'GET', path: '/v1/health', handler: () => health(parts) },
    { method: 'GET', path: '/v1/cluster', handler: () => json(clusterDocument(parts), 200, noStore) },
    explainRoute(() => observationOf(parts)),
    { method: 'GET', path: '/v1/cluster/log', handler: (request) => clusterLog(parts, request) },
    { method: 'GET', path: '/v1/cluster/samples', handler: (request) => clusterSamples(parts, request) },
    {
      method: 'GET',
      path: '/v1/cluster/events',
      handler: (request, outgoing) => {
        streamEvents(parts.events, request, outgoing);
        return 'streamed';
      },
    },
    { method: 'POST', path: '/v1/balancer', handler: (request) => setStrategy(parts, request) },
    {
      method: 'GET',
      path: '/metrics',
      handler: () => metricsAnswer(parts.metrics.values(clusterDocument(parts))),
    },
    ...faultRoutes(parts, (id) => knownNode(parts, id)),
    ...[...parts.dashboard.keys()].map((path): HttpRoute => ({ method: 'GET', path, handler: page })),
  ];
}

const noStore = { 'cache-control': 'no-store' };
const forwardedRequestHeaders = ['accept', 'content-type', 'synod-session', 'synod-sequence'];
const forwardedResponseHeaders = ['content-type', 'retry-after'];

async function forwarded(request: HttpRequest, repeatable: boolean): Promise<ForwardedRequest> {
  const headers: Record<string, string> = {};
  for (const name of forwardedRequestHeaders) {
    const value = request.header(name);
    if (value !== undefined) headers[name] = value;
  }
  const timeoutMs = readTimeoutMs(request);
  const body = request.method === 'GET' || request.method === 'HEAD' ? undefined : await request.body();
  const method = request.method === 'HEAD' ? 'GET' : request.method;
  return {
    method,
    target: request.target,
    headers,
    timeoutMs,
    repeatable,
    ...(body === undefined ? {} : { body }),
  };
}

function forwardResponse(response: ForwardedResponse): HttpAnswer {
  const headers: Record<string, string> = {
    'synod-node': response.node,
    'synod-attempts': String(response.attempts),
    ...noStore,
  };
  for (const [name, value] of Object.entries(response.headers)) {
    const passes = forwardedResponseHeaders.includes(name) || name.startsWith('synod-');
    if (passes && typeof value === 'string') headers[name] = value;
  }
  return { status: response.status, headers, body: response.body };
}

function inSession(request: HttpRequest): boolean {
  return request.header('synod-session') !== undefined && request.header('synod-sequence') !== undefined;
}

function checkChange(parts: GatewayParts, request: HttpRequest): void {
  checkOrigin(request);
  if (parts.faults !== undefined) checkHost(request, parts.host);
}

function health({ directory, isStopping, certificates }: GatewayParts): HttpAnswer {
  const leader = directory.leader()?.id;
  const healthyNodes = directory.nodes().filter((node) => node.healthy).length;
  const healthy = leader !== undefined && healthyNodes > 0 && !isStopping();
  const ofNodes = directory.nodes().flatMap(({ id, reachable, status }) => {
    const problems = reachable ? (status?.problems ?? []) : [];
    return problems.map((problem) => ({ node: id, ...problem }));
  });
  const problems = [...certificates.problems().map((own) => ({ node: 'gateway', ...own })), ...ofNodes];
  return json(
    {
      healthy,
      leader,
      healthyNodes,
      nodes: directory.nodes().length,
      ...(problems.length === 0 ? {} : { problems }),
    },
    healthy ? 200 : 503,
    noStore,
  );
}

function clusterDocument(parts: GatewayParts): ClusterDocument {
  const { directory, forwarder, faults, startedMs } = parts;
  const balancerStatus = new Map(parts.balancer.status().map((status) => [status.id, status]));
  const nodes = directory.nodes().map((node) => nodeView(parts, node, balancerStatus.get(node.id)));
  const cluster = nodes.map((node) => node.status?.cluster).find((name) => name !== undefined);
  const leader = directory.leader()?.id;
  return {
    ...(cluster === undefined ? {} : { cluster }),
    ...(leader === undefined ? {} : { leader }),
    term: directory.term,
    nodes,
    gateway: {
      version: parts.version,
      pid: process.pid,
      uptimeMs: Math.round(performance.now() - startedMs),
      strategy: parts.balancer.strategy,
      strategies: readStrategies,
      certificates: parts.certificates.certificates(),
      faultsEnabled: faults !== undefined,
      faults: faults?.active(),
      refusals: parts.refusals(),
      requests: { ...forwarder.counters },
    },
  };
}

function observationOf(parts: GatewayParts): Observation {
  const nodes = parts.directory.nodes().map(({ id, reachable, status, reason }) => ({
    id,
    status: reachable ? status : undefined,
    reason,
    process: parts.processOf?.(id),
  }));
  return { observer: 'gateway', timeMs: Date.now(), nodes, gatewayTraffic: parts.traffic() };
}

function nodeView(
  parts: GatewayParts,
  node: KnownNode,
  balance: EndpointHealthStatus | undefined,
): NodeViewDocument {
  const { reason, lastAnswerMs, status } = node;
  const process = parts.processOf?.(node.id);
  return {
    id: node.id,
    url: node.client.url,
    reachable: node.reachable,
    healthy: node.healthy,
    ...(reason === undefined ? {} : { reason }),
    ...(lastAnswerMs === undefined ? {} : { lastAnswerMs }),
    ...parts.forwarder.load(node.id),
    ...(balance === undefined ? {} : { balance: { state: balance.state, share: balance.share } }),
    ...(process === undefined ? {} : { process }),
    ...(status === undefined ? {} : { status }),
  };
}

/** Returns the log of the requested node. Default: the leader, or any node that responds. */
async function clusterLog(parts: GatewayParts, request: HttpRequest): Promise<HttpAnswer> {
  const requestedId = request.query.get('node');
  const { directory } = parts;
  const healthyNode = directory.nodes().find((node) => node.healthy);
  const node = requestedId === null ? (directory.leader() ?? healthyNode) : knownNode(parts, requestedId);
  if (node === undefined) {
    throw new RestError({
      code: 'NO_HEALTHY_NODE',
      message: 'no node can return its log at the moment: try again',
      retryable: true,
    });
  }
  const last = parseInteger(Number(request.query.get('last') ?? 50), 'last', 1, 1_000);
  const target = `/v1/log?last=${last}`;
  const response = await node.client.send({ method: 'GET', target, timeoutMs: readTimeoutMs(request) });
  return forwardResponse({ ...response, node: node.id, attempts: 1 });
}

function clusterSamples({ samples }: GatewayParts, { query }: HttpRequest): HttpAnswer {
  const sinceMs = parseInteger(Number(query.get('since') ?? 0), 'since', 0);
  return json({ samples: samples.since(sinceMs) }, 200, noStore);
}

/** Changes the strategy by which reads are balanced. */
async function setStrategy(parts: GatewayParts, request: HttpRequest): Promise<HttpAnswer> {
  checkOrigin(request);
  const requested = fieldOf(parseJson((await request.body()).toString('utf8')), 'strategy');
  if (typeof requested !== 'string') {
    throw new RestError({
      code: 'INVALID_ARGUMENT',
      message: 'the body must be JSON with a strategy, such as {"strategy": "least-request"}',
    });
  }
  parts.balancer.setStrategy(parseStrategy(requested, 'strategy'));
  parts.events.publish({
    node: 'gateway',
    timeMs: Date.now(),
    event: { type: 'strategyChanged', strategy: parts.balancer.strategy },
  });
  return json({ strategy: parts.balancer.strategy }, 200, noStore);
}

function knownNode(parts: GatewayParts, id: string): KnownNode {
  const node = parts.directory.node(id);
  if (node !== undefined) return node;
  const names = parts.directory.nodes().map((known) => known.id);
  throw new RestError({
    code: 'NODE_NOT_FOUND',
    message: `unknown node ${id.slice(0, 64)}: the nodes are ${names.join(', ')}`,
  });
}

function noSuchPage(path: string): HttpAnswer {
  throw new RestError({ code: 'ROUTE_NOT_FOUND', message: `unknown path ${path.slice(0, 80)}` });
}

/** Collects the metrics of a gateway. */
export class GatewayMetrics {
  readonly #process = new ProcessMeter();
  readonly #ejections = new Map<NodeId, number>();

  /** Counts one ejection of a node by the balancer. */
  countEjection(id: NodeId): void {
    this.#ejections.set(id, (this.#ejections.get(id) ?? 0) + 1);
  }

  /** Returns the current values. */
  values({ gateway, nodes }: ClusterDocument): MetricValues {
    return {
      ...this.#process.values(),
      ...serverMetrics(gateway.refusals, gateway.certificates),
      synod_gateway_requests_total: Object.entries(gateway.requests),
      synod_gateway_node_healthy: nodes.map(({ id, healthy }) => [id, healthy]),
      synod_gateway_picks_total: nodes.map(({ id, picks }) => [id, picks]),
      synod_gateway_ejections_total: nodes.map(({ id }) => [id, this.#ejections.get(id) ?? 0]),
      synod_gateway_requests_pending: nodes.map(({ id, inFlight }) => [id, inFlight]),
    };
  }

  /** Stops measuring. */
  close(): void {
    this.#process.close();
  }
}
