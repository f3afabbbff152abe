/**
 * Accepts WebSocket connections, either on its own minimal HTTP server (HTTPS if the transport has a certificate) or
 * under a path of the application's server. Other requests get status 426, unless the user's code answers them.
 * Requests from web pages are refused unless their origin is listed, so that another site can neither use a visitor's
 * cookies nor access a node on a visitor's machine.
 */

import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { type Socket, Server as TcpServer } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket, Server as TlsServer } from 'node:tls';
import type { NodeId } from '@synod/core';
import { type WebSocket, WebSocketServer } from 'ws';
import type { RejectReason } from '../events.js';
import { isBun } from '../is-bun.js';
import type { ListenAddress } from '../listen-options.js';
import type { TlsIdentity } from '../tls/transport-tls.js';
import { TransportListenError } from './listen-error.js';
import type { RemoteEnd, TlsFailure, TransportListener } from './listener-contract.js';
import { HandshakeRate, type PendingHandshakes, remoteOf } from './listener-limits.js';
import type { ListenerSettings } from './listener-settings.js';
import { mountAt, urlBelow } from './shared-server.js';

/** Receives the events of a listener. */
export interface UpgradeOwner {
  /** Someone has opened a WebSocket, and is not authenticated yet. */
  onSocket(socket: WebSocket, end: RemoteEnd, request: IncomingMessage): void;
  /** A connection was rejected before the handshake. */
  onRejected(reason: RejectReason, remote: string, tls?: TlsFailure): void;
  /** The listening socket failed. */
  onFailed(reason: string): void;
}

/** Listens on the configured addresses. */
export class Listener implements TransportListener {
  readonly #settings: ListenerSettings;
  readonly #pendingHandshakes: PendingHandshakes;
  readonly #owner: UpgradeOwner;
  readonly #rate: HandshakeRate;
  readonly #tls: TlsIdentity | undefined;
  readonly #server: Server;
  /** Servers of the additional addresses. They pass their connections to the main server. */
  readonly #additional: TcpServer[] = [];
  readonly #upgrader: WebSocketServer;
  /** Gives the path back to the application's server. */
  #unmount: (() => void) | undefined;

  /**
   * @param pendingHandshakes - Limits unauthenticated connections.
   * @param owner - Receives new sockets and failures.
   * @param tls - TLS settings, or `undefined` for plain TCP.
   */
  constructor(
    settings: ListenerSettings,
    pendingHandshakes: PendingHandshakes,
    owner: UpgradeOwner,
    tls: TlsIdentity | undefined,
  ) {
    this.#settings = settings;
    this.#pendingHandshakes = pendingHandshakes;
    this.#owner = owner;
    this.#tls = tls;
    this.#rate = new HandshakeRate(settings.limits, settings.clock.now());
    this.#upgrader = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      ...settings.socketOptions,
    });
    this.#server = settings.listen.server ?? this.#ownServer();
  }

  get address(): ListenAddress | undefined {
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') return undefined;
    const { address: host, port } = bound;
    const scheme = this.#server instanceof TlsServer ? 'wss' : 'ws';
    const urlHost = host.includes(':') ? `[${host}]` : host;
    return { host, port, url: `${scheme}://${urlHost}:${port}${this.#settings.listen.path}` };
  }

  /**
   * Starts listening.
   *
   * @throws {@link TransportListenError} when it cannot listen on the address.
   */
  async listen(): Promise<void> {
    const { listen } = this.#settings;
    if (listen.server !== undefined) {
      this.#mount(listen.path);
      return;
    }
    await this.#bind(this.#server, listen.host, listen.port);
    try {
      for (const { host, port } of listen.additional) {
        const server = new TcpServer({ noDelay: true }, (socket) => this.#server.emit('connection', socket));
        this.#additional.push(server);
        await this.#bind(server, host, port);
      }
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Serves `path` on the application's server. The transport's limits apply to connections that request `path`. */
  #mount(path: string): void {
    this.#unmount = mountAt(this.#server, path, {
      respond: (request, response) => {
        // `#pendingHandshakes` closes this connection after a timeout, so the client must not reuse it for requests to
        // the application.
        response.setHeader('Connection', 'close');
        if (this.#accept(request.socket)) this.#respond(request, response);
        else response.writeHead(429).end();
      },
      upgrade: (request, stream, head) => {
        if (this.#accept(request.socket)) this.#upgrade(request, stream, head);
        else stream.destroy();
      },
    });
  }

  #bind(server: TcpServer, host: string, port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const onError = (error: Error): void => reject(new TransportListenError(host, port, error));
      server.once('error', onError);
      // Without `exclusive`, the workers of `node:cluster` would share the port.
      server.listen({ port, host, exclusive: true }, () => {
        server.off('error', onError);
        server.on('error', (error) => this.#owner.onFailed(error.message));
        resolve();
      });
    });
  }

  /** Exempts an address from the shared rate limit, because a peer has connected from it. */
  trust(address: string): void {
    this.#rate.trust(address);
  }

  /** Stops listening and closes unauthenticated connections. */
  async close(): Promise<void> {
    this.#unmount?.();
    const servers = this.#settings.listen.server === undefined ? [this.#server, ...this.#additional] : [];
    // Do not wait for the servers' `close` events, which may never come. Node.js omits the event if the operating
    // system refused the first read of a connection, and Bun omits it once the server has closed a WebSocket.
    for (const server of servers) server.close();
    this.#pendingHandshakes.clear();
  }

  #ownServer(): Server {
    const { pacing, guard, headerBytesMax } = this.#settings;
    const options = { maxHeaderSize: headerBytesMax, noDelay: true };
    const server = this.#tls === undefined ? createServer(options) : this.#secureServer(this.#tls, options);
    server.on('request', (request, response) => {
      const respond = () => this.#respond(request, response);
      if (pacing !== undefined) guard.run('pacing', () => pacing.runInOrder(response, respond));
      // A response without a socket belongs to a pipelined request. The user has set no `pacing` hooks to throttle
      // requests, so close the connection: a flood of pipelined requests would block the process.
      else if (response.socket === null) request.socket.destroy();
      else respond();
    });
    server.on('connection', (socket) => {
      if (socket.remoteAddress === undefined) socket.destroy();
      else if (!this.#accept(socket)) socket.resetAndDestroy();
    });
    server.on(this.#tls === undefined ? 'connection' : 'secureConnection', (socket: Socket) =>
      guard.run('pacing', () => pacing?.paceInput(socket)),
    );
    server.on('upgrade', (request, stream, head) => {
      // Stop throttling this socket, so that a peer's messages do not wait behind the HTTP requests of clients.
      guard.run('pacing', () => pacing?.endPacing(request.socket));
      this.#upgrade(request, stream, head);
    });
    server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
      // Only errors of the HTTP parser (`HPE_*`) count as rejections. A broken connection does not.
      if (error.code?.startsWith('HPE_')) this.#reject('MALFORMED_HTTP', socket);
      socket.destroy();
    });
    return server;
  }

  #secureServer(tls: TlsIdentity, httpOptions: ServerOptions): SecureServer {
    const server = createSecureServer({
      ...httpOptions,
      ...tls.contextOptions,
      requestCert: tls.mutual,
      rejectUnauthorized: tls.mutual,
      handshakeTimeout: this.#settings.limits.handshakeTimeoutMs,
    });
    server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      // A reset normally means that the other end closed the connection, or that this end already rejected it. Neither
      // case counts as a TLS failure. But a refused certificate is also reported here as a reset, so
      // `authorizationError` is checked.
      const isCertificateRefused = Boolean(socket.authorizationError);
      const tlsError = String(socket.authorizationError || error.code);
      // Node.js has closed the TLS socket by now. Only the TCP socket below it remembers the caller's address.
      const remote = remoteOf(Reflect.get(socket, '_parent') ?? socket);
      if (tlsError !== 'ECONNRESET')
        this.#owner.onRejected('TLS_FAILED', remote, { tlsError, isCertificateRefused });
      socket.destroy();
    });
    tls.onRenewed = (options) => server.setSecureContext(options);
    return server;
  }

  /** Applies the limits to a new connection, before any resources are spent on it. Returns whether it is accepted. */
  #accept(socket: Socket): boolean {
    const refusal = this.#rate.tryAccept(socket.remoteAddress ?? 'unknown', this.#settings.clock.now());
    if (refusal === undefined) this.#pendingHandshakes.add(socket);
    else this.#reject(refusal, socket);
    return refusal === undefined;
  }

  #respond(request: IncomingMessage, response: ServerResponse): void {
    const { onRequest, guard, listen } = this.#settings;
    if (this.#isForeign(request)) {
      this.#reject('ORIGIN', request.socket);
      response.writeHead(403, { Connection: 'close' }).end();
      return;
    }
    if (onRequest !== undefined) {
      const named = this.#namedBy(request.socket);
      request.url = urlBelow(listen.path, request.url) ?? request.url;
      void guard.run('onRequest', async () => {
        try {
          await onRequest(request, response, named);
        } catch (error) {
          if (!response.headersSent) response.writeHead(500, { Connection: 'close' }).end();
          else if (!response.writableEnded) response.destroy();
          throw error;
        }
      });
      return;
    }
    this.#reject('NOT_WEBSOCKET', request.socket);
    response.writeHead(426, { Connection: 'close', Upgrade: 'websocket', 'Content-Type': 'text/plain' });
    response.end('This address accepts only WebSocket connections of Synod.\n');
  }

  #upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    const tcp = request.socket;
    // If the request has an unfinished body, Node.js passes a wrapper, and its HTTP parser keeps the socket. Reading
    // that socket, or any error on it, could end the process. No peer sends a body.
    if (stream !== tcp) {
      this.#reject('MALFORMED_HTTP', tcp);
      stream.destroy();
      return;
    }
    if (this.#isForeign(request)) {
      this.#reject('ORIGIN', tcp);
      tcp.on('error', () => tcp.destroy());
      tcp.end('HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
      return;
    }
    const end = { tcp: isBun ? undefined : tcp, remote: remoteOf(tcp), certificateNames: this.#namedBy(tcp) };
    this.#upgrader.handleUpgrade(request, tcp, head, (socket) => this.#owner.onSocket(socket, end, request));
  }

  /** Only browsers send the header `Origin`. In version 8 of WebSocket, which `ws` accepts, it had another name. */
  #isForeign({ headers }: IncomingMessage): boolean {
    const origin = headers.origin ?? headers['sec-websocket-origin'];
    return origin !== undefined && !this.#settings.origins.some((allowed) => allowed === origin);
  }

  #namedBy(tcp: Socket): ((id: NodeId) => boolean) | undefined {
    return this.#tls?.mutual === true && tcp instanceof TLSSocket ? this.#tls.namedBy(tcp) : undefined;
  }

  #reject(reason: RejectReason, socket: Socket): void {
    this.#owner.onRejected(reason, remoteOf(socket));
  }
}
