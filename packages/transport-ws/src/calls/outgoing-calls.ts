/**
 * Calls that this side makes over one connection. Each settles exactly once: when it is answered, times out or is
 * aborted, or when the connection ends.
 */
import type { Clock } from '@synod/core';
import { onAbort, timerDelayMsMax } from '@synod/core/internal';
import { definiteFailure, ExchangeError, indefiniteFailure } from './exchange-error.js';
import type { ExchangeItem, ExchangeLink, Failure } from './exchange-items.js';

/** Timeout and abort signal of a call. */
export interface CallOptions {
  /** Milliseconds until the call fails with `DEADLINE_EXCEEDED`. 1 to 2^31 - 1. Default: `limits.callTimeoutMs`. */
  readonly timeoutMs?: number;
  /** The deadline on the transport's clock, for example the deadline of the incoming call that is being handled. */
  readonly deadline?: number;
  /** Cancels the call when aborted. The signal of the peer's handler is aborted, too. */
  readonly signal?: AbortSignal;
}

interface OpenCall {
  readonly method: string;
  resolve(payload: Uint8Array<ArrayBuffer>): void;
  reject(error: ExchangeError): void;
  /** Stops the timer and removes the abort listener. */
  release(): void;
}

/** Calls made by this side. */
export class OutgoingCalls {
  readonly #link: ExchangeLink;
  readonly #clock: Clock;
  readonly #table: CallTable<OpenCall>;
  /** Called when a call is no longer open. */
  onEnded: () => void = () => {};

  /**
   * @param link - The connection.
   * @param clock - Clock for the deadlines.
   * @param openMax - Maximum number of open calls.
   */
  constructor(link: ExchangeLink, clock: Clock, openMax: number) {
    this.#link = link;
    this.#clock = clock;
    this.#table = new CallTable(openMax);
  }

  /** Number of calls that wait for an answer. */
  get size(): number {
    return this.#table.size;
  }

  /**
   * Makes a call.
   *
   * @param method - Name of the handler.
   * @param payload - Data for the handler. Copied.
   * @param deadlineMs - Deadline, on the transport's clock.
   * @param signal - Cancels the call when aborted.
   */
  call(
    method: string,
    payload: Uint8Array,
    deadlineMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Uint8Array<ArrayBuffer>> {
    const peer = this.#link.peer;
    const remainingMs = Math.floor(deadlineMs - this.#clock.now());
    const refusal = immediateFailure(remainingMs, signal);
    if (refusal !== undefined) return Promise.reject(new ExchangeError(peer, method, refusal));
    return new Promise((resolve, reject) => {
      let id = 0;
      const abandon = (failure: Failure, cause?: unknown): void => {
        this.#link.push({ type: 'cancel', id }, 'forced');
        this.#settle(id, failure, { cause });
      };
      const stopListening = onAbort(signal, () =>
        abandon(
          indefiniteFailure('CANCELLED', `the call to ${method} on ${peer} was cancelled`),
          signal?.reason,
        ),
      );
      const stopTimer = this.#clock.after(remainingMs, () =>
        abandon(
          indefiniteFailure('DEADLINE_EXCEEDED', `${peer} did not answer ${method} within ${remainingMs} ms`),
        ),
      );
      const release = (): void => {
        stopTimer();
        stopListening();
      };
      const opened = this.#table.open({ method, resolve, reject, release });
      id = opened ?? 0;
      const failure = opened === undefined ? tooMany : this.#send({ id, method, remainingMs, payload });
      if (failure === undefined) return;
      this.#table.take(id);
      release();
      reject(new ExchangeError(peer, method, failure));
    });
  }

  /**
   * Handles an answer from the peer.
   *
   * @param item - The answer.
   * @returns Whether a call with this id was ever made.
   */
  receive(item: Extract<ExchangeItem, { type: 'reply' | 'failure' }>): boolean {
    if (item.type === 'failure') this.#settle(item.id, item.failure, { remote: true });
    else {
      const call = this.#table.take(item.id);
      call?.release();
      call?.resolve(new Uint8Array(item.payload));
      this.onEnded();
    }
    return this.#table.knows(item.id);
  }

  /**
   * Fails all open calls, because the connection ended.
   *
   * @param failure - Why.
   */
  end(failure: Failure): void {
    for (const call of this.#table.takeAll()) {
      call.release();
      call.reject(new ExchangeError(this.#link.peer, call.method, failure));
    }
  }

  #send(call: Omit<Extract<ExchangeItem, { type: 'call' }>, 'type'>): Failure | undefined {
    switch (this.#link.push({ type: 'call', ...call }, 'bounded')) {
      case 'queued':
        return undefined;
      case 'too-large':
        return definiteFailure(
          'TOO_LARGE',
          `${call.payload.length} bytes do not fit into one call: split the data, or raise frameBytesMax`,
        );
      case 'lane-full':
        return definiteFailure('LANE_FULL', 'too many bytes are queued for the peer: retry later');
    }
  }

  #settle(
    id: number,
    failure: Failure,
    details: { readonly remote?: boolean; readonly cause?: unknown },
  ): void {
    const call = this.#table.take(id);
    if (call === undefined) return;
    call.release();
    call.reject(new ExchangeError(this.#link.peer, call.method, failure, details));
    this.onEnded();
  }
}

const tooMany = definiteFailure('TOO_MANY_CALLS', 'too many calls to this peer are in progress: retry later');

function immediateFailure(remainingMs: number, signal: AbortSignal | undefined): Failure | undefined {
  if (signal?.aborted) return definiteFailure('CANCELLED', 'the signal was aborted before the call');
  if (remainingMs < 1) return definiteFailure('DEADLINE_EXCEEDED', 'the deadline passed before the call');
  return undefined;
}

/**
 * Returns the deadline for a call.
 *
 * @param now - The current time of the clock.
 * @param defaultMs - Default timeout, in milliseconds.
 */
export function deadlineOf(options: CallOptions, now: number, defaultMs: number): number {
  const { timeoutMs, deadline } = options;
  if (timeoutMs === undefined && deadline !== undefined) return Math.min(deadline, now + timerDelayMsMax);
  return Math.min(now + (timeoutMs ?? defaultMs), deadline ?? Number.POSITIVE_INFINITY);
}

/**
 * Table of calls that wait for an answer, by id, without sockets, clocks or promises. Each id is used once, so a late
 * or repeated answer finds no call. Only the code that removes a call from the table settles it.
 */
export class CallTable<Call> {
  readonly #openMax: number;
  readonly #open = new Map<number, Call>();
  #nextId = 1;

  /** @param openMax - Maximum number of open calls. */
  constructor(openMax: number) {
    this.#openMax = openMax;
  }

  /** Number of open calls. */
  get size(): number {
    return this.#open.size;
  }

  /** Whether the table is full. */
  get full(): boolean {
    return this.#open.size >= this.#openMax;
  }

  /**
   * Opens a call.
   *
   * @param call - Data to store for the call.
   * @returns Its id; `undefined` when the table is full.
   */
  open(call: Call): number | undefined {
    if (this.full) return undefined;
    const id = this.#nextId++;
    this.#open.set(id, call);
    return id;
  }

  /**
   * Removes a call.
   *
   * @returns The call; `undefined` when it was already removed or never opened.
   */
  take(id: number): Call | undefined {
    const call = this.#open.get(id);
    this.#open.delete(id);
    return call;
  }

  /** Returns whether an id was ever assigned. An answer with any other id is a protocol error. */
  knows(id: number): boolean {
    return id >= 1 && id < this.#nextId;
  }

  /** Removes and returns all calls. */
  takeAll(): Call[] {
    const calls = [...this.#open.values()];
    this.#open.clear();
    return calls;
  }
}
