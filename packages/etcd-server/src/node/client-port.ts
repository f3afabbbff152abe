/** The port on which a node of `embed` or `startEtcd` serves etcd's clients, over gRPC and JSON. */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { type AddressInfo, createServer, isIPv6, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SecureContextOptions } from 'node:tls';
import { RpcError, rpcErrorOf, status } from '@synod/etcd-client/wire';
import { systemScheduler } from '@synod/node/system';
import type { RecentTraffic } from '@synod/telemetry/internal';
import type { EtcdServer } from '../etcd-server.js';
import { sizeLimits } from '../settings.js';
import { ClientProtocols } from '../wire/client-protocols.js';
import { countCalls } from './call-traffic.js';

/** Who may use a port. */
export interface PortAccess {
  /** With `ca`, clients must present a certificate that this authority has signed. */
  readonly tls?: Pick<SecureContextOptions, 'key' | 'cert' | 'ca'> | undefined;
  /** Throws unless the header `Authorization` is accepted. Default: no token is needed. */
  readonly checkToken?: (authorization: string | undefined) => void;
  /** Default: no limit. */
  readonly connectionsMax?: number;
}

/** Time limit for a TLS handshake, and for the headers of a request, in milliseconds. */
const handshakeMs = 10_000;
/** Maximum time for which a draining port waits for the requests in flight, in milliseconds. */
const drainMs = 1000;

/** A listening socket. It can outlive its node, so that no other socket gets the port; it then resets connections. */
export class ClientPort {
  /** URL of the port, once it listens. */
  url = '';
  readonly #access: PortAccess;
  readonly #listener = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  /** The HTTP server gets the connections that the listener accepts. It does not listen itself. */
  #serving: { readonly web: http.Server; readonly protocols: ClientProtocols } | undefined;

  constructor(access: PortAccess = {}) {
    this.#access = access;
    if (access.connectionsMax !== undefined) this.#listener.maxConnections = access.connectionsMax;
  }

  /** Listens, unless it already does. Rejects with Node's error, such as `EADDRINUSE`. */
  async listen(host: string, port: number): Promise<void> {
    if (this.#listener.listening) return;
    await once(this.#listener.listen(port, host), 'listening');
    // A failed `accept`, for example without a free file descriptor, must not end the application.
    this.#listener.on('error', () => undefined);
    const scheme = this.#access.tls === undefined ? 'http' : 'https';
    this.url = `${scheme}://${isIPv6(host) ? `[${host}]` : host}:${(this.#listener.address() as AddressInfo).port}`;
  }

  /**
   * @param others - Answers the requests that are not part of etcd's API.
   * @param traffic - Counts the requests and refusals.
   */
  serve(server: EtcdServer, others: http.RequestListener = notFound, traffic?: RecentTraffic): void {
    const { tls } = this.#access;
    const refusalOf = (authorization: string | undefined, { remoteAddress }: Socket) => {
      const refusal = this.#refusalOf(authorization);
      traffic?.request(remoteAddress);
      if (refusal !== undefined) traffic?.refusal('UNAUTHORIZED', remoteAddress, () => refusal);
      return refusal;
    };
    const protocols = new ClientProtocols({
      services: server.services,
      isServing: () => true,
      messageBytesMax: sizeLimits(server.settings.requestBytesMax).messageBytesMax,
      ...(traffic && countCalls(() => traffic)),
      authorize: ({ authorization }, socket) => {
        const refusal = refusalOf(authorization, socket);
        if (refusal !== undefined) throw new RpcError(status.unauthenticated, refusal);
      },
    });
    const options = {
      headersTimeout: handshakeMs,
      handshakeTimeout: handshakeMs,
      requestCert: tls?.ca !== undefined,
    };
    const web = tls === undefined ? http.createServer(options) : https.createServer({ ...options, ...tls });
    web.on('request', (request, response) => {
      // Only browsers send this header. Any page that the developer visits could otherwise change the data.
      if (request.headers.origin !== undefined)
        return void response.writeHead(403).end('web pages are refused\n');
      if (server.handleHttp(request, response)) return;
      if (!request.url?.startsWith('/v3')) return others(request, response);
      const refusal = refusalOf(request.headers.authorization, request.socket);
      if (refusal !== undefined) response.writeHead(401).end(`${refusal}\n`);
      else if (!protocols.handleHttp(request, response)) notFound(request, response);
    });
    web.on('tlsClientError', (error, socket) => traffic?.tlsFailure(error, socket));
    protocols.attach(web);
    // Node.js enforces its time limits only after this event.
    web.emit('listening');
    this.#serving = { web, protocols };
  }

  /** Stops listening, tells clients to use another node, and waits for the requests in flight. */
  async drain(): Promise<void> {
    this.#serving?.protocols.drain();
    this.#serving?.web.closeIdleConnections();
    const closed = new Promise((resolve) => this.#listener.close(resolve));
    await Promise.race([closed, sleep(drainMs, undefined, { ref: false })]);
  }

  /** Drops all connections, but keeps the port. */
  stopServing(): void {
    this.#serving?.protocols.close();
    this.#serving?.web.close();
    this.#serving = undefined;
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.stopServing();
    if (this.#listener.listening) await once(this.#listener.close(), 'close');
  }

  #accept(socket: Socket): void {
    if (this.#serving === undefined) return void socket.on('error', () => undefined).resetAndDestroy();
    this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    const { web } = this.#serving;
    if (this.#access.tls === undefined) return void web.emit('connection', socket);
    // A handshake takes about a millisecond, and thousands of clients can start one at once.
    const destroy = (): void => void socket.destroy();
    const serve = () => socket.destroyed || web.emit('connection', socket.setTimeout(0, destroy));
    socket.on('error', destroy).setTimeout(handshakeMs, destroy);
    socket.once('data', (bytes: Buffer) => {
      socket.pause().unshift(bytes);
      systemScheduler.later(serve);
    });
  }

  #refusalOf(authorization: string | undefined): string | undefined {
    try {
      return void this.#access.checkToken?.(authorization);
    } catch (error) {
      return rpcErrorOf(error).message;
    }
  }
}

function notFound(_request: http.IncomingMessage, response: http.ServerResponse): void {
  response.writeHead(404).end('404 page not found\n');
}
