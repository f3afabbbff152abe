/**
 * Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016): an endpoint that has reached its
 * limit is skipped, so that a popular key cannot overload it. With m requests in flight and one more to place, the
 * limit of an endpoint is ⌈c · w/W · (m + 1)⌉, where c is the load factor, w the endpoint's weight and W the sum of all
 * weights.
 */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import type { Slot } from './slot.js';
import { isNumber } from './value-checks.js';

/** Settings of the hashing strategies. */
export interface HashOptions {
  /** Draws a random key for each request that has no key. */
  readonly random: Random;
  /**
   * Seed of the hashes, 0 to 2^32 - 1. Clients that should map keys to the same endpoints need the same seed. Default
   * 0.
   */
  readonly seed?: number;
  /**
   * Maximum load of an endpoint as a multiple of its fair share (c in the paper): 1.001 to 1000, usually 1.25. Values
   * near 1 distribute the load more evenly but move more keys to other endpoints. Default: no limit.
   */
  readonly loadFactor?: number;
}

/** Decides whether an endpoint has room for another request. */
export class LoadBound {
  readonly #factor: number | undefined;
  #version = -1;
  /** Totals over the endpoints that can be picked: requests in flight, and weight. */
  #inFlight = 0;
  #weights = 0;
  /** Limit of requests in flight for each unit of weight, for the current pick. */
  #perWeight = 0;

  /**
   * @param factor - See {@link HashOptions.loadFactor}.
   * @throws InvalidArgumentError when it is out of range.
   */
  constructor(factor: number | undefined) {
    if (factor !== undefined && !isNumber(factor, 1.001, 1000)) {
      throw new InvalidArgumentError(
        `loadFactor is ${describeValue(factor)}: it must be a number from 1.001 to 1000`,
      );
    }
    this.#factor = factor;
  }

  /**
   * Computes the limit for the next pick.
   *
   * @param view - The endpoints.
   */
  prepare(view: EndpointView): void {
    if (this.#factor === undefined) return;
    if (view.excluded.length > 0) {
      this.#count(view);
      this.#version = -1;
    } else if (view.version !== this.#version) {
      this.#count(view);
      this.#version = view.version;
    }
    this.#perWeight = (this.#factor * (this.#inFlight + 1)) / this.#weights;
  }

  /**
   * Returns whether an endpoint can be picked and is below its limit.
   *
   * @param view - The endpoints.
   * @param slot - Slot of the endpoint.
   */
  accepts(view: EndpointView, slot: Slot): boolean {
    const weight = view.weight(slot);
    if (weight === 0) return false;
    return this.#factor === undefined || view.inFlight(slot) < Math.ceil(this.#perWeight * weight);
  }

  /** Counts a new request. */
  picked(): void {
    this.#inFlight += 1;
  }

  /**
   * Removes a finished request from the count.
   *
   * @param view - The endpoints.
   * @param slot - Slot of its endpoint.
   */
  ended(view: EndpointView, slot: Slot): void {
    if (view.weight(slot) > 0) this.#inFlight -= 1;
  }

  #count(view: EndpointView): void {
    this.#inFlight = 0;
    this.#weights = 0;
    for (const slot of view.slots) {
      const weight = view.weight(slot);
      if (weight === 0) continue;
      this.#weights += weight;
      this.#inFlight += view.inFlight(slot);
    }
  }
}

/**
 * Validates a seed.
 *
 * @param seed - The seed.
 * @returns The seed.
 * @throws InvalidArgumentError when it is not an integer of 32 bits.
 */
export function checkSeed(seed: number): number {
  if (Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32) return seed;
  throw new InvalidArgumentError(
    `seed is ${describeValue(seed)}: it must be a whole number from 0 to 4294967295`,
  );
}
