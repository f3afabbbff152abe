/**
 * Named calls between nodes, over the transport that the consensus engine uses. A transport may lose, duplicate and
 * reorder payloads. So each call carries a sequence number and the caller's start id, a random number that changes at
 * each restart. The receiver ignores a call unless its sequence number is the highest so far for that start id. A
 * handler therefore runs at most once for a call, and in the order of the calls.
 */

import {
  type ByteReader,
  ByteWriter,
  type Effect,
  type Fingerprint,
  InvalidArgumentError,
  type NodeId,
  SynodError,
} from '@synod/core';
import {
  afterCallTimeout,
  describeThrown,
  guarded,
  isCallRefusal,
  onAbort,
  parseBytes,
  parseFunction,
  parseText,
  timerDelayMsMax,
  withUnknownEffect,
} from '@synod/core/toolkit';
import { OverloadedError } from '../contracts/errors.js';
import { payloadKinds } from '../contracts/payloads.js';
import type { Platform } from '../contracts/platform.js';
import { PendingMap } from '../tasks/pending-map.js';
import { type CallOptions, checkCall } from './call-table.js';
import { limitWait } from './limit-wait.js';
import { readError, remoteError, writeError } from './remote-errors.js';

/**
 * Answers a call. If it throws a SynodError, the caller gets its code and message. Throw a `CallRefusedError` to
 * say that nothing was changed. Any other error has the effect `unknown`: the call may have changed something. The
 * first time that the handler throws such an error, the process emits a warning with the stack.
 *
 * @param request - A view that is valid only until the handler returns or first waits, so copy what you keep.
 * @param timeoutMs - The caller's time limit in milliseconds.
 * @returns The answer. It is read later, so do not change or transfer it: if the handler reuses a buffer, return a copy.
 */
export type PeerCallHandler = (
  request: Uint8Array,
  from: NodeId,
  timeoutMs: number,
) => Uint8Array | Promise<Uint8Array>;

interface OpenCall {
  readonly to: NodeId;
  readonly timeoutMs: number;
  readonly endMs: number;
  readonly answered: (answer: Uint8Array) => void;
  readonly reject: (error: unknown) => void;
  readonly ignoreSignal: () => void;
}

/** Message types. 0 was an older call format without a time limit. If 0 were reused, such calls would be misparsed. */
const types = { answer: 1, failure: 2, call: 3 } as const;
/** Time between two checks of the open calls, in milliseconds. */
const checkMs = 50;
const timeoutMsDefault = 5000;
/** Maximum total size of the calls that wait for room in the transport's queues, in bytes. */
const unsentBytesMax = 64 * 2 ** 20;
/** Answers above this size use the transport's `request` lane (send queue), where they do not delay heartbeats. */
const shortAnswerBytesMax = 1024;
/** Maximum number of start ids for which the highest sequence number is remembered. */
const startsMax = 1024;

/** The calls of one node. */
export class PeerCalls {
  readonly #platform: Platform;
  /** Hash of the cluster's initial members. A call with a different hash comes from another cluster and is refused. */
  #cluster = 0;
  /** This node's start id. Answers repeat it, so that a late answer to a call from before a restart is ignored. */
  readonly #start: number;
  readonly #handlers = new Map<string, PeerCallHandler>();
  readonly #open = new PendingMap<OpenCall>();
  /** Highest sequence number received so far, keyed by the caller's start id. */
  readonly #highest = new Map<number, number>();
  /**
   * Calls that wait for room in the transport's queue, by peer and sequence number. Keeping them here preserves their
   * order: if a call were rejected instead, later calls could be sent before its caller retries it.
   */
  readonly #unsent = new Map<NodeId, Map<number, Uint8Array>>();
  #unsentBytes = 0;
  readonly #writer = new ByteWriter(1024);
  #last = 0;
  #cancelCheck: (() => void) | undefined;

  /** @internal */
  constructor(platform: Platform, cluster: Fingerprint) {
    this.#platform = platform;
    this.#start = platform.random.uint48();
    this.setCluster(cluster);
  }

  /** @internal */
  setCluster(cluster: Fingerprint): void {
    this.#cluster = Number.parseInt(cluster.slice(0, 8), 16);
  }

  /**
   * Registers the handler of a method.
   *
   * @returns A function that removes the handler.
   * @throws InvalidArgumentError when the method already has a handler.
   */
  handle(method: string, handler: PeerCallHandler): () => void {
    parseFunction(handler, 'handler');
    const warn = guarded(`the handler of ${parseText(method, 'method')}`, (error: unknown) =>
      Promise.reject(error),
    );
    return this.handleOwn(method, async (request, from, timeoutMs) => {
      try {
        return await handler(request, from, timeoutMs);
      } catch (error) {
        // A `CallRefusedError` says that this handler has changed nothing. The caller may be another handler on this
        // node, which could rethrow the error after changes of its own. So convert it to a plain SynodError.
        if (isCallRefusal(error)) throw new SynodError(error);
        warn(error);
        throw withUnknownEffect(error);
      }
    });
  }

  /**
   * Like {@link PeerCalls.handle}, for Synod's own handlers. A thrown SynodError reaches the caller with its `effect`
   * unchanged. So once a handler has changed something, it must not throw an error whose effect is `none`.
   *
   * @internal
   */
  handleOwn(method: string, handler: PeerCallHandler): () => void {
    if (this.#handlers.has(method))
      throw new InvalidArgumentError(`the method ${method} already has a handler: remove that one first`);
    this.#handlers.set(method, handler);
    return () => void this.#handlers.delete(method);
  }

  /**
   * Calls a method of a node, which can be this one. The call is not repeated.
   *
   * @param request - Data for the handler. Copied.
   * @param limit - Time limit in milliseconds, or time limit and signal. Default: five seconds.
   * @throws the handler's SynodError; `NOT_CONNECTED`, `NO_SUCH_METHOD` or `PEER_STOPPED`, which are retryable; or
   * `NO_ANSWER`, whose effect is unknown, when the time is over or the connection was lost; or `ABORTED`.
   */
  call(
    to: NodeId,
    method: string,
    request: Uint8Array,
    limit: number | CallOptions = {},
  ): Promise<Uint8Array> {
    return this.callFor((answer) => new Uint8Array(answer), to, method, request, limit);
  }

  /**
   * Like {@link PeerCalls.call}, but decodes the answer without copying it.
   *
   * @param decode - Must not keep a view of the bytes.
   *
   * @internal
   */
  callFor<Value>(
    decode: (answer: Uint8Array) => Value,
    to: NodeId,
    method: string,
    request: Uint8Array,
    limit: number | CallOptions = {},
  ): Promise<Value> {
    const { transport, clock } = this.#platform;
    return new Promise((resolve, reject) => {
      const options: CallOptions = typeof limit === 'number' ? { timeoutMs: limit } : limit;
      const { timeoutMs = timeoutMsDefault, signal } = checkCall('the call', options);
      parseText(method, 'method');
      parseBytes(request, 'the request');
      if (to === transport.local) {
        const answer = this.#execute(method, timeoutMs, new Uint8Array(request), to).then((bytes) =>
          decode(checkAnswer(bytes)),
        );
        const error = {
          what: `the call of ${method}`,
          effect: 'unknown',
          advice: 'check its handler',
        } as const;
        return resolve(limitWait(clock, answer, { timeoutMs, signal }, error));
      }
      const number = ++this.#last;
      const writer = this.#begin(types.call, this.#start, number);
      writer.u32(this.#cluster);
      writer.string(method);
      writer.varint(Math.ceil(Math.min(timeoutMs, timerDelayMsMax)));
      writer.raw(request);
      this.#send(to, number, writer.view());
      const ignoreSignal = onAbort(signal, () => this.#abort(number, signal?.reason));
      const answered = (answer: Uint8Array) => resolve(decode(answer));
      this.#open.set(number, {
        to,
        timeoutMs,
        endMs: clock.now() + timeoutMs,
        answered,
        reject,
        ignoreSignal,
      });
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
    const type = reader.u8();
    const start = reader.varint();
    const number = reader.varint();
    if (type === types.call) return this.#answer(from, start, number, reader);
    const call = start === this.#start ? this.#open.get(number) : undefined;
    if (call?.to !== from) return;
    if (type === types.answer) call.answered(reader.raw(reader.remaining));
    else call.reject(readError(reader));
    this.#remove(number, call);
    if (this.#unsent.size > 0) this.#sendUnsent();
  }

  #send(to: NodeId, number: number, payload: Uint8Array): void {
    const { transport } = this.#platform;
    if (payload.length > transport.payloadBytesMax) {
      const message = `the call has ${payload.length} bytes: at most ${transport.payloadBytesMax} are allowed`;
      throw new SynodError({ code: 'TOO_LARGE', message });
    }
    const unsent = this.#unsent.get(to);
    if (unsent === undefined) {
      // Calls can carry commands that are forwarded to the leader. They use the `request` lane, so that they do not
      // delay the engine's acknowledgements. Small calls use it too, because all calls must stay in order.
      if (transport.send(to, payload, 'request')) return;
      if (!transport.connected().includes(to) || ![...this.#open.values()].some((call) => call.to === to))
        throw retryable('NOT_CONNECTED', `${to} is not connected, or the queue to it is full`);
    }
    if (this.#unsentBytes >= unsentBytesMax)
      throw new OverloadedError(`calls of ${this.#unsentBytes} bytes wait to be sent`);
    this.#unsentBytes += payload.length;
    this.#unsent.set(to, (unsent ?? new Map()).set(number, new Uint8Array(payload)));
  }

  #sendUnsent(): void {
    for (const [to, unsent] of this.#unsent)
      for (const [number, payload] of unsent) {
        if (!this.#platform.transport.send(to, payload, 'request')) break;
        this.#removeUnsent(to, number);
      }
  }

  /** Returns whether the call was waiting to be sent. */
  #removeUnsent(to: NodeId, number: number): boolean {
    const unsent = this.#unsent.get(to);
    this.#unsentBytes -= unsent?.get(number)?.length ?? 0;
    if (!unsent?.delete(number)) return false;
    if (unsent.size === 0) this.#unsent.delete(to);
    return true;
  }

  /** Removes an open call and returns its effect: `none` if it was never sent, otherwise `unknown`. */
  #remove(number: number, { to, ignoreSignal }: OpenCall): Effect {
    ignoreSignal();
    this.#open.delete(number);
    if (this.#open.size === 0) {
      this.#cancelCheck?.();
      this.#cancelCheck = undefined;
    }
    return this.#removeUnsent(to, number) ? 'none' : 'unknown';
  }

  #abort(number: number, cause: unknown): void {
    const call = this.#open.get(number);
    const message = 'the call was aborted by its caller';
    call?.reject(new SynodError({ code: 'ABORTED', message, effect: this.#remove(number, call), cause }));
  }

  #answer(from: NodeId, start: number, number: number, reader: ByteReader): void {
    if (number <= (this.#highest.get(start) ?? 0)) return;
    this.#highest.set(start, number);
    if (this.#highest.size > startsMax) this.#highest.delete(this.#highest.keys().next().value ?? 0);
    const { transport } = this.#platform;
    const outcome =
      reader.u32() === this.#cluster
        ? this.#execute(reader.string(), reader.varint(), reader.raw(reader.remaining), from)
        : Promise.reject(retryable('IDENTITY_MISMATCH', `${transport.local} has other founding members`));
    outcome
      .then((answer) => {
        const writer = this.#begin(types.answer, start, number);
        writer.raw(checkAnswer(answer));
        if (writer.length > transport.payloadBytesMax)
          throw new Error(
            `the answer has ${writer.length} bytes: at most ${transport.payloadBytesMax} are allowed`,
          );
        transport.send(from, writer.view(), writer.length > shortAnswerBytesMax ? 'request' : 'protocol');
      })
      .catch((thrown: unknown) => {
        const writer = this.#begin(types.failure, start, number);
        writeError(writer, remoteError(thrown, transport.local));
        transport.send(from, writer.view());
      });
  }

  #execute(method: string, timeoutMs: number, request: Uint8Array, from: NodeId): Promise<Uint8Array> {
    const handler = this.#handlers.get(method);
    try {
      if (handler !== undefined) return Promise.resolve(handler(request, from, timeoutMs));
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
    this.#cancelCheck ??= afterCallTimeout(clock, checkMs, () => {
      this.#cancelCheck = undefined;
      const nowMs = clock.now();
      this.#fail(({ to, timeoutMs, endMs }) =>
        endMs <= nowMs ? `${to} did not answer within ${timeoutMs} ms` : undefined,
      );
      this.#sendUnsent();
      if (this.#open.size > 0) this.#planCheck();
    });
  }

  /** Ends the calls for which a reason is returned. */
  #fail(reasonFor: (call: OpenCall) => string | undefined): void {
    for (const [number, call] of this.#open) {
      const message = reasonFor(call);
      if (message === undefined) continue;
      if (this.#remove(number, call) === 'none') call.reject(retryable('NOT_CONNECTED', message));
      else call.reject(new SynodError({ code: 'NO_ANSWER', message, effect: 'unknown', retryable: true }));
    }
  }
}

/** Checks that a handler returned bytes. The error has the effect `unknown`, because the handler has already run. */
function checkAnswer(answer: Uint8Array): Uint8Array {
  try {
    return parseBytes(answer, 'the answer of the handler');
  } catch (error) {
    throw new SynodError({ code: 'MALFORMED_RESPONSE', message: describeThrown(error), effect: 'unknown' });
  }
}

function retryable(code: string, message: string): SynodError {
  return new SynodError({ code, message, retryable: true });
}
