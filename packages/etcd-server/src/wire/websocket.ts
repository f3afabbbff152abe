/** WebSocket connections of the JSON gateway (RFC 6455), as streams of text. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, WebSocketServer } from 'ws';
import type { CallHost } from './server-call.js';

/** Pings get no answer while the client has left this many bytes unread. */
const unreadBytesMax = 64 * 1024;
/** Size of a client's ping without its payload. */
const controlHeaderBytes = 6;

/** Returns whether a request asks for a WebSocket. */
export function isWebSocket({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Returns whether a web page of another origin has sent a request. Browsers apply no same-origin policy to WebSockets,
 * so without this check every page could read and change the data.
 */
export function isCrossOrigin({ headers: { origin, host } }: IncomingMessage): boolean {
  return origin !== undefined && origin.replace(/^\w+:\/\//, '') !== host;
}

/**
 * Takes a connection over from the HTTP server. The event `upgrade` is not used, because it would bypass the server's
 * access checks, and would also divert the clients that offer an upgrade to HTTP/2.
 *
 * @param onOpen - Gets a stream on which a string ends a message, and bytes are an earlier fragment of it. Not called if the handshake is invalid.
 */
export function acceptWebSocket(
  request: IncomingMessage,
  { messageBytesMax, requests }: CallHost,
  onOpen: (stream: Duplex) => void,
): void {
  const { socket, headers } = request;
  // Browsers cannot set headers, so they send their token as the subprotocols "Bearer, TOKEN".
  const [, token] = /^Bearer, ?(.+)/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
  if (token !== undefined) {
    headers.authorization ??= token;
    headers['sec-websocket-protocol'] = 'Bearer';
  }
  socket.removeAllListeners('data').removeAllListeners('end');
  const server = new WebSocketServer({ noServer: true, autoPong: false, maxPayload: 2 * messageBytesMax });
  server.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
    // An incomplete message counts against the memory for requests. So do the pings between its fragments, because a
    // fragment keeps the whole buffer in which it arrived.
    const holder = { reset: () => void socket.destroy() };
    let [bytes, pingBytes] = [0, 0];
    socket.on('close', () => requests.release(holder));
    socket.prependListener('data', (chunk: Buffer) => {
      bytes += chunk.length;
    });
    socket.on('data', () => {
      if (!requests.hold(holder, bytes)) holder.reset();
    });
    webSocket.on('message', () => {
      [bytes, pingBytes] = [0, 0];
    });
    webSocket.on('ping', (data) => {
      pingBytes += controlHeaderBytes + data.length;
      if (pingBytes >= bytes) [bytes, pingBytes] = [0, 0];
      if (webSocket.bufferedAmount < unreadBytesMax) webSocket.pong(data);
    });
    const stream = createWebSocketStream(webSocket, { decodeStrings: false }).on('error', holder.reset);
    stream._write = (chunk: Buffer | string, _, onWritten) =>
      webSocket.send(chunk, { binary: false, fin: typeof chunk === 'string' }, onWritten);
    onOpen(stream);
  });
}
