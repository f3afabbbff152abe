/** A call of a peer while it is served: its deadline, its abort signal, and its place in the order of starts. */
import type { Clock, NodeId } from '@synod/core';
import { type CallbackGuard, isCallRefusal, timerDelayMs } from '@synod/core/toolkit';
import type { TransportSettings } from '../options.js';
import type { CallHandler, IncomingCall } from './call-handler.js';
import { ExchangeError, indefiniteFailure } from './exchange-error.js';
import type { ExchangeItem, Failure } from './exchange-items.js';
import { createGuardedController } from './guarded-signal.js';
import type { StartOrder } from './start-order.js';

/** A call as it arrives. */
export type CallItem = Extract<ExchangeItem, { type: 'call' }>;

/**
 * The handlers of `typedCalls`. They run as soon as their call arrives, so that several schemas can work at the same
 * time, and wait for their turn with {@link startAfter}. Nobody else has their answers, so those need no copy.
 */
export const typedHandlers = new WeakSet<CallHandler>();

/**
 * The call whose handler runs and has not awaited anything yet. Only such a call can make later ones wait. It is not
 * taken from a method's arguments, because a wrapper may pass on a copy with further properties.
 */
let startingCall: ServedCall | undefined;

/**
 * Calls `start` with `input`, once that is known and the peer's earlier calls have started. The peer's later calls
 * wait until then. `start` is called synchronously if there is nothing to wait for, and never if the call is aborted
 * during the wait.
 */
export function startAfter<Input, Result>(
  input: Input | Promise<Input>,
  start: (input: Input) => Result,
): Result | Promise<Result> {
  const call = startingCall;
  if (call !== undefined && (input instanceof Promise || !call.isNext)) return call.waitForTurn(input, start);
  return input instanceof Promise ? input.then(start) : start(input);
}

/** A call that is being served. */
export class ServedCall implements IncomingCall {
  readonly from: NodeId;
  readonly method: string;
  readonly payload: Uint8Array<ArrayBuffer>;
  readonly deadline: number;
  /** Why the caller has stopped waiting; `undefined` while it still waits. */
  #failure: Failure | undefined;
  #controller: AbortController | undefined;
  stopTimer: (() => void) | undefined;
  readonly #order: StartOrder<ServedCall>;
  readonly #guard: CallbackGuard;
  readonly #onAborted: () => void;

  constructor(
    from: NodeId,
    { method, payload, remainingMs }: CallItem,
    { clock, callbacks }: TransportSettings,
    order: StartOrder<ServedCall>,
    onAborted: () => void,
  ) {
    this.#order = order;
    this.#onAborted = onAborted;
    this.from = from;
    this.method = method;
    this.payload = new Uint8Array(payload);
    this.#guard = callbacks.guard;
    this.deadline = clock.now() + timerDelayMs(remainingMs);
  }

  /** Whether all earlier calls of the connection have started. */
  get isNext(): boolean {
    return this.#order.isNext(this);
  }

  /** Calls a handler. Throws the reason of the signal instead if the call is aborted. */
  start<Input, Result>(handler: (input: Input) => Result, input: Input): Result {
    if (this.aborted) throw this.signal.reason;
    const outer = startingCall;
    startingCall = this;
    try {
      return handler(input);
    } finally {
      startingCall = outer;
    }
  }

  /** See {@link startAfter}. */
  async waitForTurn<Input, Result>(
    input: Input | Promise<Input>,
    start: (input: Input) => Result,
  ): Promise<Result> {
    this.#order.hold(this);
    try {
      const known = await input;
      return new Promise((resolve) =>
        this.#order.startInTurn(this, () => resolve((async () => this.start(start, known))())),
      );
    } catch (error) {
      this.#order.leave(this);
      throw error;
    }
  }

  /** Aborts the call at its deadline. */
  startTimer(clock: Clock): void {
    if (this.aborted || this.stopTimer !== undefined) return;
    this.stopTimer = clock.after(timerDelayMs(this.deadline - clock.now()), () =>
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
    this.stopTimer?.();
    this.#controller?.abort(this.#reason(failure));
    this.#order.leave(this);
    this.#onAborted();
  }

  /** Returns whether the handler threw only to refuse the call, or because its signal was aborted. Never throws. */
  isExpected(thrown: unknown): boolean {
    try {
      const { cause } = Object(thrown);
      if (isCallRefusal(thrown)) return cause === undefined;
      return this.aborted && [thrown, cause].includes(this.signal.reason);
    } catch {
      // Inspecting `thrown` can itself throw, if it is a proxy or has a getter.
      return false;
    }
  }

  #reason(failure: Failure): ExchangeError {
    return new ExchangeError(this.from, this.method, failure);
  }
}
