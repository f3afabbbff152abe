/**
 * Serves the calls that a peer makes over one connection. The number and total size of open calls are limited. Each
 * call inherits the caller's deadline.
 */
import { DecodeError, InvalidArgumentError, type NodeId } from '@synod/core';
import { type CallbackGuard, describeValue, isBytes, timerDelayMs } from '@synod/core/toolkit';
import { type CallHandler, createGuardedController, type IncomingCall } from '../callbacks.js';
import type { TransportSettings } from '../options.js';
import { definiteFailure, ExchangeError, failureOf, indefiniteFailure } from './exchange-error.js';
import type { ExchangeItem, ExchangeLink, Failure } from './exchange-items.js';

type CallItem = Extract<ExchangeItem, { type: 'call' }>;

/** Calls made by the peer. */
export class IncomingCalls {
  readonly #link: ExchangeLink;
  readonly #settings: TransportSettings;
  readonly #open = new Map<number, ServedCall>();
  readonly #onEnded: () => void;
  #openBytes = 0;
  /** Whether new calls are refused because this side is about to close. */
  draining = false;

  /** @param onEnded - Called when a call was answered, or its caller has given up. */
  constructor(link: ExchangeLink, settings: TransportSettings, onEnded: () => void) {
    this.#link = link;
    this.#settings = settings;
    this.#onEnded = onEnded;
  }

  /** Whether the peer still waits for an answer. A handler whose caller has given up may never return. */
  get isAwaited(): boolean {
    for (const call of this.#open.values()) if (!call.aborted) return true;
    return false;
  }

  /**
   * Handles a call from the peer.
   *
   * @throws DecodeError when a call with this id is already open.
   */
  receive(item: CallItem): void {
    if (this.#open.has(item.id)) throw new DecodeError(`call ${item.id} was received twice`);
    const handler = this.#settings.handlers.get(item.method);
    if (handler === undefined || this.draining || this.#isFull(item.payload.length)) {
      this.#link.push(
        { type: 'failure', id: item.id, failure: this.#refusalOf(item.method, handler) },
        'forced',
      );
      return;
    }
    const call = new ServedCall(this.#link.peer, item, this.#settings, this.#onEnded);
    this.#open.set(item.id, call);
    this.#openBytes += call.payload.length;
    void this.#serve(item.id, call, handler);
  }

  /** Handles the cancellation of a call by the caller. The call stays open until its handler ends. */
  cancel(id: number): void {
    this.#open.get(id)?.abort(indefiniteFailure('ABORTED', 'the caller aborted the call'));
  }

  /** Aborts all calls, because the connection ended. */
  end(failure: Failure): void {
    for (const call of this.#open.values()) call.abort(failure);
  }

  #isFull(payloadBytes: number): boolean {
    const { callsOpenMax, callBytesMax } = this.#settings.limits;
    return this.#open.size >= callsOpenMax || this.#openBytes + payloadBytes > callBytesMax;
  }

  #refusalOf(method: string, handler: CallHandler | undefined): Failure {
    if (this.draining) return definiteFailure('DRAINING', 'this node is shutting down: call another node');
    if (handler === undefined)
      return definiteFailure(
        'NO_SUCH_METHOD',
        `${this.#settings.id} has no handler for the method ${describeValue(method)}: register one there with typedCalls or handle`,
      );
    return definiteFailure('TOO_MANY_CALLS', 'too many calls from this peer are in progress: retry later');
  }

  async #serve(id: number, call: ServedCall, handler: CallHandler): Promise<void> {
    let answer: ExchangeItem;
    try {
      answer = answerOf(id, call.method, await handler(call));
    } catch (error) {
      const failure = failureOf(error);
      // The error of a call that the handler made says nothing about what else the handler has done.
      const isOfInnerCall = error instanceof ExchangeError || error instanceof InvalidArgumentError;
      answer = { type: 'failure', id, failure: isOfInnerCall ? { ...failure, effect: 'unknown' } : failure };
    }
    call.stopTimer();
    if (!call.aborted) await this.#answer(id, answer);
    this.#open.delete(id);
    this.#openBytes -= call.payload.length;
    this.#onEnded();
  }

  /** Queues an answer as soon as the lane has room. */
  async #answer(id: number, answer: ExchangeItem): Promise<void> {
    let result = this.#link.push(answer, 'bounded');
    while (result === 'lane-full' && (await this.#link.room())) result = this.#link.push(answer, 'bounded');
    if (result !== 'too-large') return;
    const message = 'the answer does not fit into one frame: return less data, or raise frameBytesMax';
    this.#link.push({ type: 'failure', id, failure: indefiniteFailure('TOO_LARGE', message) }, 'forced');
  }
}

const nothing = new Uint8Array(0);

/** Converts the return value of a handler into the answer for the caller. */
function answerOf(id: number, method: string, returned: unknown): ExchangeItem {
  if (returned === undefined) return { type: 'reply', id, payload: nothing };
  if (isBytes(returned)) return { type: 'reply', id, payload: returned };
  const reason = `the handler of ${method} returned ${describeValue(returned)}: it must return a Uint8Array or undefined`;
  return { type: 'failure', id, failure: indefiniteFailure('HANDLER_FAILED', reason) };
}

/** A call that is being served. */
class ServedCall implements IncomingCall {
  readonly from: NodeId;
  readonly method: string;
  readonly payload: Uint8Array<ArrayBuffer>;
  readonly deadline: number;
  /** Why the caller has stopped waiting; `undefined` while it still waits. */
  #failure: Failure | undefined;
  #controller: AbortController | undefined;
  readonly stopTimer: () => void;
  readonly #guard: CallbackGuard;
  readonly #onAborted: () => void;

  constructor(
    from: NodeId,
    { method, payload, remainingMs }: CallItem,
    { clock, callbacks }: TransportSettings,
    onAborted: () => void,
  ) {
    this.#onAborted = onAborted;
    this.from = from;
    this.method = method;
    this.payload = new Uint8Array(payload);
    this.#guard = callbacks.guard;
    const timeoutMs = timerDelayMs(remainingMs);
    this.deadline = clock.now() + timeoutMs;
    this.stopTimer = clock.after(timeoutMs, () =>
      this.abort(indefiniteFailure('TIMED_OUT', 'the deadline of the call has passed')),
    );
  }

  /** Created on first access, because most handlers never use it. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = createGuardedController(this.#guard);
      if (this.#failure !== undefined) this.#controller.abort(this.#reason(this.#failure));
    }
    return this.#controller.signal;
  }

  get aborted(): boolean {
    return this.#failure !== undefined;
  }

  abort(failure: Failure): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    this.stopTimer();
    this.#controller?.abort(this.#reason(failure));
    this.#onAborted();
  }

  #reason(failure: Failure): ExchangeError {
    return new ExchangeError(this.from, this.method, failure);
  }
}
