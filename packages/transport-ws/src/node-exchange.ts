/**
 * Public interface for calls and streams. Peers are addressed by id, and each call or stream uses the peer's current
 * connection.
 */
import {
  type Clock,
  describeValue,
  InvalidArgumentError,
  type NodeId,
  parseBytes,
  parseInteger,
  parseNodeId,
  parseObject,
  timerDelayMsMax,
} from '@synod/core';
import type { Connection } from './connection.js';
import { definiteFailure, ExchangeError } from './exchange-error.js';
import { checkMethodName, ExchangeHandlers } from './exchange-handlers.js';
import type { Failure } from './exchange-items.js';
import { checkSignal } from './guarded-signal.js';
import type { CallHandler } from './incoming-calls.js';
import type { NodeStream } from './node-stream.js';
import { type CallOptions, deadlineOf, notConnected } from './outgoing-calls.js';
import type { StreamHandler, StreamOptions } from './stream-table.js';

/** Calls and streams between nodes. */
export interface NodeExchange {
  /**
   * Calls a method of a peer. The promise always settles: when the answer arrives, the deadline passes, the signal is
   * aborted, the connection is lost, or the transport is closed.
   *
   * @param peer - The peer to call.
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
   * @param handler - The handler.
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the name is invalid or already has a handler.
   */
  handle(method: string, handler: CallHandler): () => void;
  /**
   * Opens a bidirectional byte stream to a peer.
   *
   * @param peer - The peer.
   * @param name - Name of the peer's handler, 1 to 128 bytes of UTF-8.
   * @param options - Header, timeout and abort signal.
   * @returns The stream, once the peer accepted it.
   * @throws ExchangeError (as a rejection) when it was not accepted.
   * @throws InvalidArgumentError (as a rejection) when the name or an option is invalid.
   *
   * @example
   * ```ts
   * b.handleStream('backup', async (stream) => {
   *   for await (const chunk of stream) await file.write(chunk);
   * });
   * const stream = await a.openStream('b', 'backup');
   * for (const part of parts) await stream.write(part); // waits while b does not read
   * await stream.finish();
   * await stream.closed; // b has read all
   * ```
   */
  openStream(peer: NodeId, name: string, options?: StreamOptions): Promise<NodeStream>;
  /**
   * Registers the handler for the streams that peers open under the given name.
   *
   * @param name - Its name, 1 to 128 bytes of UTF-8.
   * @param handler - The handler.
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the name is invalid or already has a handler.
   */
  handleStream(name: string, handler: StreamHandler): () => void;
}

/** The interface between a transport and its calls and streams. */
export interface TransportExchangeOwner {
  /** Returns the established connection to a peer, if there is one. */
  connectionTo(peer: NodeId): Connection | undefined;
  /** Returns why the latest connection or connection attempt to a peer ended. */
  lastFailure(peer: NodeId): string | undefined;
  /** Returns why new calls and streams are refused, or `undefined` if they are allowed. */
  refusal(): Failure | undefined;
}

/** Implements the calls and streams of a transport. */
export class TransportExchange implements NodeExchange {
  /** The registered handlers. */
  readonly handlers = new ExchangeHandlers();
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #owner: TransportExchangeOwner;

  /**
   * @param clock - Clock for the deadlines.
   * @param timeoutMs - Default timeout, in milliseconds.
   * @param owner - The transport.
   */
  constructor(clock: Clock, timeoutMs: number, owner: TransportExchangeOwner) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#owner = owner;
  }

  async call(
    peer: NodeId,
    method: string,
    payload: Uint8Array,
    options: CallOptions = {},
  ): Promise<Uint8Array> {
    checkMethodName(method);
    parseBytes(payload, 'payload');
    const deadlineMs = this.#deadlineOf(options);
    return this.#exchangeWith(peer, method).outgoing.call(method, payload, deadlineMs, options.signal);
  }

  handle(method: string, handler: CallHandler): () => void {
    return this.handlers.add(this.handlers.calls, method, handler);
  }

  async openStream(peer: NodeId, name: string, options: StreamOptions = {}): Promise<NodeStream> {
    checkMethodName(name);
    const deadlineMs = this.#deadlineOf(options);
    if (options.header !== undefined) parseBytes(options.header, 'header');
    return this.#exchangeWith(peer, name).streams.open(name, options, deadlineMs);
  }

  handleStream(name: string, handler: StreamHandler): () => void {
    return this.handlers.add(this.handlers.streams, name, handler);
  }

  #deadlineOf(options: CallOptions): number {
    const { timeoutMs, deadline, signal } = parseObject(options, 'options');
    checkSignal(signal);
    if (timeoutMs !== undefined) parseInteger(timeoutMs, 'timeoutMs', 1, timerDelayMsMax);
    if (deadline !== undefined && (typeof deadline !== 'number' || Number.isNaN(deadline)))
      throw new InvalidArgumentError(
        `deadline is ${describeValue(deadline)}: it must be a time in milliseconds, as returned by the clock`,
      );
    return deadlineOf(options, this.#clock.now(), this.#timeoutMs);
  }

  #exchangeWith(peer: NodeId, method: string) {
    const refusal = this.#owner.refusal();
    if (refusal !== undefined) throw new ExchangeError(peer, method, refusal);
    const exchange = this.#owner.connectionTo(peer)?.exchange;
    if (exchange === undefined) {
      const failure = notConnected(parseNodeId(peer, 'the peer'), this.#owner.lastFailure(peer));
      throw new ExchangeError(peer, method, failure);
    }
    if (exchange.isPeerDraining) {
      const failure = definiteFailure(
        'DRAINING',
        `${peer} is shutting down and accepts no new calls: use another node`,
      );
      throw new ExchangeError(peer, method, failure);
    }
    return exchange;
  }
}
