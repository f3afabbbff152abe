/** WebSocket connections of the JSON gateway (RFC 6455), as streams of text. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, type WebSocket, WebSocketServer } from 'ws';
import type { CallHost } from './server-call.js';

/** Pings get no answer while the client has left this many bytes unread. */
const unreadBytesMax = 64 * 1024;
/** Memory of a received chunk besides its content. */
const chunkBytes = 256;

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

/** Browsers cannot set headers, so they send their token as the subprotocols "Bearer, TOKEN". Moves it to `authorization`. */
export function adoptToken({ headers }: IncomingMessage): void {
  const [, token] = /^Bearer, ?(.+)/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
  if (token === undefined) return;
  headers.authorization ??= token;
  headers['sec-websocket-protocol'] = 'Bearer';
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
  const { socket } = request;
  socket.removeAllListeners('data').removeAllListeners('end');
  const server = new WebSocketServer({
    noServer: true,
    autoPong: false,
    maxPayload: 2 * messageBytesMax,
    maxFragments: messageBytesMax / 256,
  });
  server.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
    // An incomplete message counts against the memory for requests. So do the pings between its fragments, because a
    // fragment keeps the whole buffer in which it arrived.
    const holder = { reset: () => void socket.destroy() };
    let bytes = 0;
    socket.on('close', () => requests.release(holder));
    socket.on('data', (chunk: Buffer) => {
      bytes = isWithinMessage(webSocket) ? bytes + chunk.length + chunkBytes : 0;
      if (!requests.hold(holder, bytes)) holder.reset();
    });
    webSocket.on('message', () => {
      bytes = 0;
    });
    webSocket.on('ping', (data) => {
      if (webSocket.bufferedAmount < unreadBytesMax) webSocket.pong(data);
    });
    const stream = createWebSocketStream(webSocket, { decodeStrings: false }).on('error', holder.reset);
    stream._write = (chunk: Buffer | string, _, onWritten) =>
      webSocket.send(chunk, { binary: false, fin: typeof chunk === 'string' }, onWritten);
    onOpen(stream);
  });
}

/** Returns whether a message has begun and not ended. `ws` has no event for fragments, so this reads its parser's state. */
function isWithinMessage(webSocket: WebSocket): boolean {
  const { _receiver } = webSocket as { readonly _receiver?: { readonly _totalPayloadLength?: number } };
  return _receiver?._totalPayloadLength !== 0;
}
