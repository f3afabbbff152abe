/** The HTTP/2 connections of a server: the memory of their streams, and the routing of each stream. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { RpcError, rpcErrorOf, status } from '@synod/etcd-client/wire';
import { systemScheduler } from '@synod/node/system';
import { visitInSlices } from '../slices.js';
import { GrpcCall, refuse } from './grpc-call.js';
import { errorCodes } from './http2-frames.js';
import { Http2Session } from './http2-session.js';
import type { Http2Stream } from './http2-stream.js';
import type { CallHost, Route } from './server-call.js';

/** Settings of HTTP/2 connections. */
export interface Http2Options {
  /**
   * Maximum number of concurrent calls per connection. All JSON requests together count as one connection. Further
   * calls wait. Default: no limit.
   */
  readonly streamsMax?: number | undefined;
  /** Memory for open HTTP/2 streams, in bytes. Default 512 MiB, which is enough for about 120,000 calls. */
  readonly streamsBytesMax?: number | undefined;
  /** Called before each gRPC call. To refuse the call, throw an {@link RpcError}. */
  readonly authorize?:
    | ((headers: { readonly authorization: string | undefined }, socket: Socket) => void)
    | undefined;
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
  /** Estimated memory of the open streams. */
  bytes: number;
  onIdle: (() => void) | undefined;
}

/** Estimated memory of a stream besides its headers and buffers. */
const streamBytes = 4096;
const lingerMs = 100;
const keepAliveMs = 30_000;

/** Serves gRPC. Any other HTTP/2 request is refused, and the client is told to use HTTP/1.1. */
export class Http2Server {
  readonly #host: CallHost;
  readonly #routes: ReadonlyMap<string, Route>;
  readonly #options: Http2Options;
  readonly #connections = new Set<Connection>();
  #bytesLeft: number;

  constructor(host: CallHost, routes: readonly Route[], options: Http2Options) {
    this.#host = host;
    this.#routes = new Map(routes.map((route) => [`/${route.service}/${route.method}`, route]));
    this.#options = options;
    this.#bytesLeft = options.streamsBytesMax ?? 512 * 1024 * 1024;
  }

  /** Serves a connection. */
  accept(socket: Socket): void {
    socket.setKeepAlive(true, keepAliveMs).setNoDelay();
    // RFC 9113 §9.2.1.
    if (socket instanceof TLSSocket) socket.disableRenegotiation();
    const streamsMax = Math.min(this.#options.streamsMax ?? Infinity, 2 ** 31 - 1);
    const session = new Http2Session(socket, streamsMax, (stream, headerBytes) =>
      this.#open(connection, stream, streamBytes + headerBytes),
    );
    const connection: Connection = {
      socket,
      session,
      address: socket.remoteAddress,
      commonName: commonNameOf(socket),
      bytes: 0,
      onIdle: undefined,
    };
    this.#connections.add(connection);
    socket.on('close', () => this.#connections.delete(connection));
    if (this.#host.isDraining) session.drain();
  }

  /** Sends GOAWAY. Each connection closes when its calls are complete. */
  drain(): void {
    visitInSlices(systemScheduler, this.#connections, ({ session }) => session.drain());
  }

  /** Closes all connections. */
  close(): void {
    for (const { session } of this.#connections) session.end(lingerMs);
  }

  #open(connection: Connection, stream: Http2Stream, bytes: number): void {
    const { headers } = stream;
    if (headers.get(':method') !== 'POST' || !headers.get('content-type')?.startsWith('application/grpc'))
      return stream.reset(errorCodes.http11Required);
    if (bytes > this.#bytesLeft && !this.#makeRoom(connection, bytes))
      return stream.reset(errorCodes.refusedStream);
    const call = this.#createCall(connection, stream);
    if (call === undefined) return;
    this.#account(connection, bytes);
    stream.on('close', () => {
      call.closed();
      this.#account(connection, -bytes);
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
    if (connection.bytes === 0) connection.onIdle = this.#options.onActivity?.(connection.socket);
    connection.bytes += bytes;
    this.#bytesLeft -= bytes;
    if (connection.bytes === 0) connection.onIdle?.();
  }

  #createCall(connection: Connection, stream: Http2Stream): GrpcCall | undefined {
    try {
      this.#options.authorize?.({ authorization: stream.headers.get('authorization') }, connection.socket);
      const path = stream.headers.get(':path') ?? '';
      const route = this.#routes.get(path);
      if (route === undefined) throw this.#unimplemented(path);
      return new GrpcCall(this.#host, route, stream, connection);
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
