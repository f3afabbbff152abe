/** The client port of a node. It serves gRPC, etcd's JSON and the HTTP routes, behind the same TLS and token checks. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '@synod/core';
import { deferred, describeThrown } from '@synod/core/toolkit';
import { RpcError, status } from '@synod/etcd-client/internal/wire';
import type { StoreSettings } from '@synod/node';
import { anonymousTurn, simulated } from '@synod/node/internal';
import type { OpenStore } from '../etcd-server.js';
import { ClientAccess, type ClientPortSecurity } from '../http/client-access.js';
import { bodyLimits, type NodeConnections, nodeConnections } from '../http/http-limits.js';
import { HttpServer } from '../http/http-server.js';
import { type ListenAddress, reachableHost, urlOf } from '../http/listeners.js';
import { RestError, startingError } from '../http/rest-errors.js';
import { type HttpHandler, type HttpRoute, route } from '../http/routes.js';
import type { StoreObserver } from '../observing/store-observer.js';
import { callOf, type LoginOptions, RootLogin, throwAsRestError } from '../rest/root-login.js';
import { type CallInterceptor, deferredServices } from '../services/call-gate.js';
import { probeRoutes } from '../services/probes.js';
import { sizeLimits } from '../settings.js';
import { ClientProtocols, type ClientProtocolsOptions } from '../wire/client-protocols.js';
import type { Callers } from '../wire/server-call.js';
import { callersOf } from './callers.js';

/** Options of a {@link ClientPort}. */
export interface ClientPortOptions extends LoginOptions {
  /** Addresses for clients. */
  readonly addresses: readonly [ListenAddress, ...ListenAddress[]];
  /** Separate addresses for HTTP/1.1. If there are any, `addresses` serve only gRPC. */
  readonly http?: readonly ListenAddress[] | undefined;
  /** Addresses that serve only `/metrics`, `/health`, `/livez` and `/readyz`. */
  readonly metrics?: readonly ListenAddress[] | undefined;
  readonly security: ClientPortSecurity;
  /** Routes in addition to the built-in ones for etcd's API, keys and operators. */
  readonly routes?: readonly HttpRoute[] | undefined;
  /** Adds tracing to calls of etcd's API. `inner` is the interceptor that collects their metrics. */
  readonly wrapCalls?: ((inner: CallInterceptor) => CallInterceptor) | undefined;
  /** Adds tracing to each REST route for keys. */
  readonly wrapKeyRoute?: ((inner: HttpRoute) => HttpRoute) | undefined;
  /** Number of other nodes, for which file descriptors are reserved. */
  readonly peers?: number | undefined;
}

/** Creates the stand-in for the port's sockets in a simulation. */
export type SimulatePort = (protocols: ClientProtocolsOptions) => {
  readonly url: string;
  drain(): Promise<void>;
  close(): void;
};

/** Minimum number of other nodes for which descriptors are reserved, because members can be added while the node runs. */
const peersMin = 4;
const metricsConnectionsMax = 8;
/** What etcd serves on its ports for metrics, which often have no TLS. */
const etcdMetricsPaths = /^\/(metrics|health|livez|readyz)(\/|$)/;
/**
 * Maximum time for which gRPC connections wait for a starting node to catch up, in milliseconds. It begins once the
 * node has read its log. After this time, a node without a quorum answers with errors.
 */
const catchUpMs = 5_000;

/** The servers for clients and for metrics. They can listen before the store is open. */
export class ClientPort {
  /** URLs on which clients are served, once {@link ClientPort.listen} has resolved. */
  readonly urls: string[] = [];
  readonly budget: NodeConnections;
  readonly login: RootLogin;
  readonly protocols: ClientProtocols;
  /** Serves HTTP/1.1. */
  readonly web: HttpServer;
  /** Serves gRPC. It differs from `web` only if HTTP/1.1 has addresses of its own. */
  readonly #grpc: HttpServer;
  readonly #metrics: HttpServer;
  /** Checks the logins on the connections of `web`. */
  readonly #callers: Callers;
  readonly #id: NodeId;
  readonly #options: ClientPortOptions;
  readonly #simulated: ReturnType<SimulatePort> | undefined;
  #store: OpenStore | undefined;
  /**
   * New gRPC connections wait for this promise instead of failing during a restart. So do clients' HTTP requests that
   * arrive before the store is open. Diagnostic routes do not wait.
   */
  readonly #started = deferred();

  /** @throws InvalidArgumentError when the process has too few file descriptors for the port. */
  constructor(id: NodeId, settings: StoreSettings, options: ClientPortOptions, observer?: StoreObserver) {
    const { http = [], metrics = [], peers = 0, wrapCalls = (inner) => inner } = options;
    const security = { ...options.security, hasLogins: true };
    this.#id = id;
    this.#options = options;
    this.budget = nodeConnections(Math.max(peers, peersMin), undefined, settings.connectionsMax);
    this.login = new RootLogin(id, options);
    const routes = [
      ...(settings.servesJson ? this.#jsonRoutes() : []),
      ...probeRoutes(() => this.#opened().server.backend),
      ...(observer?.keyRoutes() ?? []).map((each) => options.wrapKeyRoute?.(each) ?? each),
      ...(options.routes ?? []),
      ...(observer?.routes() ?? []),
    ].map((each) => ({ ...each, handler: this.#guard(each) }));
    const { messageBytesMax } = sizeLimits(settings.requestBytesMax);
    const connections = this.budget.clients - (metrics.length > 0 ? metricsConnectionsMax : 0);
    const isSplit = http.length > 0;
    const limits = {
      connectionsMax: Math.floor(connections / (isSplit ? 2 : 1)),
      ...bodyLimits(messageBytesMax),
    };
    const traffic = observer?.traffic;
    this.web = new HttpServer(routes, limits, security, traffic);
    this.#grpc = isSplit ? new HttpServer([], limits, security, traffic) : this.web;
    this.#metrics = new HttpServer(
      routes.filter(({ path }) => etcdMetricsPaths.test(path)),
      { connectionsMax: metricsConnectionsMax },
      { ...security, servesKeys: false },
    );
    const backend = () => {
      const opened = this.#store?.server.backend;
      // Return `undefined` while a starting node cannot tell whether authentication is enabled. A node that already
      // sees authentication enabled checks logins at once, without waiting to catch up.
      return opened && (opened.access.accounts.isEnabled || !this.login.isStarting) ? opened : undefined;
    };
    const access = new ClientAccess(security);
    const { isUntrusted } = access;
    this.#callers = callersOf(this.web.anonymous, backend, isUntrusted);
    const authorize = ({ authorization }: { authorization?: string | undefined }, socket: Socket): void => {
      traffic?.request(socket.remoteAddress);
      try {
        access.checkToken(authorization);
      } catch (error) {
        traffic?.refusal('UNAUTHORIZED', socket.remoteAddress, () => describeThrown(error));
        throw new RpcError(status.unauthenticated, describeThrown(error));
      }
    };
    const protocols: ClientProtocolsOptions = {
      services: deferredServices(() => this.#store?.server, observer && wrapCalls(observer.calls.intercept)),
      started: this.#started.promise,
      isServing: () => this.#store !== undefined,
      messageBytesMax,
      streamsMax: settings.streamsMax,
      authorize,
      isUntrusted,
      needsToken: Boolean(security.tokens?.length),
      callers: { grpc: callersOf(this.#grpc.anonymous, backend, isUntrusted), json: this.#callers },
      onActivity: this.#grpc.markBusy,
      onRefusal: observer?.callers.failed,
      onCall: observer?.calls.onCall,
      onStreamed: observer?.calls.onStreamed,
    };
    this.protocols = new ClientProtocols(protocols);
    this.#simulated = simulated<SimulatePort>('openClientPort')?.(protocols);
    for (const server of this.#grpc.servers) this.protocols.attach(server);
    for (const server of isSplit ? this.web.servers : []) this.protocols.keepStreamsOpen(server);
  }

  /**
   * Listens on all addresses, unless it already does.
   *
   * @throws ListenError when an address cannot be bound.
   */
  async listen(): Promise<void> {
    if (this.urls.length > 0) return;
    if (this.#simulated !== undefined) return void this.urls.push(this.#simulated.url);
    const { addresses, http = [], metrics = [] } = this.#options;
    for (const address of addresses) {
      const { host, path, schemes = [this.web.scheme] } = address;
      const port = await this.#grpc.listen(address);
      for (const scheme of schemes)
        this.urls.push(
          path === undefined
            ? urlOf(scheme, reachableHost(host), port)
            : `${scheme.replace('http', 'unix')}://${path}`,
        );
    }
    for (const address of http) await this.web.listen(address);
    for (const address of metrics) await this.#metrics.listen(address);
  }

  /** Whether the port refuses clients on other machines that have no credentials. */
  get distrustsRemote(): boolean {
    return this.#options.security.distrustsRemote === true;
  }

  /** Returns the URL of the first address for other machines. A wildcard is replaced by the host of the node's peer URL. */
  publicUrl(peerUrl = 'ws://127.0.0.1'): string {
    const [{ host, port, path }] = this.#options.addresses;
    const bound = path === undefined ? Number(/\d+$/.exec(this.urls[0] ?? '')) : port;
    if (reachableHost(host) === host) return urlOf(this.web.scheme, host, bound);
    return `${this.web.scheme}://${new URL(peerUrl).hostname}:${bound}`;
  }

  /** Passes requests to a store, and reloads the certificate while its node runs. */
  serve(store: OpenStore): void {
    const { node } = store;
    this.#store = store;
    this.login.follow(store);
    for (const server of this.#servers) server.setSuspended(false);
    node.platform.certificates?.follow('port for clients', this.#options.security.tls, (tls) => {
      for (const server of this.#servers) server.renew(tls);
    });
    void whenCaughtUp(node).then(() => this.#started.resolve());
  }

  /** Drops all connections, and resets new ones until the next call of {@link ClientPort.serve}. */
  suspend(): void {
    for (const server of this.#servers) server.setSuspended(true);
  }

  /** Asks clients to disconnect, and completes the requests in flight. */
  async drain(): Promise<void> {
    this.protocols.drain();
    await this.#simulated?.drain();
    await Promise.all([...new Set([this.web, this.#grpc])].map((server) => server.drain()));
  }

  /** Closes all connections. */
  async close(): Promise<void> {
    this.#started.resolve();
    this.protocols.close();
    this.#simulated?.close();
    await Promise.all(this.#servers.map((server) => server.close()));
  }

  get #servers(): readonly HttpServer[] {
    return [...new Set([this.web, this.#grpc, this.#metrics])];
  }

  #opened(): OpenStore {
    if (this.#store === undefined) throw startingError(this.#id);
    return this.#store;
  }

  #jsonRoutes(): readonly HttpRoute[] {
    const handler: HttpHandler = ({ headers }, outgoing) => {
      if (headers.expect !== undefined) outgoing.writeContinue();
      if (this.protocols.handleHttp(outgoing.req, outgoing)) return 'delegated';
      throw new RestError({ code: 'ROUTE_NOT_FOUND', message: 'this path is not part of the etcd API' });
    };
    // GET opens a WebSocket.
    return [route('POST', '/v3*', 'client', handler), route('GET', '/v3*', 'client', handler)];
  }

  /** Adds the checks that depend on the store to the handler of a route. The HTTP server checks the tokens. */
  #guard({ access, path, handler }: HttpRoute): HttpHandler {
    if (access === 'anyone') return handler;
    if (access === 'monitor')
      return async (request, outgoing) => {
        // Throttle these requests, because computing the metrics takes milliseconds and may require no token.
        await anonymousTurn(outgoing);
        return await handler(request, outgoing);
      };
    if (access === 'client')
      return async (request, outgoing) => {
        const { socket } = outgoing.req;
        if (this.#store === undefined) await this.#started.promise;
        if (request.query.get('consistency') === 'stale') await this.login.learnUsers(request);
        // The JSON gateway identifies its callers itself, because logins go through it.
        if (this.web.anonymous.has(socket) && !path.startsWith('/v3')) {
          const refusal = await this.#callers.identify(socket, callOf(request));
          if (refusal !== undefined && request.method !== 'GET') throwAsRestError(refusal, request);
        }
        return await handler(request, outgoing);
      };
    const hasOwnTokens = this.#options.security.operatorTokens !== undefined;
    const checked =
      typeof access === 'object' && !hasOwnTokens ? this.login.require(access.root, handler) : handler;
    const needsNoLogin = typeof access === 'object' && access.root === 'forHash';
    return async (request, outgoing) => {
      const { socket } = outgoing.req;
      if (hasOwnTokens) this.web.anonymous.remove(socket);
      // Not awaited, because diagnostics must not wait for a leader.
      else if (this.web.anonymous.has(socket)) void this.#callers.identify(socket, callOf(request));
      if (needsNoLogin && this.web.anonymous.has(socket)) await anonymousTurn(outgoing);
      return await checked(request, outgoing);
    };
  }
}

/** Resolves when gRPC connections should no longer wait for a node that has just read its log. */
export async function whenCaughtUp(node: OpenStore['node']): Promise<void> {
  await Promise.race([node.ready(), sleep(catchUpMs, undefined, { ref: false })]).catch(() => {});
}
