/**
 * The HTTP/2 connections of a server. Routes each stream to its handler, and limits the memory of all streams. A
 * connection is "anonymous" until its client has authenticated (if that is required), and "known" afterwards. The two
 * kinds have separate memory budgets.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { RpcError, rpcErrorOf, status } from '@synod/etcd-client/internal/wire';
import { memoryShare, systemScheduler } from '@synod/node/internal';
import { visitInSlices } from '../slices.js';
import { GrpcCall, refuse } from './grpc-call.js';
import { errorCodes } from './http2-frames.js';
import { Http2Session } from './http2-session.js';
import type { Http2Stream } from './http2-stream.js';
import { type Callers, type CallHost, hostFor, type Route } from './server-call.js';

/** Settings of HTTP/2 connections. */
export interface Http2Options {
  /**
   * Maximum number of concurrent calls per connection. All JSON requests together count as one connection. Further
   * calls wait. Default: no limit.
   */
  readonly streamsMax?: number | undefined;
  /**
   * Memory for open HTTP/2 streams, in bytes. Default 512 MiB (about 120,000 calls), or an eighth of the memory limit
   * if that is less. A small heap limit also lowers the default.
   */
  readonly streamsBytesMax?: number | undefined;
  /** Called before each gRPC call. To refuse the call, throw an {@link RpcError}. */
  readonly authorize?:
    | ((headers: { readonly authorization: string | undefined }, socket: Socket) => void)
    | undefined;
  /** Reports a stream that is refused for an unknown method or for lack of memory. `code` is for diagnostics. */
  readonly onRefusal?: ((code: string, message: string, address?: string) => void) | undefined;
  /**
   * Whether `authorize` requires a token. If not, the server tries to authenticate each connection as soon as it is
   * accepted, without waiting for its first call.
   */
  readonly needsToken?: boolean | undefined;
  /**
   * Called when an idle HTTP/2 connection opens a stream. It returns a function to call when the connection is idle
   * again.
   */
  readonly onActivity?: ((socket: Socket) => () => void) | undefined;
}

interface Connection {
  readonly socket: Socket;
  readonly session: Http2Session;
  readonly address: string | undefined;
  readonly commonName: string | undefined;
  readonly isUntrusted: boolean | undefined;
  /** Estimated memory of the open streams, without those that began while the connection was anonymous. */
  bytes: number;
  streams: number;
  onIdle: (() => void) | undefined;
}

/** Estimated memory of a stream besides its headers and buffers. */
const streamBytes = 4096;
/** Like `streamBytes`, for an anonymous stream. Adds the 4 KiB that a call may always buffer in each direction. */
const anonymousStreamBytes = 3 * streamBytes;
const lingerMs = 100;
const keepAliveMs = 30_000;

/** Serves gRPC. Any other HTTP/2 request is refused, and the client is told to use HTTP/1.1. */
export class Http2Server {
  /** The connections that may open no further stream. */
  readonly full = new Set<Pick<Connection, 'address' | 'streams'>>();
  readonly #host: CallHost;
  readonly #routes: ReadonlyMap<string, Route>;
  readonly #options: Http2Options;
  readonly #callers: Callers | undefined;
  readonly #connections = new Set<Connection>();
  #bytesLeft: number;

  constructor(host: CallHost, routes: readonly Route[], options: Http2Options, callers?: Callers) {
    this.#callers = callers;
    this.#host = host;
    this.#routes = new Map(routes.map((route) => [`/${route.service}/${route.method}`, route]));
    this.#options = options;
    this.#bytesLeft = options.streamsBytesMax ?? memoryShare(1 / 8, 512 * 2 ** 20);
  }

  /** Serves a connection. */
  accept(socket: Socket): void {
    socket.setKeepAlive(true, keepAliveMs).setNoDelay();
    // RFC 9113 §9.2.1.
    if (socket instanceof TLSSocket) socket.disableRenegotiation();
    const streamsMax = Math.min(this.#options.streamsMax ?? Infinity, 2 ** 31 - 1);
    const session = new Http2Session(socket, streamsMax, (stream) => this.#open(connection, stream));
    const connection: Connection = {
      socket,
      session,
      address: socket.remoteAddress,
      commonName: commonNameOf(socket),
      isUntrusted: this.#host.isUntrusted?.(socket),
      bytes: 0,
      streams: 0,
      onIdle: undefined,
    };
    this.#connections.add(connection);
    socket.on('close', () => this.#connections.delete(connection));
    if (this.#host.isDraining) session.drain();
    this.#callers?.anonymous.hold(socket, 0);
    if (!this.#options.needsToken)
      void this.#callers?.identify(socket, { metadata: () => undefined, commonName: connection.commonName });
  }

  /** Sends GOAWAY. Each connection closes when its calls are complete. */
  drain(): void {
    visitInSlices(systemScheduler, this.#connections, ({ session }) => session.drain());
  }

  /** Closes all connections. */
  close(): void {
    for (const { session } of this.#connections) session.end(lingerMs);
  }

  #open(connection: Connection, stream: Http2Stream): Promise<void> | undefined {
    const route = this.#routeOf(connection, stream);
    if (route === undefined) return undefined;
    if (this.#callers?.anonymous.has(connection.socket))
      return this.#openAnonymous(connection, stream, route, this.#callers);
    this.#openKnown(connection, stream, route);
    return undefined;
  }

  async #openAnonymous(
    connection: Connection,
    stream: Http2Stream,
    route: Route,
    callers: Callers,
  ): Promise<void> {
    const { socket, commonName } = connection;
    const refusal = await callers.identify(socket, {
      metadata: (name) => stream.headers.get(name),
      commonName,
    });
    if (stream.isClosed || socket.destroyed) return;
    if (callers.anonymous.has(socket)) {
      const bytes = anonymousStreamBytes + 2 * stream.headers.bytes;
      callers.anonymous.hold(socket, bytes);
      const call = new GrpcCall(hostFor(this.#host, refusal), route, stream, connection);
      this.#start(connection, stream, call, () => callers.anonymous.hold(socket, -bytes));
    } else this.#openKnown(connection, stream, route);
    if (stream.isRequestComplete) stream.listeners.end();
  }

  #openKnown(connection: Connection, stream: Http2Stream, route: Route): void {
    const bytes = streamBytes + stream.headers.bytes;
    if (bytes > this.#bytesLeft && !this.#makeRoom(connection, bytes)) {
      this.#options.onRefusal?.('TOO_MANY_STREAMS', 'the memory for streams is used up', connection.address);
      return stream.reset(errorCodes.refusedStream);
    }
    this.#account(connection, bytes);
    const call = new GrpcCall(this.#host, route, stream, connection);
    this.#start(connection, stream, call, () => this.#account(connection, -bytes));
  }

  #start(connection: Connection, stream: Http2Stream, call: GrpcCall, release: () => void): void {
    if (connection.streams++ === 0) connection.onIdle = this.#options.onActivity?.(connection.socket);
    if (connection.streams === this.#options.streamsMax) this.full.add(connection);
    stream.on('close', () => {
      this.full.delete(connection);
      call.closed();
      release();
      if (--connection.streams === 0) connection.onIdle?.();
    });
    call.start(stream);
  }

  /**
   * Frees memory for the connection `asking` by closing the connection that uses the most. Does so only if that
   * connection uses at least twice as much as `asking` would with the additional bytes.
   */
  #makeRoom(asking: Connection, bytes: number): boolean {
    let largest = asking;
    for (const connection of this.#connections) if (connection.bytes > largest.bytes) largest = connection;
    if (largest.bytes < 2 * (asking.bytes + bytes)) return false;
    largest.socket.destroy();
    return true;
  }

  #account(connection: Connection, bytes: number): void {
    connection.bytes += bytes;
    this.#bytesLeft -= bytes;
  }

  /** Returns the route of a stream, or refuses the stream. */
  #routeOf(connection: Connection, stream: Http2Stream): Route | undefined {
    const { headers } = stream;
    if (headers.get(':method') !== 'POST' || !headers.get('content-type')?.startsWith('application/grpc'))
      return void stream.reset(errorCodes.http11Required);
    try {
      this.#options.authorize?.({ authorization: stream.headers.get('authorization') }, connection.socket);
      const path = stream.headers.get(':path') ?? '';
      const route = this.#routes.get(path);
      if (route !== undefined) return route;
      this.#options.onRefusal?.('UNSUPPORTED', `unknown method ${path}`, connection.address);
      throw this.#unimplemented(path);
    } catch (error) {
      refuse(stream, rpcErrorOf(error));
      return undefined;
    }
  }

  #unimplemented(path: string): RpcError {
    const [, service, method] = path.split('/');
    const isKnown = [...this.#routes.values()].some((route) => route.service === service);
    return new RpcError(
      status.unimplemented,
      isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`,
    );
  }
}

function commonNameOf(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return [socket.getPeerCertificate().subject?.CN].flat().at(-1);
}
