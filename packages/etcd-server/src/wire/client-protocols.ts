/** The protocols of etcd's client port: gRPC with health and reflection, and the JSON gateway. */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import * as http from 'node:http';
import type { Socket } from 'node:net';
import * as tls from 'node:tls';
import { SynodError } from '@synod/core';
import { ownCopy } from '@synod/core/toolkit';
import { type EtcdServices, methods, type StandardServices } from '@synod/etcd-client/internal/wire';
import { memoryShare, paceInput, systemScheduler } from '@synod/node/internal';
import { visitInSlices } from '../slices.js';
import { BufferBudget } from './buffer-budget.js';
import { type Http2Options, Http2Server } from './http2-server.js';
import { JsonGateway } from './json-gateway.js';
import { type Callers, type CallHost, type CallListeners, type Route, serverStopped } from './server-call.js';
import { healthService, reflectionService } from './standard-services.js';

/** Options of {@link ClientProtocols}. */
export interface ClientProtocolsOptions extends Http2Options, CallListeners, Pick<CallHost, 'isUntrusted'> {
  /** Authenticates the clients of each protocol. Default: all clients count as authenticated. */
  readonly callers?: { readonly grpc: Callers; readonly json: Callers } | undefined;
  /** The handlers. */
  readonly services: EtcdServices;
  /** Returns the status for gRPC health checks. */
  readonly isServing: () => boolean;
  /**
   * Until this promise resolves, new gRPC connections get no handshake. Clients meanwhile wait or use their other
   * endpoints, as they do while etcd starts. Default: no wait.
   */
  readonly started?: Promise<void> | undefined;
  /** Maximum size of a request message in the protobuf encoding. Default 2 MiB. */
  readonly messageBytesMax?: number | undefined;
  /** Memory for requests that are being received or handled, in bytes. Default 128 MiB, or 1/16 of the memory limit if that is less. */
  readonly requestsBytesMax?: number | undefined;
  /**
   * Memory for responses that clients have not read, in bytes. A single call counts as at most half of this limit,
   * however large its response is. Default 512 MiB, or a quarter of the memory limit if that is less.
   */
  readonly responsesBytesMax?: number | undefined;
}

const mebibyte = 1024 * 1024;

/** Serves etcd's API on HTTP or HTTPS servers that also have other routes. */
export class ClientProtocols {
  /** Total sizes of the requests and responses so far, without headers. */
  readonly traffic = { receivedBytes: 0, sentBytes: 0 };
  readonly #host: CallHost;
  readonly #http2: Http2Server;
  readonly #gateway: JsonGateway;
  /** Connections whose protocol is not known yet, or that wait for `options.started`. */
  readonly #undecided = new Set<Socket>();
  readonly #started: Promise<void> | undefined;

  constructor(options: ClientProtocolsOptions) {
    this.#host = {
      messageBytesMax: options.messageBytesMax ?? 2 * mebibyte,
      requests: new BufferBudget(options.requestsBytesMax ?? memoryShare(1 / 16, 128 * mebibyte)),
      responses: new BufferBudget(options.responsesBytesMax ?? memoryShare(1 / 4, 512 * mebibyte)),
      anonymous: {
        // Enough for a login request with the longest allowed ASCII user name.
        messageBytesMax: 8 * 1024,
        requests: new BufferBudget(memoryShare(1 / 16, 64 * mebibyte)),
        responses: new BufferBudget(memoryShare(1 / 64, 16 * mebibyte)),
      },
      streams: new Set(),
      isUntrusted: options.isUntrusted,
      onCall: options.onCall,
      onStreamed: options.onStreamed,
      traffic: this.traffic,
      isDraining: false,
    };
    const routes = routesOf(options.services, {
      Health: healthService(() => options.isServing()),
      ServerReflection: reflectionService,
    });
    this.#started = options.started;
    this.#http2 = new Http2Server(this.#host, routes, options, options.callers?.grpc);
    this.#gateway = new JsonGateway(
      this.#host,
      routes,
      options.streamsMax ?? Infinity,
      options.callers?.json,
      options.onRefusal,
    );
  }

  /**
   * Makes a server accept gRPC over HTTP/2 as well. Other requests must use HTTP/1.1.
   *
   * @param server - An HTTP or HTTPS server that has no connections yet.
   */
  attach(server: Server): void {
    divertHttp2(server, this.#undecided, (socket) => void this.accept(socket));
    this.keepStreamsOpen(server);
  }

  /**
   * Exempts the streams of the JSON gateway from a server's `requestTimeout`. {@link ClientProtocols.attach} already
   * calls this method.
   */
  keepStreamsOpen(server: Server): void {
    // When a request exceeds `requestTimeout`, Node.js emits `clientError`, and closes the connection if `emit` returns
    // false. The server's existing listeners would close it too. So wrap `emit` to swallow this event for streams.
    const emit = server.emit.bind(server);
    server.emit = (event: string, ...args: unknown[]): boolean => {
      const [error, socket] = args as [NodeJS.ErrnoException, Socket];
      const isTimeout = event === 'clientError' && error.code === 'ERR_HTTP_REQUEST_TIMEOUT';
      return (isTimeout && this.#gateway.isStreaming(socket)) || emit(event, ...args);
    };
  }

  /**
   * Serves the JSON gateway, also over WebSocket. A server that listens to `checkContinue` must send `100 Continue` itself.
   *
   * @returns `false` if the path is not below `/v3/` or `/v3beta/`. The caller must then handle the request.
   */
  handleHttp(request: IncomingMessage, response: ServerResponse): boolean {
    return this.#gateway.handle(request, response);
  }

  /**
   * Tells clients to use another node: ends streaming calls with `unavailable`, and sends GOAWAY. Unary calls complete.
   */
  drain(): void {
    this.#host.isDraining = true;
    this.#http2.drain();
    visitInSlices(systemScheduler, this.#host.streams, (call) => call.end(serverStopped));
  }

  /** Returns a message if a limit on concurrent calls has been reached. Further calls then wait without an error. */
  describeFull(): string | undefined {
    const [full] = this.#http2.full;
    if (full !== undefined)
      return `a connection of ${full.address} uses all its ${full.streams} concurrent streams, so further calls wait`;
    return this.#gateway.isFull ? 'JSON calls wait at the limit on concurrent streams' : undefined;
  }

  /** Closes all connections except HTTP/1.1 connections, which belong to the attached servers. */
  close(): void {
    this.#http2.close();
    for (const socket of this.#undecided) socket.destroy();
    this.drain();
  }

  /** Serves gRPC on a connection, once `options.started` has resolved. */
  async accept(socket: Socket): Promise<void> {
    if (this.#started !== undefined) {
      const destroy = (): void => void socket.destroy();
      this.#undecided.add(socket.pause().on('error', destroy));
      await this.#started;
      this.#undecided.delete(socket.off('error', destroy));
    }
    if (!socket.destroyed) this.#http2.accept(socket);
  }
}

function routesOf(etcd: EtcdServices, standard: StandardServices): Route[] {
  return methods.flatMap((method) => {
    const service: object = Reflect.get(standard, method.group) ?? Reflect.get(etcd, method.group);
    const route: Route = { handler: Reflect.get(service, method.method).bind(service), ...method };
    if (service !== standard.ServerReflection) return route;
    return [route, { ...route, service: 'grpc.reflection.v1alpha.ServerReflection' }];
  });
}

// HTTP/1.1 and HTTP/2 on one port. HTTP/2 is recognized by ALPN or by its connection preface (RFC 9113 §3.2, §3.4).

/** The start of the preface. No HTTP/1.1 request has this method. */
const preface = 'PRI ';

/**
 * The ALPN protocol list in its wire format, in order of preference. Clients that offer both protocols, such as
 * browsers and curl, get HTTP/1.1; gRPC clients offer only h2.
 */
const ALPNProtocols = Buffer.from('\x08http/1.1\x02h2');

/**
 * Intercepts the HTTP/2 connections of an HTTP or HTTPS server before the server handles them.
 *
 * @param server - The server. Its `headersTimeout` also limits the time until the first bytes arrive.
 * @param undecided - A set in which this function tracks the connections whose protocol is not known yet.
 * @param onHttp2 - Receives each HTTP/2 connection.
 */
function divertHttp2(server: http.Server, undecided: Set<Socket>, onHttp2: (socket: Socket) => void): void {
  const event = server instanceof tls.Server ? 'secureConnection' : 'connection';
  if (event === 'secureConnection') Object.assign(server, { ALPNProtocols });
  // Node.js uses the same function to serve HTTP/1.1 connections on all HTTP(S) servers. Get that function from a new
  // server, where it is the only `connection` listener.
  const [serveHttp1] = http.createServer().listeners('connection') as ((socket: Socket) => void)[];
  if (serveHttp1 === undefined)
    throw new SynodError({
      code: 'UNSUPPORTED',
      message: 'the etcd API needs Node.js: the HTTP server of this runtime does not expose its connections',
    });
  // Remove the listeners that serve and throttle (`paceInput`) every connection. They are called below for HTTP/1.1
  // only, because an HTTP/2 session throttles itself.
  server.off(event, serveHttp1).off(event, paceInput);
  server.on(event, (socket: Socket) => {
    if (socket.destroyed) return;
    if (socket instanceof tls.TLSSocket && socket.alpnProtocol === 'h2') return onHttp2(socket);
    undecided.add(socket);
    detectProtocol(socket, server.headersTimeout, (protocol) => {
      undecided.delete(socket);
      if (protocol === 'http2') onHttp2(socket);
      if (protocol !== 'http1') return;
      serveHttp1.call(server, socket);
      paceInput(socket);
      socket.resume();
    });
  });
}

/** Reads the first bytes and puts them back. Calls `done` without a protocol if the connection closes first. */
function detectProtocol(
  socket: Socket,
  timeoutMs: number,
  done: (protocol?: 'http1' | 'http2') => void,
): void {
  let head = Buffer.alloc(0);
  const destroy = (): void => void socket.destroy();
  const timer = timeoutMs > 0 ? setTimeout(destroy, timeoutMs) : undefined;
  const onClose = (): void => {
    clearTimeout(timer);
    done();
  };
  const onData = (chunk: Buffer): void => {
    head = ownCopy(Buffer.concat([head, chunk]));
    const start = head.toString('latin1', 0, preface.length);
    if (start !== preface && preface.startsWith(start)) return;
    clearTimeout(timer);
    socket.pause().off('data', onData).off('end', destroy).off('error', destroy).off('close', onClose);
    socket.unshift(head);
    done(start === preface ? 'http2' : 'http1');
  };
  socket.on('data', onData).on('end', destroy).on('error', destroy).on('close', onClose).resume();
}
