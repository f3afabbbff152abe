/** The transport of one node in a memory network. */
import type { CallbackGuard } from '../callback-guard.js';
import { InvalidArgumentError } from '../errors.js';
import type { GroupId, Incarnation, NodeId } from '../ids.js';
import type { Lane, Transport, TransportHandler } from '../transport.js';
import { guardHandler } from '../transport-callbacks.js';
import { checkPayload } from '../transport-payload.js';

/** Functions that a network provides to its transports. */
export interface MemoryExchange {
  /** Reports callbacks that fail. */
  readonly guard: CallbackGuard;
  started(transport: MemoryTransport): void;
  closed(transport: MemoryTransport): void;
  send(to: NodeId, group: GroupId, payload: Uint8Array, lane: Lane): boolean;
  connected(): readonly NodeId[];
}

/** Handler and incarnation of a started transport. */
export interface StartedTransport {
  readonly handler: TransportHandler;
  readonly incarnation: Incarnation;
}

/** A {@link Transport} of a memory network. */
export class MemoryTransport implements Transport {
  readonly local: NodeId;
  readonly payloadBytesMax: number;
  readonly #exchange: MemoryExchange;
  #started: StartedTransport | undefined;
  #closed = false;

  constructor(local: NodeId, payloadBytesMax: number, exchange: MemoryExchange) {
    this.local = local;
    this.payloadBytesMax = payloadBytesMax;
    this.#exchange = exchange;
  }

  /** Handler and incarnation; `undefined` before the start and after the close. */
  get open(): StartedTransport | undefined {
    return this.#started;
  }

  start(handler: TransportHandler, incarnation: Incarnation): Promise<void> {
    // An exception in the executor rejects the promise.
    return new Promise((resolve) => {
      this.#start(handler, incarnation);
      resolve();
    });
  }

  #start(handler: TransportHandler, incarnation: Incarnation): void {
    if (this.#closed || this.#started !== undefined) {
      const state = this.#closed ? 'closed' : 'already started';
      throw new InvalidArgumentError(
        `the transport of ${this.local} is ${state}: a transport can be started only once`,
      );
    }
    this.#started = { handler: guardHandler(handler, this.#exchange.guard), incarnation };
    this.#exchange.started(this);
  }

  send(to: NodeId, group: GroupId, payload: Uint8Array, lane: Lane = 'protocol'): boolean {
    checkPayload(to, group, payload, lane, this.payloadBytesMax);
    return this.#started !== undefined && this.#exchange.send(to, group, payload, lane);
  }

  connected(): readonly NodeId[] {
    return this.#started === undefined ? [] : this.#exchange.connected();
  }

  close(): Promise<void> {
    this.#started = undefined;
    if (!this.#closed) {
      this.#closed = true;
      this.#exchange.closed(this);
    }
    return Promise.resolve();
  }
}
