/** The HTTP/2 connections of a server: their settings, the limit of their streams, and the routing of each stream. */
import type { Server } from 'node:http';
import * as http2 from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { GrpcCall, refuse } from './grpc-call.js';
import { RpcError, rpcErrorOf, status } from './rpc.js';
import type { CallHost, Route } from './server-call.js';

/** Settings of HTTP/2 connections. */
export interface Http2Options {
  /** Maximum number of concurrent calls of a connection, and of all JSON requests. Further calls wait. Default: no limit. */
  readonly streamsMax?: number | undefined;
  /** Memory for open HTTP/2 streams, in bytes. Default 512 MiB, which is enough for about 120,000 calls. */
  readonly streamsBytesMax?: number | undefined;
  /** Called before each gRPC call. Refuses it by throwing an {@link RpcError}. */
  readonly authorize?: ((headers: http2.IncomingHttpHeaders) => void) | undefined;
  /** Called for each HTTP/2 connection. */
  readonly onSession?: ((session: http2.ServerHttp2Session) => void) | undefined;
  /** Called when an idle HTTP/2 connection opens a stream. The result is called when the connection is idle again. */
  readonly onActivity?: ((socket: Socket) => () => void) | undefined;
}

interface Connection {
  readonly server: Server;
  readonly socket: Socket;
  readonly session: http2.ServerHttp2Session;
  readonly commonName: string | undefined;
  /** Estimated memory of the open streams. */
  bytes: number;
  onIdle: (() => void) | undefined;
  /** Time at which the client's allowance of stream resets is complete again. */
  resetsRestoredAt: number;
}

/** Estimated memory of a stream besides its headers. Only gRPC streams have separate budgets for their buffers. */
const streamBytes = { grpc: 4096, other: 512 * 1024 };
const windowBytes = 1024 * 1024;
const keepAliveMs = 30_000;
/** Slightly below the limit of nghttp2, which is 1,000 resets at once and 33 per second. */
const resets = { burst: 900, intervalMs: 32 };

/** Serves gRPC, and passes other HTTP/2 requests to the HTTP server that accepted the connection. */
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
  accept(server: Server, socket: Socket): void {
    // HTTP servers allow half-open connections, on which a session would not notice that the client has left.
    socket.allowHalfOpen = false;
    socket.setKeepAlive(true, keepAliveMs);
    const session = http2.performServerHandshake(socket, {
      // In megabytes. One large response would exceed a real limit and fail the other calls; the budgets apply instead.
      maxSessionMemory: 2 ** 20,
      settings: {
        maxConcurrentStreams: Math.min(this.#options.streamsMax ?? Infinity, 2 ** 31 - 1),
        maxHeaderListSize: 16 * 1024,
        initialWindowSize: windowBytes,
      },
    });
    const commonName = commonNameOf(socket);
    const connection: Connection = {
      server,
      socket,
      session,
      commonName,
      bytes: 0,
      onIdle: undefined,
      resetsRestoredAt: 0,
    };
    this.#connections.add(connection);
    socket.on('close', () => this.#connections.delete(connection));
    session.on('error', () => socket.destroy());
    session.on('stream', (stream, headers, _flags, raw: string[] = []) =>
      this.#open(connection, stream, headers, raw),
    );
    if (session.destroyed) return;
    session.setLocalWindowSize(4 * windowBytes);
    this.#options.onSession?.(session);
    if (this.#host.isDraining) session.close();
  }

  /** Sends GOAWAY. Each connection closes when its calls are complete. */
  drain(): void {
    for (const { session } of this.#connections) session.close();
  }

  /** Closes all connections. */
  close(): void {
    for (const connection of this.#connections) this.#destroy(connection);
  }

  #open(
    connection: Connection,
    stream: http2.ServerHttp2Stream,
    headers: http2.IncomingHttpHeaders,
    raw: string[],
  ): void {
    stream.on('error', ignore);
    if (stream.closed || stream.destroyed) return;
    const isGrpc = headers[':method'] === 'POST' && headers['content-type']?.startsWith('application/grpc');
    let bytes = isGrpc ? streamBytes.grpc : streamBytes.other;
    for (const text of raw) bytes += text.length;
    if (bytes > this.#bytesLeft && !this.#makeRoom(connection, bytes))
      return stream.close(http2.constants.NGHTTP2_REFUSED_STREAM);
    this.#account(connection, bytes);
    const call = isGrpc ? this.#createCall(connection, stream, headers) : undefined;
    stream.on('close', () => {
      call?.closed();
      this.#account(connection, -bytes);
      if (stream.aborted || stream.rstCode !== 0) countReset(connection);
    });
    if (isGrpc) call?.start(stream);
    else emitRequest(connection.server, stream, headers, raw);
  }

  /** Closes the connection that uses the most memory if it uses far more than the one that asks. */
  #makeRoom(asking: Connection, bytes: number): boolean {
    let largest = asking;
    for (const connection of this.#connections) if (connection.bytes > largest.bytes) largest = connection;
    if (largest.bytes < 2 * (asking.bytes + bytes)) return false;
    this.#destroy(largest);
    return true;
  }

  #account(connection: Connection, bytes: number): void {
    if (connection.bytes === 0) connection.onIdle = this.#options.onActivity?.(connection.socket);
    connection.bytes += bytes;
    this.#bytesLeft -= bytes;
    if (connection.bytes === 0) connection.onIdle?.();
  }

  #createCall(
    { commonName }: Connection,
    stream: http2.ServerHttp2Stream,
    headers: http2.IncomingHttpHeaders,
  ): GrpcCall | undefined {
    try {
      this.#options.authorize?.(headers);
      const path = headers[':path'] ?? '';
      const route = this.#routes.get(path);
      if (route === undefined) throw this.#unimplemented(path);
      return new GrpcCall(this.#host, route, stream, headers, commonName);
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

  /** Closes the socket first, so that clients see a lost connection and retry, rather than canceled calls. */
  #destroy({ socket, session }: Connection): void {
    socket.destroy();
    session.destroy();
  }
}

function commonNameOf(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return [socket.getPeerCertificate().subject?.CN].flat().at(-1);
}

/**
 * nghttp2 fails a connection that resets many streams (CVE-2023-44487), but etcd's clients end every watch this way. A
 * graceful GOAWAY before that lets open calls continue, and moves new ones to a new connection.
 */
function countReset(connection: Connection): void {
  const now = performance.now();
  connection.resetsRestoredAt = Math.max(connection.resetsRestoredAt, now) + resets.intervalMs;
  if (connection.resetsRestoredAt - now > resets.burst * resets.intervalMs) connection.session.close();
}

/** Emits a request with the headers that handlers for HTTP/1.1 expect. */
function emitRequest(
  server: Server,
  stream: http2.ServerHttp2Stream,
  headers: http2.IncomingHttpHeaders,
  raw: string[],
): void {
  headers.host ??= headers[':authority'];
  if (!stream.endAfterHeaders && headers['content-length'] === undefined)
    headers['transfer-encoding'] = 'chunked';
  server.emit(
    'request',
    new http2.Http2ServerRequest(stream, headers, {}, raw),
    new http2.Http2ServerResponse(stream),
  );
}

/** An error of a stream is followed by `close`, which cancels its call. */
function ignore(): void {}
