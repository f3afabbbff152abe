/**
 * Base class of the hashing strategies. Each strategy defines an order of preference among the endpoints for a key.
 * This class hashes the key and picks the first endpoint in that order that is below the load bound.
 */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { hashKey } from './hash.js';
import { checkSeed, type HashOptions, LoadBound } from './load-bound.js';
import type { PickContext } from './pick.js';
import type { PickExplanation } from './pick-explanation.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { checkRandom } from './value-checks.js';

/** A strategy that maps keys to endpoints. */
export abstract class Hashing implements Strategy {
  /** {@inheritDoc Strategy.name} */
  abstract readonly name: string;
  /** {@inheritDoc Strategy.scoreMeaning} */
  readonly scoreMeaning: string =
    'distance from the position of the key, the nearest below its load limit wins';
  /** Seed of the hashes. Clients that should map keys to the same endpoints need the same seed. */
  protected readonly seed: number;
  /**
   * Limits the load of each endpoint.
   *
   * @internal
   */
  protected readonly bound: LoadBound;
  readonly #random: Random;
  #view: EndpointView | undefined;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor({ random, seed = 0, loadFactor }: HashOptions) {
    checkRandom(random);
    this.#random = random;
    this.seed = checkSeed(seed);
    this.bound = new LoadBound(loadFactor);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.arrange(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ key, explanation }: PickContext): Slot {
    const view = this.#view;
    if (view === undefined || view.slots.length === 0) return noSlot;
    this.bound.prepare(view);
    const hash = key === undefined ? this.#random.uint32() | 0 : hashKey(key, this.seed);
    const found = this.find(view, hash, explanation);
    return found === noSlot ? this.#search(view) : found;
  }

  /** {@inheritDoc Strategy.picked} */
  picked(): void {
    this.bound.picked();
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot): void {
    if (this.#view !== undefined) this.bound.ended(this.#view, slot);
  }

  /**
   * Builds the strategy's table from the endpoints that are not drained. The table ignores health, so that a change in
   * one endpoint's health does not move the keys of other endpoints.
   */
  protected abstract arrange(view: EndpointView): void;

  /** Returns the first endpoint below the load bound, in the key's order of preference. */
  protected abstract find(view: EndpointView, hash: number, explanation: PickExplanation | undefined): Slot;

  /**
   * Searches all endpoints for one that is below the load bound. This fallback is needed because an endpoint with a
   * very small weight may have no entry in the table.
   */
  #search(view: EndpointView): Slot {
    for (const slot of view.slots) if (this.bound.accepts(view, slot)) return slot;
    return noSlot;
  }
}
