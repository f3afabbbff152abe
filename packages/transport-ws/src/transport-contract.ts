/**
 * Public interface of a WebSocket transport: the general transport contract, plus calls, back-pressure and
 * graceful shutdown.
 */
import type { Lane, NodeId, PeerAddress, Transport } from '@synod/core';
import type { CallHandler } from './calls/incoming-calls.js';
import type { CallOptions } from './calls/outgoing-calls.js';
import type { TransportTls } from './handshake/transport-tls.js';
import type { TransportStats } from './transport-stats.js';

/** Address on which a transport listens. */
export interface ListenAddress {
  /** Address of this machine, as the operating system reports it. */
  readonly host: string;
  /** TCP port. */
  readonly port: number;
  /**
   * Address for peers: `ws://host:port`, or `wss://host:port` with TLS, followed by `listen.path`. Not usable by others
   * when the host is `0.0.0.0` or `::`.
   */
  readonly url: string;
}

/** Options for closing a transport. */
export interface CloseOptions {
  /**
   * How long to wait for open calls to finish before closing the connections, in milliseconds. Peers are
   * notified, and neither side starts new calls meanwhile. 0 to 2^31 - 1. Default 0.
   */
  readonly drainMs?: number;
}

/** A {@link Transport} over WebSocket, with calls. Created by {@link createWebSocketTransport}. */
export interface WebSocketTransport extends Transport {
  /**
   * The address on which it listens; `undefined` before it is started, after it is closed, and while `listen.server`
   * does not listen on a TCP port.
   */
  readonly address: ListenAddress | undefined;
  /**
   * Calls a method of a peer. The promise always settles: when the answer arrives, the deadline passes, the signal is
   * aborted, the connection is lost, or the transport is closed.
   *
   * @param method - Name of the peer's handler, 1 to 128 bytes of UTF-8.
   * @param payload - Data for the handler. Must fit into a frame with some bytes of overhead. Copied.
   * @param options - Timeout and abort signal.
   * @returns The handler's answer.
   * @throws ExchangeError (as a rejection), whose `effect` tells whether the handler may have run.
   * @throws InvalidArgumentError (as a rejection) when the name or an option is invalid.
   *
   * @example
   * ```ts
   * b.handle('add', ({ payload }) => Uint8Array.of((payload[0] ?? 0) + (payload[1] ?? 0)));
   * await a.call('b', 'add', Uint8Array.of(2, 3), { timeoutMs: 500 }); // Uint8Array [5]
   * ```
   */
  call(peer: NodeId, method: string, payload: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /**
   * Registers the handler for calls of a method from any peer.
   *
   * @param method - Its name, 1 to 128 bytes of UTF-8.
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the name is invalid or already has a handler.
   */
  handle(method: string, handler: CallHandler): () => void;
  /**
   * Replaces the list of peers. Connections to removed peers are closed. If the address of a peer changed and this node
   * is the one that connects, it reconnects. All other connections stay.
   *
   * @param peers - All peers from now on. This node itself is ignored.
   * @throws InvalidArgumentError when a node is listed twice or an address is invalid. Nothing is changed then.
   */
  updatePeers(peers: readonly PeerAddress[]): void;
  /**
   * Waits until a lane has room. Use it after `send` returned `false`, or before sending much data.
   *
   * @param lane - The lane. Default `protocol`.
   * @returns `true` once the lane is at most half full; `false` when no connection is up, or the connection ended.
   *
   * @example
   * ```ts
   * while (!transport.send('n2', 0, payload)) if (!(await transport.ready('n2'))) break;
   * ```
   */
  ready(peer: NodeId, lane?: Lane): Promise<boolean>;
  /**
   * Replaces keys, certificates and authorities for new connections. Existing connections stay.
   *
   * @param tls - The new settings. `mutual` is ignored and keeps its value.
   * @throws InvalidArgumentError when the transport was created without `tls`, or the settings are invalid. Nothing is
   * changed then.
   */
  renewTls(tls: TransportTls): void;
  /** Returns counters and the current state of each peer. */
  stats(): TransportStats;
  /**
   * Stops listening, closes all connections, and resolves when no callback will be called any more. A second call
   * returns the same promise.
   *
   * @param options - Whether to wait for open calls.
   * @throws InvalidArgumentError (as a rejection) when `drainMs` is invalid. Nothing is closed then.
   */
  close(options?: CloseOptions): Promise<void>;
}
