/** Interface between a balancer and its strategy. */

import type { Slot } from '../endpoint.js';
import type { Explanation } from '../endpoint-status.js';
import type { Outcome, Pick, PickContext } from '../pick.js';
import type { EndpointView } from '../slot-table.js';

/**
 * Chooses among endpoints. Each instance is used by a single balancer. A strategy keeps its state by {@link Slot} and
 * reads weights, availability and requests in flight from an `EndpointView`, which `update` receives. Endpoints that
 * are ejected or excluded simply have the weight 0 in the view.
 */
export interface Strategy {
  /** Name for error messages. */
  readonly name: string;

  /** Whether requests with the same key go to the same endpoint. If it is `false`, the option `keyOf` is refused. */
  readonly usesKeys?: boolean | undefined;

  /**
   * Whether the strategy applies the endpoints' `priority` itself. Otherwise an endpoint has the weight 0 in the view
   * while one with a preferred priority can take the request.
   */
  readonly usesPriority?: boolean | undefined;

  /**
   * Called when the set has changed. Slots that were in `view.slots` before keep their state; slots in `view.added`
   * start with new state.
   *
   * @param view - The same object in each call. This method must not throw: `check` refuses sets that the strategy
   * cannot handle.
   */
  update(view: EndpointView): void;

  /**
   * Validates a set before it is applied.
   *
   * @param weights - Weight of each endpoint, with the default filled in.
   * @throws InvalidArgumentError when the strategy cannot handle the set.
   */
  check?(weights: readonly number[]): void;

  /**
   * Chooses an endpoint.
   *
   * @param nowMs - Time in milliseconds; never decreases.
   * @returns A slot that has a weight above 0 in the view; {@link noSlot} when there is none.
   */
  choose(context: PickContext, nowMs: number): Slot;

  /**
   * Called after an endpoint was chosen and the request was counted as in flight. The endpoint can also be a last resort
   * that the health policy chose, which has the weight 0 in the view.
   */
  picked?(slot: Slot, nowMs: number): void;

  /**
   * Called when the caller reports with `Balancer.answered` that a successful response has begun.
   * {@link Strategy.ended} normally follows, possibly much later.
   */
  answered?(slot: Slot): void;

  /**
   * Called when a request has ended, unless its endpoint has left the set.
   *
   * @param latencyMs - Duration of the request in milliseconds, 0 or more.
   */
  ended?(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number, pick: Pick): void;

  /**
   * Returns an explanation for each endpoint whose traffic is not simply proportional to `view.weight(slot)`.
   * `Balancer.status()` shows these explanations. Must not affect later picks.
   */
  explain?(nowMs: number): ReadonlyMap<Slot, Explanation>;
}

/** Implements {@link Strategy.explain} with a function that is called for each endpoint that can be picked. */
export function explainEach(
  view: EndpointView | undefined,
  explain: (view: EndpointView, slot: Slot) => Explanation | undefined,
): ReadonlyMap<Slot, Explanation> {
  const explanations = new Map<Slot, Explanation>();
  if (view === undefined) return explanations;
  for (const slot of view.slots) {
    const explanation = view.weight(slot) > 0 ? explain(view, slot) : undefined;
    if (explanation !== undefined) explanations.set(slot, explanation);
  }
  return explanations;
}
