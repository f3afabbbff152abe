/** The timers of an attempt: until its status line, until its first byte, and between the parts of its body. */

import type { Clock } from '@synod/core';
import { afterCallTimeout, timerDelayMs } from '@synod/core/toolkit';

/** The options of `balancedFetch` with these names, in milliseconds; `undefined` for no limit. */
export interface TimeLimits {
  readonly attemptTimeoutMs: number | undefined;
  readonly firstByteTimeoutMs: number | undefined;
  readonly idleTimeoutMs: number | undefined;
}

/** The running timers of an attempt whose answer has not begun. */
export interface AttemptTimers {
  /** Stops the timer of `attemptTimeoutMs`. */
  statusReceived(): void;
  /** Stops both timers. */
  stop(): void;
}

type OnTimeout = (error: DOMException) => void;

const systemClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    return () => clearTimeout(timer);
  },
};

/**
 * Starts the timers of `attemptTimeoutMs` and `firstByteTimeoutMs`, which start again whenever the upload moves.
 * Returns `undefined` if neither is set.
 */
export function startTimers(
  limits: TimeLimits,
  upload: { readonly movedAtMs?: number | undefined } | undefined,
  onTimeout: OnTimeout,
): AttemptTimers | undefined {
  if ((limits.attemptTimeoutMs ?? limits.firstByteTimeoutMs) === undefined) return undefined;
  const start = (timeoutMs: number | undefined, awaited: string) => {
    if (timeoutMs === undefined) return () => {};
    const check = () => {
      const leftMs = (upload?.movedAtMs ?? Number.NEGATIVE_INFINITY) + timeoutMs - systemClock.now();
      if (leftMs > 0) cancel = afterCallTimeout(systemClock, leftMs, check);
      else onTimeout(timeoutError(awaited, timeoutMs));
    };
    let cancel = afterCallTimeout(systemClock, timeoutMs, check);
    return () => cancel();
  };
  const statusReceived = start(limits.attemptTimeoutMs, 'response');
  const bodyBegun = start(limits.firstByteTimeoutMs, 'first byte of the body');
  const stop = () => {
    statusReceived();
    bodyBegun();
  };
  return { statusReceived, stop };
}

/**
 * Returns how long a server must have kept the proxy's clients waiting, without any response, before their departures
 * count against it, in milliseconds. A time limit alone does not reveal a server that hangs, if clients leave earlier.
 */
export function clientPatienceMs({ attemptTimeoutMs, firstByteTimeoutMs }: TimeLimits): number {
  return attemptTimeoutMs ?? firstByteTimeoutMs ?? 5000;
}

/** Limits each wait for more of a body. It does not set a new timer for each part, which would be slow. */
export class IdleTimer {
  readonly #timeoutMs: number;
  readonly #onTimeout: OnTimeout;
  #waitsSinceMs: number | undefined;
  #cancel: (() => void) | undefined;

  constructor(timeoutMs: number, onTimeout: OnTimeout) {
    this.#timeoutMs = timeoutMs;
    this.#onTimeout = onTimeout;
  }

  /** Begins a wait, unless one is running. */
  start(): void {
    this.#waitsSinceMs ??= systemClock.now();
    this.#cancel ??= afterCallTimeout(systemClock, this.#timeoutMs, () => this.#check());
  }

  /** Ends the wait. */
  pause(): void {
    this.#waitsSinceMs = undefined;
  }

  /** Ends the last wait. */
  stop(): void {
    this.#cancel?.();
  }

  #check(): void {
    this.#cancel = undefined;
    if (this.#waitsSinceMs === undefined) return;
    const leftMs = this.#waitsSinceMs + this.#timeoutMs - systemClock.now();
    if (leftMs > 0) this.#cancel = afterCallTimeout(systemClock, leftMs, () => this.#check());
    else this.#onTimeout(timeoutError('more of the body', this.#timeoutMs));
  }
}

function timeoutError(awaited: string, timeoutMs: number): DOMException {
  return new DOMException(`no ${awaited} within ${timeoutMs} ms`, 'TimeoutError');
}
