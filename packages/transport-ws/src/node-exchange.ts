/** Public interface for calls. Peers are addressed by id, and each call uses the peer's current connection. */
import {
  type Clock,
  describeValue,
  encodeUtf8,
  InvalidArgumentError,
  type NodeId,
  parseBytes,
  parseFunction,
  parseInteger,
  parseNodeId,
  parseObject,
  timerDelayMsMax,
} from '@synod/core';
import type { Connection } from './connection.js';
import { definiteFailure, ExchangeError } from './exchange-error.js';
import { type Failure, methodNameBytesMax } from './exchange-items.js';
import { checkSignal } from './guarded-signal.js';
import type { CallHandler } from './incoming-calls.js';
import { type CallOptions, deadlineOf, notConnected } from './outgoing-calls.js';

/** Calls between nodes. */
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
}

/** The interface between a transport and its calls. */
export interface TransportExchangeOwner {
  /** Returns the established connection to a peer, if there is one. */
  connectionTo(peer: NodeId): Connection | undefined;
  /** Returns why the latest connection or connection attempt to a peer ended. */
  lastFailure(peer: NodeId): string | undefined;
  /** Returns why new calls are refused, or `undefined` if they are allowed. */
  refusal(): Failure | undefined;
}

/** Implements the calls of a transport. */
export class TransportExchange implements NodeExchange {
  /** The handlers by method name. Stored in a map and not in an object, because `__proto__` is a valid name. */
  readonly handlers = new Map<string, CallHandler>();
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
    checkMethodName(method);
    parseFunction(handler, 'handler');
    if (this.handlers.has(method))
      throw new InvalidArgumentError(`${JSON.stringify(method)} already has a handler: remove it first`);
    this.handlers.set(method, handler);
    return () => {
      if (this.handlers.get(method) === handler) this.handlers.delete(method);
    };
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

function checkMethodName(name: string): void {
  const bytes = typeof name === 'string' && name.length <= methodNameBytesMax ? encodeUtf8(name).length : 0;
  if (bytes >= 1 && bytes <= methodNameBytesMax) return;
  throw new InvalidArgumentError(
    `the method name has ${typeof name === 'string' ? `${name.length} characters` : `type ${typeof name}`}: it must be a string of 1 to ${methodNameBytesMax} bytes`,
  );
}
