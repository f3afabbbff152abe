/** The client ports of a node. Each serves REST, gRPC and etcd's JSON, behind the same TLS and token checks. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ClientProtocols, deferredServices, RpcError, sizeLimits, status } from '@synod/etcd-server';
import {
  bodyLimits,
  ClientAccess,
  type HttpHandler,
  type HttpRoute,
  HttpServer,
  type ListenAddress,
  RestError,
  readTimeoutMs,
} from '@synod/etcd-server/http';
import { countCalls } from '@synod/etcd-server/internal';
import type { TlsMaterial } from '@synod/node/internal';
import { reachableHost, urlOf } from '../addresses.js';
import { traced, tracing } from '../api/process-tracing.js';
import { describeError } from '../exit-codes.js';
import { credentialsOf, type EtcdMember } from './etcd-member.js';
import { keyPaths } from './key-routes.js';
import type { NodeOptions } from './node-options.js';

/** REST paths that need no etcd user, because etcd also shows its status to everyone. */
const publicPaths: readonly string[] = ['/metrics', '/v1/health', '/v1/status'];
/** REST paths that reveal no keys or values. They must also work on a node that has had no leader since its start. */
const diagnosticPaths: readonly string[] = ['/v1/explain', '/v1/log-level'];
const probePaths: readonly string[] = ['/health', '/livez*', '/readyz*'];
/** Paths that are served on the metrics ports. */
const monitoringPaths: readonly string[] = ['/metrics', ...probePaths];
const monitoringConnectionsMax = 8;

/** The servers for clients and for metrics. */
export class ClientPorts {
  readonly server: HttpServer;
  /** URLs on which clients are served, once {@link ClientPorts.listen} has resolved. */
  readonly urls: string[] = [];
  readonly #options: NodeOptions;
  readonly #etcd: EtcdMember;
  readonly #started: Promise<void>;
  /** Serves gRPC. It differs from `server` only if HTTP/1.1 has addresses of its own. */
  readonly #grpc: HttpServer;
  readonly #monitoring: HttpServer;
  readonly #protocols: ClientProtocols;

  /**
   * @param started - Requests for the store wait for it, so that a restart fails none of them. Diagnostics do not.
   */
  constructor(
    options: NodeOptions,
    restRoutes: readonly HttpRoute[],
    etcd: EtcdMember,
    connectionsMax: number,
    started: Promise<void>,
  ) {
    this.#options = options;
    this.#etcd = etcd;
    this.#started = started;
    const security = options.clientSecurity;
    const routes = [
      ...this.#etcdRoutes(),
      ...restRoutes.map((route) =>
        keyPaths.includes(route.path)
          ? traced(this.#afterStart(route))
          : this.#forRootOnly(this.#withNames(route)),
      ),
    ];
    const { messageBytesMax } = sizeLimits(options.settings.requestBytesMax);
    const reserved = options.additional?.metrics.length ? monitoringConnectionsMax : 0;
    const isSplit = Boolean(options.additional?.http.length);
    const limits = {
      connectionsMax: Math.floor((connectionsMax - reserved) / (isSplit ? 2 : 1)),
      ...bodyLimits(messageBytesMax),
    };
    this.server = new HttpServer(routes, limits, security);
    this.#grpc = isSplit ? new HttpServer([], limits, security, this.server.traffic) : this.server;
    this.#monitoring = new HttpServer(
      routes.filter(({ path }) => monitoringPaths.includes(path)),
      { connectionsMax: monitoringConnectionsMax },
      security,
    );
    const access = new ClientAccess(security.tokens);
    const { streamsMax } = options.settings;
    const listeners = countCalls(() => this.server.traffic);
    this.#protocols = new ClientProtocols({
      services: deferredServices(
        () => etcd.server,
        tracing()?.traceCalls(etcd.metrics.intercept) ?? etcd.metrics.intercept,
      ),
      started,
      isServing: () => etcd.server !== undefined,
      messageBytesMax,
      ...(streamsMax === undefined ? {} : { streamsMax }),
      authorize: ({ authorization }, socket) => {
        this.server.traffic.request(socket.remoteAddress);
        try {
          access.checkToken(authorization);
        } catch (error) {
          this.server.traffic.refusal('UNAUTHORIZED', socket.remoteAddress, () => describeError(error));
          throw new RpcError(status.unauthenticated, describeError(error));
        }
      },
      onActivity: (socket) => this.#grpc.markBusy(socket),
      onStreamed: listeners.onStreamed,
      onCall: (method, code, message, call) => {
        etcd.metrics.countCall(method, code);
        listeners.onCall(method, code, message, call);
      },
    });
    for (const server of this.#grpc.servers) this.#protocols.attach(server);
    for (const server of isSplit ? this.server.servers : []) this.#protocols.keepStreamsOpen(server);
  }

  /** Total sizes of the requests and responses of the etcd API. */
  get etcdTraffic(): ClientProtocols['traffic'] {
    return this.#protocols.traffic;
  }

  /**
   * Listens on all addresses, and returns the port of the first.
   *
   * @throws ListenError when an address cannot be bound.
   */
  async listen(): Promise<number> {
    const { client, additional } = this.#options;
    const port = await this.#listenForClients(client);
    for (const address of additional?.clients ?? []) await this.#listenForClients(address);
    for (const address of additional?.http ?? [])
      await this.server.listen(address.host, address.port, '--listen-client-http-urls', address);
    for (const address of additional?.metrics ?? [])
      await this.#monitoring.listen(address.host, address.port, '--listen-metrics-urls', address);
    return port;
  }

  /** Replaces the certificate. */
  renew(tls: TlsMaterial): void {
    for (const server of this.#servers) server.renew(tls);
  }

  /** Asks clients to disconnect, and completes the requests in flight. */
  async drain(): Promise<void> {
    this.#protocols.drain();
    await Promise.all([...new Set([this.server, this.#grpc])].map((server) => server.drain()));
  }

  /** Closes all connections. */
  async close(): Promise<void> {
    this.#protocols.close();
    await Promise.all(this.#servers.map((server) => server.close()));
  }

  get #servers(): readonly HttpServer[] {
    return [...new Set([this.server, this.#grpc, this.#monitoring])];
  }

  async #listenForClients(address: ListenAddress): Promise<number> {
    const { host, path, schemes = [this.server.scheme] } = address;
    const option = this.#options.program === 'node' ? '--client-listen' : '--listen-client-urls';
    const port = await this.#grpc.listen(host, address.port, option, address);
    for (const scheme of schemes)
      this.urls.push(
        path === undefined
          ? urlOf(scheme, reachableHost(host), port)
          : `${scheme.replace('http', 'unix')}://${path}`,
      );
    return port;
  }

  #etcdRoutes(): readonly HttpRoute[] {
    const gateway = delegate((incoming, outgoing) => this.#protocols.handleHttp(incoming, outgoing));
    const probe = delegate((incoming, outgoing) => this.#etcd.opened().server.handleHttp(incoming, outgoing));
    // GET opens a WebSocket.
    const jsonRoutes = (['POST', 'GET'] as const).map((method) =>
      this.#afterStart({ method, path: '/v3*', handler: gateway }),
    );
    return [
      ...(this.#options.settings.servesJson ? jsonRoutes : []),
      ...['/version', ...probePaths].map((path) => ({ method: 'GET', path, handler: probe }) as const),
    ];
  }

  /** Lets the requests for the store wait for the start of the node. */
  #afterStart(route: HttpRoute): HttpRoute {
    const handler: HttpHandler = async (request, outgoing) => {
      if (this.#etcd.server === undefined) await this.#started;
      // A stale read needs no leader, so it must wait until this node knows whether authentication is enabled.
      if (this.#etcd.isStarting && request.query.get('consistency') === 'stale')
        await this.#etcd.caughtUp(readTimeoutMs(request), true);
      return await route.handler(request, outgoing);
    };
    return { ...route, handler };
  }

  /** Shows the names of the members instead of their ids, unless the request has the parameter `ids`. */
  #withNames(route: HttpRoute): HttpRoute {
    const handler: HttpHandler = async (request, outgoing) => {
      if (request.flag('ids')) return await route.handler(request, outgoing);
      // The names are read first, because the request may remove a member.
      const names = this.#etcd.names();
      try {
        const reply = await route.handler(request, outgoing);
        const isJson = typeof reply === 'object' && reply.headers?.['content-type'] === 'application/json';
        return isJson ? { ...reply, body: names.inJson(String(reply.body)) } : reply;
      } catch (error) {
        throw names.inError(error);
      }
    };
    return { ...route, handler };
  }

  /** Requires the role root while etcd's authentication is enabled. */
  #forRootOnly(route: HttpRoute): HttpRoute {
    const isPublic = publicPaths.includes(route.path);
    // Routes that use only local state must work without a leader. So they do not wait for a read barrier before
    // checking authorization. Instead, they check authorization a second time before responding.
    const isLocal = route.method === 'GET' ? route.path !== '/v1/backup' : route.path === '/v1/resync';
    // Only these routes wait for a leader. The others fail immediately, so that the client can try another node.
    const waitsForLeader = ['/v1/members/*', '/v1/transfer-leadership'].includes(route.path);
    const handler: HttpHandler = async (request, outgoing) => {
      if (isPublic && !request.query.has('hash')) return await route.handler(request, outgoing);
      const token = credentialsOf(request);
      if (diagnosticPaths.includes(route.path)) {
        await this.#etcd.authorizeDiagnosis(token, outgoing);
        return await route.handler(request, outgoing);
      }
      const startMs = performance.now();
      if (!isLocal || this.#etcd.isStarting)
        await this.#etcd.caughtUp(readTimeoutMs(request), waitsForLeader);
      await this.#etcd.authorizeRoot(token);
      request.waitedMs = Math.floor(performance.now() - startMs);
      try {
        const reply = await route.handler(request, outgoing);
        if (route.path === '/v1/events') this.#etcd.keepAuthorized(token, outgoing);
        return reply;
      } finally {
        // While the read waited, this node may have applied the entry that enables authentication.
        if (isLocal) await this.#etcd.authorizeRoot(token);
      }
    };
    return { ...route, handler };
  }
}

function delegate(handle: (incoming: IncomingMessage, outgoing: ServerResponse) => boolean): HttpHandler {
  return ({ headers }, outgoing) => {
    if (headers.expect !== undefined) outgoing.writeContinue();
    if (handle(outgoing.req, outgoing)) return 'delegated';
    throw new RestError({ code: 'ROUTE_NOT_FOUND', message: 'this path is not part of the etcd API' });
  };
}
