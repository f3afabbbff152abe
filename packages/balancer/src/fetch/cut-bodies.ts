/**
 * Notices a chunked body that ends without its last chunk. If the response has `Connection: close`, older versions of
 * undici, such as that of Node 20, report such a body as complete. A body that is really complete ends while its socket
 * is still being read. All versions also take a reset for the end of a body that has neither chunks nor a length, although
 * only a normal close ends it (RFC 9112 §8). Only undici's diagnostics channels show the socket.
 */
import { headerOf } from './headers.js';

interface Socket {
  readonly readableEnded: boolean;
  readonly destroyed: boolean;
  readonly errored?: unknown;
}

/** One request on an HTTP/1.1 connection. */
export interface Transfer {
  socket: Socket | undefined;
  /** Whether it was the end of the connection that ended the response. */
  endedWithSocket: boolean;
}

/** The property of undici's request that has its transfer. A `WeakMap` would slow down garbage collection. */
const transferKey = Symbol('transfer');
/** The transfer whose request undici is about to write. */
let starting: Transfer | undefined;
/** Holds the channels, which could otherwise be garbage-collected with their subscriptions. */
const channels: unknown[] = [];

/** Follows the request that undici writes next. Call it when the request's handler is told that it starts. */
export function watchTransfer(): Transfer {
  if (channels.length === 0)
    channels.push(
      subscribe('undici:client:sendHeaders', written),
      subscribe('undici:request:trailers', ended),
    );
  starting = { socket: undefined, endedWithSocket: false };
  return starting;
}

/** Returns the error for a response that undici has reported as complete, if it is not. */
export function cutError(transfer: Transfer | undefined, headers: unknown): Error | undefined {
  if (!transfer?.endedWithSocket) return undefined;
  const isChunked = /chunked\s*$/i.test(headerOf(headers, 'transfer-encoding') ?? '');
  const wasReset = Object(transfer.socket?.errored).code === 'ECONNRESET';
  if (!isChunked && !(wasReset && headerOf(headers, 'content-length') === undefined)) return undefined;
  return Object.assign(new Error('other side closed'), { name: 'SocketError', code: 'UND_ERR_SOCKET' });
}

function subscribe(name: string, listener: (message: unknown) => void): unknown {
  const channel = globalThis.process?.getBuiltinModule?.('node:diagnostics_channel')?.channel(name);
  channel?.subscribe(listener);
  return channel;
}

function written(message: unknown): void {
  if (starting === undefined) return;
  const { request, socket } = Object(message);
  starting.socket = socket;
  Object(request)[transferKey] = starting;
  starting = undefined;
}

function ended(message: unknown): void {
  const transfer: Transfer | undefined = Object(message).request?.[transferKey];
  if (transfer?.socket) transfer.endedWithSocket = transfer.socket.readableEnded || transfer.socket.destroyed;
}
