/**
 * WebSocket transport for browser pages. It connects to nodes with the platform's WebSocket and supports messages,
 * calls and streams, but other nodes cannot connect to it. Needs neither Node.js nor a bundler.
 *
 * The node must list the page's id in its `clients` and the page's origin in `listen.origins`.
 *
 * @example A page that calls a node.
 * ```ts
 * import { createBrowserTransport } from '@synod/transport-ws/browser';
 *
 * const transport = createBrowserTransport({
 *   clusterId: 'orders',
 *   id: 'a-page',
 *   peers: [{ id: 'n1', address: 'ws://127.0.0.1:7001' }],
 * });
 * await transport.start(handler, crypto.randomUUID().replaceAll('-', ''));
 * const answer = await transport.call('n1', 'status', new Uint8Array());
 * ```
 *
 * @packageDocumentation
 */
import { InvalidArgumentError } from '@synod/core';
import { BrowserSocket } from './browser-socket.js';
import { parseOptions, type WebSocketTransportOptions } from './options.js';
import type { WebSocketTransport } from './transport-contract.js';
import { SocketTransport } from './websocket-transport.js';

export type { DropReason, RejectReason, TransportEvent } from './events.js';
export { ExchangeError, type ExchangeErrorCode } from './exchange-error.js';
export type { Failure } from './exchange-items.js';
export type { ExchangeLimits } from './exchange-limits.js';
export type { HandshakeRateLimits } from './handshake-rate.js';
export type { CallHandler, IncomingCall } from './incoming-calls.js';
export type { NodeExchange } from './node-exchange.js';
export type { NodeStream } from './node-stream.js';
export { defaultTransportLimits, type ReconnectOptions, type TransportLimits } from './options.js';
export type { CallOptions } from './outgoing-calls.js';
export type { RefusalReason } from './refusals.js';
export type { StreamHandler, StreamOptions } from './stream-table.js';
export type { CloseOptions, ListenAddress, WebSocketTransport } from './transport-contract.js';
export type { PeerStats, TransportStats } from './transport-stats.js';
export type { Pem, TransportTls } from './transport-tls.js';

/** Options of {@link createBrowserTransport}: the same as for a node, except for the options that concern listening. */
export interface BrowserTransportOptions
  extends Omit<WebSocketTransportOptions, 'listen' | 'clients' | 'token' | 'tls' | 'onRequest'> {}

/**
 * Creates the transport of a page. It opens no connection before `start`; its `address` stays `undefined`.
 *
 * @param options - Identity and peers of this page. The page's id must sort before the ids of its peers as a string:
 * the node with the smaller id opens the connection, and a page cannot accept connections.
 * @throws InvalidArgumentError that names the first invalid option.
 */
export function createBrowserTransport(options: BrowserTransportOptions): WebSocketTransport {
  const settings = parseOptions({ ...options, listen: { port: 0 } });
  for (const { id } of options.peers) {
    if (id <= options.id)
      throw new InvalidArgumentError(
        `this page has the id ${options.id}, which must be smaller than the id of its peer ${id}: the node with the smaller id opens the connection`,
      );
  }
  return new SocketTransport(settings, options.peers, {
    afterTurn: turnEnds(),
    // The browser verifies a node's certificate by its host name.
    scheme: undefined,
    dial: (address) => new BrowserSocket(address),
    createListener: undefined,
  });
}

/** The part of the platform's `MessageChannel` that is used here (WHATWG, HTML standard). */
declare const MessageChannel: new () => {
  readonly port1: { onmessage: (() => void) | null };
  readonly port2: { postMessage(message: number): void };
};

/**
 * Schedules callbacks for the next turn of the event loop. Uses a message channel, because browsers delay nested timers
 * by at least 4 ms.
 */
function turnEnds(): (callback: () => void) => void {
  const { port1, port2 } = new MessageChannel();
  const waiting: (() => void)[] = [];
  port1.onmessage = () => {
    for (const callback of waiting.splice(0)) callback();
  };
  return (callback) => {
    waiting.push(callback);
    port2.postMessage(0);
  };
}
