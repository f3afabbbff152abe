/**
 * Public interface of a WebSocket transport: the general transport contract, plus calls, back-pressure and
 * graceful shutdown.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Incarnation, Lane, NodeId, Peers, Transport } from '@synod/core';
import type { CallOptions } from '../calls/call-arguments.js';
import type { CallHandler } from '../calls/call-handler.js';
import type { ListenAddress } from '../sockets/listen-options.js';
import type { TransportTls } from '../sockets/tls/transport-tls.js';
import type { TransportCallbacks } from './transport-callbacks.js';
import type { TransportStats } from './transport-stats.js';

/** Options for closing a transport. */
export interface CloseOptions {
  /**
   * How long to wait until open calls have ended and the peers have received all messages and answers, in
   * milliseconds. Peers are notified, and neither side starts new calls meanwhile. Handlers whose callers have given up
   * are not awaited, nor are peers that are lost meanwhile. 0 to 2^31 - 1. Default 10000.
   */
  readonly drainMs?: number | undefined;
}

/** What `close` could not deliver. */
export interface CloseReport {
  /**
   * The peers that were connected when the close began, and did not confirm within `drainMs` that they had received
   * everything. They may have missed messages and answers.
   */
  readonly unconfirmed: readonly NodeId[];
  /** Number of messages that had not completely left this process when their connections were closed. */
  readonly payloadsLost: number;
}

/** Time limit and abort signal of {@link WebSocketTransport.waitForPeer}. */
export interface WaitOptions {
  /** Milliseconds until the wait fails, rounded up. 1 to 2^31 - 1. Default 30000. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the wait when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** A {@link Transport} over WebSocket, with calls. Created by {@link createWebSocketTransport}. */
export interface WebSocketTransport extends Transport {
  /**
   * The address on which it listens; `undefined` before it is started, after it is closed, and while `listen.server`
   * does not listen on a TCP port.
   */
  readonly address: ListenAddress | undefined;
  /** Whether other machines can connect without credentials, as `insecureAllowAnyPeer` allows. */
  readonly isUnprotected: boolean;
  /**
   * Starts listening and connecting. Resolves once it listens; {@link waitForPeer} waits for a connection.
   *
   * @param handler - Receives messages and connection events.
   * @param incarnation - Id of this node's storage. Peers receive it in their `admit` callback. Default: a random id.
   * @throws TransportListenError (as a rejection) when it cannot listen.
   * @throws InvalidArgumentError (as a rejection) when an argument is invalid, or it is started or closed already.
   */
  start(handler?: TransportCallbacks, incarnation?: Incarnation): Promise<void>;
  /**
   * Resolves once the connection to a peer is up; at once if it is up already.
   *
   * @throws SynodError (as a rejection) with the code `TIMED_OUT` on a timeout (the message says why the last attempt
   * failed), `NOT_CONNECTED` when the peer is removed, `ABORTED` when the signal is aborted, and `CLOSED` when the
   * transport is closed.
   * @throws InvalidArgumentError (as a rejection) when the node is not a peer, or an option is invalid.
   */
  waitForPeer(peer: NodeId, options?: WaitOptions): Promise<void>;
  /**
   * Sends a message to a peer. The messages of one send queue (lane) arrive in order and at most once, and can be lost
   * when the connection breaks.
   *
   * @param payload - At most `payloadBytesMax` bytes. Copied.
   * @param lane - Priority class. Default `protocol`.
   * @returns `false` when it was dropped, because there is no connection or the queue is full. See {@link ready}.
   * @throws SynodError with the code `TOO_LARGE` or `INVALID_ARGUMENT`.
   */
  send(to: NodeId, payload: Uint8Array, lane?: Lane): boolean;
  /**
   * Calls a method of a peer. The promise always settles: when the answer arrives, the deadline passes, the signal is
   * aborted, the connection is lost, or the transport is closed.
   *
   * @param method - Name of the peer's handler, 1 to 128 bytes of UTF-8.
   * @param payload - Data for the handler. Must fit into a frame with some bytes of overhead. Copied. Default: empty.
   * @returns The handler's answer.
   * @throws ExchangeError (as a rejection), whose `effect` tells whether the handler may have run.
   * @throws InvalidArgumentError (as a rejection) when the name or an option is invalid, or `peer` is this node.
   *
   * @example
   * ```ts
   * import type { WebSocketTransport } from '@synod/transport-ws';
   *
   * declare const a: WebSocketTransport, b: WebSocketTransport;
   *
   * b.handle('add', ({ payload }) => Uint8Array.of((payload[0] ?? 0) + (payload[1] ?? 0)));
   * await a.call('b', 'add', Uint8Array.of(2, 3), { timeoutMs: 500 }); // Uint8Array.of(5)
   * ```
   */
  call(
    peer: NodeId,
    method: string,
    payload?: Uint8Array,
    options?: CallOptions,
  ): Promise<Uint8Array<ArrayBuffer>>;
  /**
   * Registers the handler for calls of a method from any peer.
   *
   * @param method - Its name, 1 to 128 bytes of UTF-8.
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the name is invalid or already has a handler.
   */
  handle(method: string, handler: CallHandler): () => void;
  /**
   * Replaces the peers. Connections to removed peers are closed. If the address of a peer changed and this node
   * is the one that connects, it reconnects. All other connections stay.
   *
   * @param peers - All peers from now on, as in the option `peers`. This node's own entry does not change where it listens.
   * @throws InvalidArgumentError when an id or an address is invalid. Nothing is changed then.
   */
  updatePeers(peers: Peers): void;
  /**
   * Waits until a lane has room. Use it after `send` returned `false`, or before sending much data.
   *
   * @param lane - The lane. Default `protocol`.
   * @returns `true` once the lane is at most half full and has room for the largest payload; `false` when no connection
   * is up, or the connection ended.
   *
   * @example
   * ```ts
   * import type { WebSocketTransport } from '@synod/transport-ws';
   *
   * declare const transport: WebSocketTransport, payload: Uint8Array;
   *
   * while (!transport.send('n2', payload)) if (!(await transport.ready('n2'))) break;
   * ```
   */
  ready(peer: NodeId, lane?: Lane): Promise<boolean>;
  /**
   * Replaces keys, certificates and authorities for new connections. Existing connections stay.
   *
   * @param tls - The new settings. `mutual` is ignored and keeps its value. `acceptsCertificate`, the versions and
   * `ciphers` keep their values if you omit them.
   * @throws InvalidArgumentError when the transport was created without `tls`, or the settings are invalid. Nothing is
   * changed then.
   */
  renewTls(tls: TransportTls): void;
  /** Returns counters and the current state of each peer. */
  stats(): TransportStats;
  /**
   * Waits up to `drainMs` for open calls and for the delivery of queued messages and answers. Then stops listening and
   * closes all connections, which fails the calls that are still open. Resolves when no callback will be called any
   * more. Calling `close` again waits for the same shutdown, which a `drainMs` can shorten. A handler must not
   * await `close`, which waits for that handler's call. Meanwhile, only the handlers of open calls can make new calls.
   *
   * @returns What could not be delivered in time.
   * @throws InvalidArgumentError (as a rejection) when `drainMs` is invalid. Nothing is closed then.
   */
  close(options?: CloseOptions): Promise<CloseReport>;
  /** Calls `close`, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
