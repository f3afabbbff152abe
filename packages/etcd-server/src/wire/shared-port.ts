/** HTTP/1.1 and HTTP/2 on one port. HTTP/2 is recognized by ALPN or by its connection preface (RFC 9113 §3.2, §3.4). */
import * as http from 'node:http';
import type { Socket } from 'node:net';
import * as tls from 'node:tls';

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
export function divertHttp2(
  server: http.Server,
  undecided: Set<Socket>,
  onHttp2: (socket: Socket) => void,
): void {
  const event = server instanceof tls.Server ? 'secureConnection' : 'connection';
  if (event === 'secureConnection') Object.assign(server, { ALPNProtocols });
  const serveHttp1 = Reflect.get(http, '_connectionListener') as (this: http.Server, socket: Socket) => void;
  server.off(event, serveHttp1).on(event, (socket: Socket) => {
    if (socket.destroyed) return;
    if (socket instanceof tls.TLSSocket && socket.alpnProtocol === 'h2') return onHttp2(socket);
    undecided.add(socket);
    detectProtocol(socket, server.headersTimeout, (protocol) => {
      undecided.delete(socket);
      if (protocol === 'http2') onHttp2(socket);
      if (protocol !== 'http1') return;
      serveHttp1.call(server, socket);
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
    head = Buffer.concat([head, chunk]);
    const start = head.toString('latin1', 0, preface.length);
    if (start !== preface && preface.startsWith(start)) return;
    clearTimeout(timer);
    socket.pause().off('data', onData).off('end', destroy).off('error', destroy).off('close', onClose);
    socket.unshift(head);
    done(start === preface ? 'http2' : 'http1');
  };
  socket.on('data', onData).on('end', destroy).on('error', destroy).on('close', onClose).resume();
}
