/**
 * Priority tiers: the first tier gets all requests while enough of its endpoints are available; otherwise requests
 * spill over to the next tier. The formula is Envoy's ("Priority levels" in its documentation). If a fraction h of a
 * tier's endpoints is available, the tier can take min(1, 1.4 h) of all requests. Each tier takes the requests that
 * remain after the earlier tiers, up to this limit. If all tiers together cannot take all requests, the load is divided
 * in proportion to what each can take.
 */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import { type EndpointGroup, EndpointGroups, healthOf } from './endpoint-groups.js';
import type { EndpointView } from './endpoint-view.js';
import type { Outcome, PickContext } from './pick.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { checkRandom, isNumber } from './value-checks.js';

/** Settings of {@link PriorityTiers}. */
export interface PriorityTiersOptions {
  /** Creates the strategy that chooses within a tier. */
  readonly strategy: (priority: number) => Strategy;
  /** Random source for the choice of the tier. */
  readonly random: Random;
  /** Assumed ratio of a tier's capacity to the capacity that it needs, 1 to 100. Default 1.4. */
  readonly overprovisioning?: number;
}

/**
 * Groups endpoints into tiers by their `priority`; 0 is preferred.
 *
 * @example
 * ```ts
 * const strategy = new PriorityTiers({ random, strategy: () => new PowerOfChoices({ random }) });
 * const endpoints = [{ id: 'near' }, { id: 'far', priority: 1 }];
 * const balancer = new Balancer({ endpoints, strategy });
 * ```
 */
export class PriorityTiers implements Strategy {
  readonly name: string;
  readonly scoreMeaning: string;
  readonly #first: Strategy;
  readonly #random: Random;
  readonly #overprovisioning: number;
  readonly #groups: EndpointGroups<number>;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when `overprovisioning` is out of range.
   */
  constructor({ strategy, random, overprovisioning = 1.4 }: PriorityTiersOptions) {
    const first = strategy(0);
    this.#first = first;
    this.name = `${first.name} within tiers`;
    this.scoreMeaning = first.scoreMeaning;
    checkRandom(random);
    this.#random = random;
    this.#overprovisioning = checkOverprovisioning(overprovisioning);
    this.#groups = new EndpointGroups(strategy, ({ priority = 0 }) => priority);
  }

  /** {@inheritDoc Strategy.check} */
  check(weights: readonly number[]): void {
    // It is enough to check the whole set, because each group is a subset of it.
    this.#first.check?.(weights);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#groups.update(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose(context: PickContext, nowMs: number): Slot {
    const tiers = this.#groups.all;
    const drawn = drawTier(tiers, this.#overprovisioning, this.#random.float());
    const found = tiers[drawn]?.strategy.choose(context, nowMs) ?? noSlot;
    return found === noSlot ? chooseInOrder(tiers, drawn, context, nowMs) : found;
  }

  /** {@inheritDoc Strategy.picked} */
  picked(slot: Slot, nowMs: number): void {
    this.#groups.picked(slot, nowMs);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number): void {
    this.#groups.ended(slot, result, latencyMs, nowMs);
  }

  /** Returns the fraction of the requests that each tier gets now, in the order of their priorities. */
  loads(): readonly number[] {
    return tierLoads(this.#groups.all.map((tier) => healthOf(tier, this.#overprovisioning)));
  }
}

/**
 * Divides the requests among tiers.
 *
 * @param healths - Fraction of all requests that each tier can take, 0 to 1, in the order of the tiers.
 * @returns Fractions whose sum is 1, or all 0 when no tier can take any request.
 */
export function tierLoads(healths: readonly number[]): readonly number[] {
  const total = Math.min(
    1,
    healths.reduce((sum, health) => sum + health, 0),
  );
  let left = 1;
  return healths.map((health) => {
    const load = total === 0 ? 0 : Math.min(left, health / total);
    left -= load;
    return load;
  });
}

/**
 * Tries all other groups in order, because a request may exclude all endpoints of the group that was drawn.
 *
 * @param groups - The groups.
 * @param tried - Index of the group that was already tried.
 * @param context - Context of the pick.
 * @param nowMs - Time in milliseconds.
 */
export function chooseInOrder(
  groups: readonly EndpointGroup<unknown>[],
  tried: number,
  context: PickContext,
  nowMs: number,
): Slot {
  for (let place = 0; place < groups.length; place++) {
    const found = place === tried ? noSlot : (groups[place]?.strategy.choose(context, nowMs) ?? noSlot);
    if (found !== noSlot) return found;
  }
  return noSlot;
}

/**
 * Validates an overprovisioning factor.
 *
 * @param factor - The factor.
 * @returns The factor.
 * @throws InvalidArgumentError when it is not from 1 to 100.
 */
export function checkOverprovisioning(factor: number): number {
  if (isNumber(factor, 1, 100)) return factor;
  throw new InvalidArgumentError(
    `overprovisioning is ${describeValue(factor)}: it must be a number from 1 to 100`,
  );
}

/** Draws a tier with the probabilities of {@link tierLoads}, without allocating an array. */
function drawTier(tiers: readonly EndpointGroup<number>[], overprovisioning: number, point: number): number {
  let total = 0;
  for (let place = 0; place < tiers.length; place++) {
    const tier = tiers[place];
    if (tier !== undefined) total += healthOf(tier, overprovisioning);
  }
  let left = point * Math.min(1, total);
  let last = 0;
  for (let place = 0; place < tiers.length; place++) {
    const tier = tiers[place];
    const health = tier === undefined ? 0 : healthOf(tier, overprovisioning);
    if (health === 0) continue;
    last = place;
    left -= health;
    if (left < 0) break;
  }
  return last;
}
