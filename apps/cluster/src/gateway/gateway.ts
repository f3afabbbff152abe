/**
 * The gateway of a cluster. It has the same key-value interface as a node and forwards each request to a suitable node.
 * It also shows the state of all nodes and serves the dashboard. It stores nothing, so a cluster can have any number of
 * gateways.
 */
import type { NodeId } from '@synod/core';
import { reachableHost, urlOf } from '../addresses.js';
import { EventFeed, type FeedEvent } from '../http/event-feed.js';
import { gatewayConnections } from '../http/http-limits.js';
import { HttpServer } from '../http/http-server.js';
import { CertificatesInUse } from '../security/certificates-in-use.js';
import { NodeEventsFollower } from './cluster-events.js';
import { ClusterSamples } from './cluster-samples.js';
import { readDashboard } from './dashboard-files.js';
import { Forwarder } from './forwarder.js';
import { GatewayMetrics, gatewayRoutes } from './gateway-api.js';
import type { GatewayOptions } from './gateway-options.js';
import { type KnownNode, NodeDirectory } from './node-directory.js';
import { ReadBalancer } from './read-balancer.js';

/** A running gateway. */
export interface Gateway {
  /** URL for clients. */
  readonly url: string;
  /** State of the nodes. */
  readonly directory: NodeDirectory;
  /** Events of all nodes. */
  readonly events: EventFeed;
  /**
   * Prepares the shutdown: asks clients to disconnect and completes requests in flight. Takes at most two seconds; then
   * call `close`.
   */
  drain(): Promise<void>;
  /** Stops listening and polling, and closes all connections. */
  close(): Promise<void>;
}

/**
 * Starts a gateway.
 *
 * @param options - Nodes, address and other options.
 * @throws ListenError when the address cannot be bound.
 */
export async function startGateway(options: GatewayOptions): Promise<Gateway> {
  const startedMs = performance.now();
  const events = new EventFeed(Date.now());
  const publish = (event: { readonly type: string; readonly [field: string]: unknown }): void =>
    events.publish({ node: 'gateway', timeMs: Date.now(), event });
  const certificates = new CertificatesInUse(publish);
  const connections = gatewayConnections(options.nodes.length);
  const metrics = new GatewayMetrics();
  const balancer = createBalancer(options, metrics, publish);
  const followers = new Map<NodeId, NodeEventsFollower>();
  const follow = (node: KnownNode): void => {
    const follower = new NodeEventsFollower(node, events);
    followers.set(node.id, follower);
    follower.start();
  };
  const directory: NodeDirectory = new NodeDirectory(options.nodes, {
    connectionsMax: connections.perNode,
    ...(options.nodeSecurity === undefined ? {} : { security: options.nodeSecurity }),
    onHealth: ({ id, healthy, reason }) => {
      balancer.mark(id, healthy);
      publish(healthy ? { type: 'nodeHealthy', peer: id } : { type: 'nodeUnhealthy', peer: id, reason });
    },
    onMismatch: ({ id }, message) => publish({ type: 'nodeMismatch', peer: id, message }),
    // Members without a known address cannot be reached, so they are left out.
    onMembers: (members) => balancer.setMembers(members.filter((id) => directory.node(id) !== undefined)),
    onNode: (node, change) => {
      followers.get(node.id)?.close();
      followers.delete(node.id);
      if (change === 'added') follow(node);
      else balancer.mark(node.id, false);
    },
    onLeader: (leader, term) => publish({ type: 'gatewayLeaderChanged', leader, term }),
  });
  const traffic = () => server.traffic.document();
  const dashboard = await readDashboard(options.dashboardDirectory);
  const samples = new ClusterSamples(directory, publish, traffic);
  const { tls, tokens } = options.security ?? {};
  const server: HttpServer = new HttpServer(
    gatewayRoutes({
      ...options,
      directory,
      balancer,
      forwarder: new Forwarder(directory, balancer),
      samples,
      events,
      dashboard,
      startedMs,
      metrics,
      refusals: () => server.refusals,
      traffic,
      isStopping: () => server.isDraining,
      certificates,
    }),
    { connectionsMax: connections.clients, ...options.limits },
    { ...(tls === undefined ? {} : { tls: tls.material }), ...(tokens === undefined ? {} : { tokens }) },
  );
  const port = await server.listen(options.host, options.port, options.listenOption);
  directory.start();
  for (const node of directory.nodes()) follow(node);
  if (tls !== undefined)
    certificates.followPort('port for clients', tls, '--', (material) => server.renew(material));
  if (options.nodeSecurity !== undefined)
    certificates.followClient('connections to nodes', options.nodeSecurity, (next) => directory.renew(next));
  return {
    url: urlOf(server.scheme, reachableHost(options.host), port),
    directory,
    events,
    drain: () => server.drain(),
    close: async () => {
      certificates.close();
      metrics.close();
      for (const follower of followers.values()) follower.close();
      await server.close();
      samples.close();
      directory.close();
    },
  };
}

function createBalancer(
  options: GatewayOptions,
  metrics: GatewayMetrics,
  publish: (event: FeedEvent['event']) => void,
): ReadBalancer {
  const ids = options.nodes.map(({ id }) => id);
  return new ReadBalancer(ids, options.strategy, (event) => {
    if (event.type === 'ejected') {
      metrics.countEjection(event.id);
      publish({ type: 'nodeEjected', peer: event.id, reason: event.reason, forMs: event.forMs });
    }
    if (event.type === 'returned') publish({ type: 'nodeReturned', peer: event.id });
  });
}
