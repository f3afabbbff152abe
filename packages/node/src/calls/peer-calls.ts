/**
 * Named calls between nodes, over the transport that the consensus engine uses. A transport may lose, duplicate and
 * reorder payloads. So each call has a number, and a node ignores a call unless its number is the highest so far from
 * that start of the caller. A handler therefore runs at most once for a call, and in the order of the calls.
 */
import {
  type ByteReader,
  ByteWriter,
  type Effect,
  type Fingerprint,
  InvalidArgumentError,
  isSynodError,
  type NodeId,
  SynodError,
} from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import { payloadKinds } from '../loop/payloads.js';
import type { Platform } from '../platform.js';

/**
 * Answers a call. If it throws a SynodError, the caller gets its code, message and effect.
 *
 * @param request - A view that is valid only until the handler returns or first waits, so copy what you keep.
 */
export type PeerCallHandler = (request: Uint8Array, from: NodeId) => Uint8Array | Promise<Uint8Array>;

interface OpenCall {
  readonly to: NodeId;
  readonly timeoutMs: number;
  readonly endMs: number;
  readonly answered: (answer: Uint8Array) => void;
  readonly reject: (error: unknown) => void;
}

const types = { call: 0, answer: 1, failure: 2 } as const;
/** Time between two checks of the time limits, in milliseconds. */
const checkMs = 50;
/** Number of starts of other nodes whose highest call number is remembered. */
const startsMax = 1024;
/** Errors that are final for the node that answers, but not for the caller, which can ask another node. */
export const stoppedCodes: readonly string[] = ['CLOSED', 'REPLICA_FAILED', 'STATE_DIVERGED'];

/** The calls of one node. */
export class PeerCalls {
  readonly #platform: Platform;
  /** Identifies the founding members. Nodes that differ in them are not in one cluster. */
  readonly #cluster: number;
  /** Identifies this start of the node, so that a late answer to a call from before a restart is ignored. */
  readonly #start: number;
  readonly #handlers = new Map<string, PeerCallHandler>();
  readonly #open = new Map<number, OpenCall>();
  /** Highest call number by the start of the caller. */
  readonly #highest = new Map<number, number>();
  readonly #writer = new ByteWriter(1024);
  #last = 0;
  #cancelCheck: (() => void) | undefined;

  /** @internal */
  constructor(platform: Platform, cluster: Fingerprint) {
    this.#platform = platform;
    this.#cluster = Number.parseInt(cluster.slice(0, 8), 16);
    this.#start = platform.random.uint48();
  }

  /**
   * Registers the handler of a method.
   *
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the method already has a handler.
   */
  handle(method: string, handler: PeerCallHandler): () => void {
    if (this.#handlers.has(method))
      throw new InvalidArgumentError(`the method ${method} already has a handler: remove that one first`);
    this.#handlers.set(method, handler);
    return () => void this.#handlers.delete(method);
  }

  /**
   * Calls a method of a node, which can be this one. The call is not repeated.
   *
   * @param request - Data for the handler. Copied.
   * @param timeoutMs - Time limit of a call to another node.
   * @throws the handler's SynodError; `NOT_CONNECTED`, `NO_SUCH_METHOD` or `PEER_STOPPED`, which are retryable; or
   * `NO_ANSWER`, whose effect is unknown, when the time is over or the connection was lost.
   */
  call(to: NodeId, method: string, request: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.callFor((answer) => new Uint8Array(answer), to, method, request, timeoutMs);
  }

  /**
   * Like {@link PeerCalls.call}, but decodes the answer without copying it.
   *
   * @param decode - Must not keep a view of the bytes.
   */
  callFor<Value>(
    decode: (answer: Uint8Array) => Value,
    to: NodeId,
    method: string,
    request: Uint8Array,
    timeoutMs: number,
  ): Promise<Value> {
    const { transport, clock } = this.#platform;
    if (to === transport.local) return this.#execute(method, request, to).then(decode);
    return new Promise((resolve, reject) => {
      const number = ++this.#last;
      const writer = this.#begin(types.call, this.#start, number);
      writer.u32(this.#cluster);
      writer.string(method);
      writer.raw(request);
      // Forwarded commands must not delay acknowledgements. All calls share the lane, because they must keep their order.
      if (!transport.send(to, writer.view(), 'request'))
        throw retryable('NOT_CONNECTED', `${to} is not connected, or the queue to it is full`);
      const answered = (answer: Uint8Array) => resolve(decode(answer));
      this.#open.set(number, { to, timeoutMs, endMs: clock.now() + timeoutMs, answered, reject });
      this.#planCheck();
    });
  }

  /** @internal */
  peerDown(peer: NodeId, reason: string): void {
    this.#fail(({ to }) => (to === peer ? `the connection to ${peer} was lost: ${reason}` : undefined));
  }

  /** @internal */
  close(): void {
    this.#fail(() => `${this.#platform.transport.local} was closed`);
  }

  /** @internal */
  receive(from: NodeId, reader: ByteReader): void {
    reader.u8();
    const [type, start, number] = [reader.u8(), reader.varint(), reader.varint()];
    if (type === types.call) return this.#answer(from, start, number, reader);
    const call = start === this.#start ? this.#open.get(number) : undefined;
    if (call?.to !== from) return;
    if (type === types.answer) call.answered(reader.raw(reader.remaining));
    else {
      const [code, message] = [reader.string(), reader.string()];
      const effect: Effect = reader.boolean() ? 'unknown' : 'none';
      call.reject(new SynodError({ code, message, effect, retryable: reader.boolean() }));
    }
    this.#open.delete(number);
  }

  #answer(from: NodeId, start: number, number: number, reader: ByteReader): void {
    if (number <= (this.#highest.get(start) ?? 0)) return;
    this.#highest.set(start, number);
    if (this.#highest.size > startsMax) this.#highest.delete(this.#highest.keys().next().value ?? 0);
    const { transport } = this.#platform;
    const outcome =
      reader.u32() === this.#cluster
        ? this.#execute(reader.string(), reader.raw(reader.remaining), from)
        : Promise.reject(retryable('IDENTITY_MISMATCH', `${transport.local} has other founding members`));
    outcome
      .then((answer) => {
        const writer = this.#begin(types.answer, start, number);
        writer.raw(answer);
        transport.send(from, writer.view());
      })
      .catch((thrown: unknown) => {
        const writer = this.#begin(types.failure, start, number);
        writeError(writer, thrown);
        transport.send(from, writer.view());
      });
  }

  #execute(method: string, request: Uint8Array, from: NodeId): Promise<Uint8Array> {
    const handler = this.#handlers.get(method);
    try {
      if (handler !== undefined) return Promise.resolve(handler(request, from));
    } catch (error) {
      return Promise.reject(error);
    }
    const { local } = this.#platform.transport;
    const reason = `${local} does not answer ${method}: it is starting, or runs another program`;
    return Promise.reject(retryable('NO_SUCH_METHOD', reason));
  }

  #begin(type: number, start: number, number: number): ByteWriter {
    const writer = this.#writer;
    writer.clear();
    writer.u8(payloadKinds.call);
    writer.u8(type);
    writer.varint(start);
    writer.varint(number);
    return writer;
  }

  #planCheck(): void {
    const { clock } = this.#platform;
    this.#cancelCheck ??= clock.after(checkMs, () => {
      this.#cancelCheck = undefined;
      const nowMs = clock.now();
      this.#fail(({ to, timeoutMs, endMs }) =>
        endMs <= nowMs ? `${to} did not answer within ${timeoutMs} ms` : undefined,
      );
      if (this.#open.size > 0) this.#planCheck();
    });
  }

  /** Ends the calls for which a reason is returned. */
  #fail(reasonFor: (call: OpenCall) => string | undefined): void {
    for (const [number, call] of this.#open) {
      const message = reasonFor(call);
      if (message === undefined) continue;
      this.#open.delete(number);
      call.reject(new SynodError({ code: 'NO_ANSWER', message, effect: 'unknown', retryable: true }));
    }
    if (this.#open.size > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }
}

function retryable(code: string, message: string): SynodError {
  return new SynodError({ code, message, retryable: true });
}

function writeError(writer: ByteWriter, thrown: unknown): void {
  const error = isSynodError(thrown)
    ? thrown
    : new SynodError({ code: 'OUTCOME_UNKNOWN', message: describeThrown(thrown), effect: 'unknown' });
  const hasStopped = stoppedCodes.includes(error.code);
  writer.string(hasStopped ? 'PEER_STOPPED' : error.code);
  writer.string(error.message);
  writer.boolean(error.effect === 'unknown');
  writer.boolean(hasStopped || error.retryable);
}
