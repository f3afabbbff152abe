/**
 * Locality-aware load balancing: requests stay in their locality, such as a zone, as long as the load stays balanced,
 * and spill over to other localities when local endpoints fail. It implements two rules of Envoy's documentation: "Zone
 * aware routing" for requests whose locality is known, and "Locality weighted load balancing" for the others.
 */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import { type EndpointGroup, EndpointGroups, healthOf } from './endpoint-groups.js';
import type { EndpointView } from './endpoint-view.js';
import type { Outcome, PickContext } from './pick.js';
import { checkOverprovisioning, chooseInOrder } from './priority-tiers.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { checkRandom, isNumber } from './value-checks.js';

/** Settings of {@link LocalityTiers}. */
export interface LocalityTiersOptions {
  /** Creates the strategy that chooses within a locality. */
  readonly strategy: (locality: string) => Strategy;
  /** Random source for the choice of the locality. */
  readonly random: Random;
  /**
   * Rate of requests that each locality sends, in any unit. If a locality's share of the requests exceeds its share of
   * the total capacity, the excess goes to other localities, so that all endpoints are equally loaded. Default: all
   * requests stay in their locality while enough of its endpoints are available.
   */
  readonly callers?: Readonly<Record<string, number>>;
  /** Assumed ratio of a locality's capacity to the capacity that it needs, 1 to 100. Default 1.4. */
  readonly overprovisioning?: number;
}

/** Groups endpoints by their `locality` and prefers the locality in `context.locality`. */
export class LocalityTiers implements Strategy {
  readonly name: string;
  readonly scoreMeaning: string;
  readonly #first: Strategy;
  readonly #random: Random;
  readonly #callers: ReadonlyMap<string, number> | undefined;
  readonly #overprovisioning: number;
  readonly #groups: EndpointGroups<string>;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when a number is out of range.
   */
  constructor({ strategy, random, callers, overprovisioning = 1.4 }: LocalityTiersOptions) {
    const first = strategy('');
    this.#first = first;
    this.name = `${first.name} within localities`;
    this.scoreMeaning = first.scoreMeaning;
    checkRandom(random);
    this.#random = random;
    this.#callers = callers === undefined ? undefined : shares(callers);
    this.#overprovisioning = checkOverprovisioning(overprovisioning);
    this.#groups = new EndpointGroups(strategy, ({ locality = '' }) => locality);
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
    const groups = this.#groups.all;
    const drawn = this.#draw(groups, context.locality);
    const found = groups[drawn]?.strategy.choose(context, nowMs) ?? noSlot;
    return found === noSlot ? chooseInOrder(groups, drawn, context, nowMs) : found;
  }

  /** {@inheritDoc Strategy.picked} */
  picked(slot: Slot, nowMs: number): void {
    this.#groups.picked(slot, nowMs);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number): void {
    this.#groups.ended(slot, result, latencyMs, nowMs);
  }

  #draw(groups: readonly EndpointGroup<string>[], locality: string | undefined): number {
    let local = -1;
    for (let place = 0; place < groups.length; place++) if (groups[place]?.key === locality) local = place;
    const localGroup = groups[local];
    if (localGroup === undefined) return this.#drawBy(groups, -1, this.#fitWeight);
    if (this.#callers === undefined) {
      const staysLocal = this.#random.float() < healthOf(localGroup, this.#overprovisioning);
      return staysLocal ? local : this.#drawBy(groups, local, this.#fitWeight);
    }
    let total = 0;
    for (let place = 0; place < groups.length; place++) total += groups[place]?.weight ?? 0;
    this.#total = total;
    const sent = this.#callers.get(localGroup.key) ?? 0;
    const room = localGroup.weight / total;
    if (room >= sent || this.#random.float() * sent < room) return local;
    return this.#drawBy(groups, local, this.#residualWeight);
  }

  /** Sum of the effective weights of all localities, for {@link #residualWeight}. */
  #total = 0;

  /**
   * Returns the weight of a locality, reduced when too few of its endpoints are available (Envoy's `effective_weight`).
   */
  readonly #fitWeight = (group: EndpointGroup<string>): number =>
    group.ownWeight * healthOf(group, this.#overprovisioning);

  /** Returns the capacity that a locality has left after serving the requests that originate in it. */
  readonly #residualWeight = (group: EndpointGroup<string>): number =>
    Math.max(0, group.weight / this.#total - (this.#callers?.get(group.key) ?? 0));

  #drawBy(
    groups: readonly EndpointGroup<string>[],
    except: number,
    weightOf: (group: EndpointGroup<string>) => number,
  ): number {
    let total = 0;
    for (let place = 0; place < groups.length; place++) {
      const group = groups[place];
      if (group !== undefined && place !== except) total += weightOf(group);
    }
    let left = this.#random.float() * total;
    let last = except;
    for (let place = 0; place < groups.length; place++) {
      const group = groups[place];
      const weight = group === undefined || place === except ? 0 : weightOf(group);
      if (weight === 0) continue;
      last = place;
      left -= weight;
      if (left < 0) break;
    }
    return last;
  }
}

function shares(callers: Readonly<Record<string, number>>): ReadonlyMap<string, number> {
  const entries = Object.entries(callers);
  let total = 0;
  for (const [locality, sent] of entries) {
    if (!isNumber(sent, 0)) {
      throw new InvalidArgumentError(
        `the request rate for callers of ${JSON.stringify(locality)} is ${describeValue(sent)}: it must be a finite number, 0 or greater`,
      );
    }
    total += sent;
  }
  if (total === 0)
    throw new InvalidArgumentError('the request rates in callers are all 0: at least one must be above 0');
  return new Map(entries.map(([locality, sent]) => [locality, sent / total]));
}
