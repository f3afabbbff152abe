/** Requests that wait because their endpoints are full. The caller supplies the time, and calls `serve` after changes. */
import { parseInteger, parseKnown } from '@synod/core/toolkit';
import type { Balancer } from './balancer.js';
import type { Endpoint } from './endpoint.js';
import type { NoEndpoint, Pick } from './pick.js';
import type { Remembered } from './sticky-keys.js';
import { checkDelay } from './value-checks.js';

/** Settings of the queue for requests that find all servers full. */
export interface QueueOptions {
  /** Longest wait for a server, in milliseconds. A retry may wait as long again. */
  readonly waitMs: number;
  /** Number of waiting requests at which new ones are refused. Default 1,000. */
  readonly lengthMax?: number | undefined;
}

/** Why a request gets no endpoint: the balancer's reason, a queue of `lengthMax`, or a wait of `waitMs`. */
export type Refusal = NoEndpoint['reason'] | 'queueFull' | 'waitedTooLong';

/** A request that may wait. */
export interface Waiter<E extends Endpoint> {
  readonly key: string | undefined;
  /** Ids of the endpoints that it has tried. If there are any, it is a retry. */
  readonly excluded: readonly string[];
  /** Called when it leaves the queue, unless it was removed. */
  settle(result: Pick<E> | Refusal): void;
  /** Called instead of `settle` if a custom strategy or health policy has thrown. */
  fail(error: unknown): void;
}

/** A request in the queue. */
interface Place<E extends Endpoint> {
  readonly waiter: Waiter<E>;
  readonly deadlineMs: number;
  /** Saves a search for the key each time that the queue is served. */
  remembered: Remembered | undefined;
}

/** Serves requests in their order, retries first. One that waits for a particular endpoint does not block the others. */
export class RequestQueue<E extends Endpoint> {
  readonly #balancer: Balancer<E>;
  readonly #waitMs: number;
  readonly #lengthMax: number;
  /** The waiting requests in the order of their arrival, and so of their deadlines. */
  readonly #retries = new Map<Waiter<E>, Place<E>>();
  readonly #others = new Map<Waiter<E>, Place<E>>();

  /** @throws InvalidArgumentError that names the first option that is not valid. */
  constructor(balancer: Balancer<E>, options: QueueOptions) {
    const { waitMs, lengthMax = 1000 } = parseKnown(options, 'queue', ['waitMs', 'lengthMax']);
    this.#waitMs = checkDelay('queue.waitMs', waitMs);
    this.#lengthMax = parseInteger(lengthMax, 'queue.lengthMax', 1);
    this.#balancer = balancer;
    balancer.queuedKeys = () => [...this.#retries.keys(), ...this.#others.keys()].map(({ key }) => key);
  }

  /** Number of waiting requests. */
  get length(): number {
    return this.#retries.size + this.#others.size;
  }

  /** Time until the next request has waited too long, in milliseconds; `Infinity` if none waits. */
  dueInMs(nowMs: number): number {
    const deadlines = [this.#retries, this.#others].map(
      (places) => places.values().next().value?.deadlineMs ?? Number.POSITIVE_INFINITY,
    );
    return Math.min(...deadlines) - this.#balancer.steadyMs(nowMs);
  }

  /** Adds a request. It is settled during this call if it need not wait, or must not. */
  add(waiter: Waiter<E>, nowMs: number): void {
    const isRetry = waiter.excluded.length > 0;
    const deadlineMs = this.#balancer.steadyMs(nowMs) + this.#waitMs;
    (isRetry ? this.#retries : this.#others).set(waiter, { waiter, deadlineMs, remembered: undefined });
    this.serve(nowMs);
    // A retry was admitted before, so it is not refused now.
    if (this.length > this.#lengthMax && this.#others.delete(waiter)) waiter.settle('queueFull');
  }

  /** Removes a request, for example because it was aborted. */
  remove(waiter: Waiter<E>): void {
    this.#retries.delete(waiter);
    this.#others.delete(waiter);
  }

  /** Settles the requests for which there is room now, and those that have waited too long. */
  serve(nowMs: number): void {
    const steadyMs = this.#balancer.steadyMs(nowMs);
    for (const { waiter, deadlineMs } of this.#retries.values())
      this.#try(waiter, nowMs, steadyMs >= deadlineMs);
    // If one request still has to wait for the endpoint of its key, so do the later ones, and they need no pick.
    const awaited = new Set<string>();
    for (const place of this.#others.values()) {
      if (place.remembered?.id === undefined) place.remembered = this.#balancer.remembered(place.waiter.key);
      const id = place.remembered?.id;
      if (id !== undefined && awaited.has(id)) continue;
      if (!this.#try(place.waiter, nowMs, steadyMs >= place.deadlineMs)) continue;
      if (!this.#balancer.hasRoom()) return;
      if (id !== undefined) awaited.add(id);
    }
  }

  /** Returns whether the request still waits. */
  #try(waiter: Waiter<E>, nowMs: number, isLate: boolean): boolean {
    let pick: Pick<E> | NoEndpoint;
    try {
      pick = this.#balancer.pick({ nowMs, key: waiter.key, excluded: waiter.excluded, canWait: true });
    } catch (error) {
      this.remove(waiter);
      waiter.fail(error);
      return false;
    }
    const isFull = pick.type === 'none' && pick.reason === 'full';
    if (isFull && !isLate) return true;
    this.remove(waiter);
    waiter.settle(isFull ? 'waitedTooLong' : pick.type === 'none' ? pick.reason : pick);
    return false;
  }
}
