/** Promises and a timer for those who wait on a balancer: requests in its queue, and callers of `drain`. */
import { InvalidArgumentError, SynodError } from '@synod/core';
import { checkSignal, deferred, describeValue, onAbort, parseKnown, parseNumber } from '@synod/core/toolkit';
import type { Balancer } from '../../balancer.js';
import { type QueueOptions, RequestQueue, type Waiter } from '../../request-queue.js';
import type { NoServerError, ServerEndpoint } from '../servers/server.js';
import { type Choice, choiceOf } from './choice.js';
import type { OpenAttempts } from './open-attempts.js';

/** Settings of a drain. */
export interface DrainOptions {
  /**
   * Longest time for which the keys that `sticky` remembers stay on the server, in milliseconds. A key leaves earlier if
   * it is idle. A further drain can only shorten the time. Default: `sticky.idleMs`.
   */
  readonly keepStickyMs?: number | undefined;
  /**
   * Time from the call until the server's open requests, streams and WebSockets are ended, in milliseconds. A request
   * without a response is then retried if that is safe. It must be longer than the time for keys, unless that is 0.
   * Of several cuts the earliest applies, and `resume` cancels all. Default: nothing is ended.
   */
  readonly cutAfterMs?: number | undefined;
  /** Ends the wait, but not the drain or its cut. Default: none. */
  readonly signal?: AbortSignal | undefined;
}

interface Host {
  readonly balancer: Balancer<ServerEndpoint>;
  readonly nowMs: () => number;
  readonly runGuarded: (task: () => void) => void;
  readonly openAttempts: OpenAttempts;
  /** 0 without the option `sticky`. */
  readonly stickyIdleMs: number;
}

const drainNames = ['keepStickyMs', 'cutAfterMs', 'signal'];

/** Time between checks while anyone waits. A health policy reports no recovery, and keys expire without an event. */
const checkMs = 50;

/** Wakes the waiting requests and drains of one balancer. */
export class Waiters {
  readonly #host: Host;
  readonly #queue: RequestQueue<ServerEndpoint> | undefined;
  /** For each pending drain and cut, a function that acts if its time has come. */
  readonly #drains = new Set<() => void>();
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** @throws InvalidArgumentError when an option of the queue is not valid. */
  constructor(host: Host, queue: QueueOptions | undefined) {
    this.#host = host;
    this.#queue = queue === undefined ? undefined : new RequestQueue(host.balancer, queue);
  }

  /**
   * Picks a server through the queue, and adds it to `tried`.
   *
   * @returns `undefined` if there is no queue. A promise if the request has to wait; it rejects at an abort.
   */
  pick(
    key: string | undefined,
    tried: string[],
    signal: AbortSignal | undefined,
  ): Choice | NoServerError | Promise<Choice | NoServerError> | undefined {
    const queue = this.#queue;
    if (queue === undefined) return undefined;
    signal?.throwIfAborted();
    const { promise, resolve, reject } = deferred<Choice | NoServerError>();
    let choice: Choice | NoServerError | undefined;
    let stopListening: (() => void) | undefined;
    let isWaiting = true;
    const leave = () => {
      isWaiting = false;
      stopListening?.();
    };
    const waiter: Waiter<ServerEndpoint> = {
      key,
      excluded: tried,
      settle: (result) => {
        leave();
        choice = choiceOf(result, key, tried);
        resolve(choice);
      },
      fail: (error) => {
        leave();
        reject(error);
      },
    };
    queue.add(waiter, this.#host.nowMs());
    if (isWaiting)
      stopListening = onAbort(signal, () => {
        queue.remove(waiter);
        waiter.fail(signal?.reason);
        this.#setTimer();
      });
    this.#setTimer();
    return choice ?? promise;
  }

  /** Drains a server, and waits until it is idle. */
  drain(id: string, options: DrainOptions = {}): Promise<void> {
    const { balancer, nowMs } = this.#host;
    try {
      const { keepStickyMs, cutAfterMs, signal } = parseKnown(options, 'options', drainNames);
      checkSignal(signal);
      if (cutAfterMs !== undefined) checkCut(cutAfterMs, keepStickyMs ?? this.#host.stickyIdleMs);
      if (signal?.aborted) throw drainAborted(id, 'its signal was aborted before it began', signal.reason);
      balancer.drain(id, nowMs(), keepStickyMs);
      if (cutAfterMs !== undefined) this.#cutAt(id, balancer.steadyMs(nowMs()) + cutAfterMs);
      return this.#untilDrained(id, signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Ends the drain of a server. */
  resume(id: string): void {
    this.#host.balancer.resume(id);
    this.wake();
  }

  /** Call this when a request has ended or the servers have changed. Never throws. */
  wake(): void {
    if (!this.#hasWaiters()) return;
    const { balancer, nowMs, runGuarded } = this.#host;
    runGuarded(() => {
      balancer.advance(nowMs());
      this.#queue?.serve(nowMs());
    });
    for (const check of [...this.#drains]) if (this.#drains.has(check)) check();
    this.#setTimer();
  }

  /** Cuts the attempts of a server from a time on, until its drain has ended. */
  #cutAt(id: string, atMs: number): void {
    const { balancer, nowMs, runGuarded, openAttempts } = this.#host;
    const error = new SynodError({
      code: 'ABORTED',
      message: `the request was cut, because the drain of ${describeValue(id)} has reached its cutAfterMs`,
      effect: 'unknown',
    });
    const check = () => {
      // The end of each attempt runs the checks again, which must not include this one.
      this.#drains.delete(check);
      if (balancer.drainState(id) !== 'draining') return;
      runGuarded(() => balancer.steadyMs(nowMs()) >= atMs && openAttempts.cut(id, error));
      if (balancer.drainState(id) === 'draining') this.#drains.add(check);
    };
    this.#drains.add(check);
  }

  /** The promise causes no unhandled rejection, so a caller may start a drain and resume the server without waiting. */
  #untilDrained(id: string, signal: AbortSignal | undefined): Promise<void> {
    const { promise, resolve, reject } = deferred();
    const check = () => {
      const state = this.#host.balancer.drainState(id);
      if (state === 'draining' && !signal?.aborted) return;
      this.#drains.delete(check);
      stopListening();
      if (state === 'drained') resolve();
      else if (state === 'inUse') reject(drainAborted(id, 'the server was put back in use'));
      else reject(drainAborted(id, 'its signal was aborted; the server stays out of use', signal?.reason));
    };
    const stopListening = onAbort(signal, () => this.wake());
    this.#drains.add(check);
    this.wake();
    return promise;
  }

  #hasWaiters(): boolean {
    return this.#drains.size > 0 || (this.#queue !== undefined && this.#queue.length > 0);
  }

  #setTimer(): void {
    if (!this.#hasWaiters()) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    } else if (this.#timer === undefined) {
      let delayMs = checkMs;
      this.#host.runGuarded(() => {
        delayMs = Math.min(checkMs, this.#queue?.dueInMs(this.#host.nowMs()) ?? checkMs);
      });
      this.#timer = setTimeout(
        () => {
          this.#timer = undefined;
          this.wake();
        },
        Math.max(1, delayMs),
      );
    }
  }
}

function checkCut(cutAfterMs: number, keepStickyMs: number): void {
  parseNumber(cutAfterMs, 'cutAfterMs', 0);
  if (parseNumber(keepStickyMs, 'keepStickyMs', 0) === 0 || cutAfterMs > keepStickyMs) return;
  throw new InvalidArgumentError(
    `cutAfterMs is ${cutAfterMs}, but keys stay for ${keepStickyMs} ms, so requests that have just begun would be cut: pass a shorter keepStickyMs, such as 0`,
  );
}

function drainAborted(id: string, why: string, cause?: unknown): SynodError {
  const message = `the drain of ${describeValue(id)} has not finished, because ${why}`;
  return new SynodError({ code: 'ABORTED', message, effect: 'unknown', cause });
}
