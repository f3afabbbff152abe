/** A simulated server: some workers with a common first-in, first-out queue. */
import { ServerLoad } from '@synod/balancer';
import type { EventQueue } from './event-queue.js';

interface Waiting {
  readonly workMs: number;
  readonly arrivedAtMs: number;
  readonly inFlight: number;
  readonly end: () => void;
}

/** A simulated server. */
export class Server {
  /** The load that the server reports when it is probed. */
  readonly load = new ServerLoad();
  /** Amount of work per millisecond. A request that has started keeps the speed that it started with. */
  speed: number;
  readonly #events: EventQueue;
  #idle: number;
  readonly #queue: Waiting[] = [];
  /** Position of the first waiting request. Used instead of `shift`, which would be slow for a long queue. */
  #first = 0;

  /**
   * @param events - The event queue of the simulation.
   * @param workers - Number of requests that it processes concurrently.
   * @param speed - Its speed.
   */
  constructor(events: EventQueue, workers: number, speed: number) {
    this.#events = events;
    this.#idle = workers;
    this.speed = speed;
  }

  /**
   * Accepts a request.
   *
   * @param workMs - Time that the request needs at speed 1.
   * @param end - Called when the request is done.
   */
  take(workMs: number, end: () => void): void {
    const waiting = { workMs, arrivedAtMs: this.#events.nowMs, inFlight: this.load.begin(), end };
    if (this.#idle > 0) this.#begin(waiting);
    else this.#queue.push(waiting);
  }

  #begin({ workMs, arrivedAtMs, inFlight, end }: Waiting): void {
    this.#idle -= 1;
    this.#events.plan(workMs / this.speed, () => {
      this.#idle += 1;
      this.load.end(inFlight, this.#events.nowMs - arrivedAtMs);
      end();
      const next = this.#queue[this.#first];
      if (next === undefined) return;
      this.#first += 1;
      if (this.#first > 1000 && this.#first * 2 > this.#queue.length) {
        this.#queue.splice(0, this.#first);
        this.#first = 0;
      }
      this.#begin(next);
    });
  }
}
