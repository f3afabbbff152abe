/**
 * Weighted least request: weighted round robin whose weights decrease with the requests in flight. This is what Envoy's
 * least-request balancer does for endpoints of unequal weight (API `LeastRequestLbConfig.active_request_bias`), except
 * that all weights are recomputed for each pick.
 */
import { describeValue, InvalidArgumentError } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { FailurePenalty, type FailurePenaltyOptions } from './failure-penalty.js';
import type { Outcome, PickContext } from './pick.js';
import { noSlot, type Slot } from './slot.js';
import { SmoothTurns } from './smooth-turns.js';
import type { Strategy } from './strategy.js';
import { isNumber } from './value-checks.js';

/** Settings of {@link WeightedLeastRequest}. */
export interface WeightedLeastRequestOptions extends FailurePenaltyOptions {
  /**
   * How strongly requests in flight reduce a weight, 0 to 100. With 0, the strategy is plain smooth weighted round
   * robin. Greater values make it behave more like `LeastRequest`. Default 1.
   */
  readonly bias?: number;
}

/**
 * Smooth weighted round robin with the weights w / (a + f + 1)^bias, where a is the number of requests in flight and f
 * the decaying count of recent failures.
 *
 * @remarks Idle endpoints share requests by weight, whereas `LeastRequest` and `PowerOfChoices` would send all requests
 *   to the endpoint with the greatest weight. Busy endpoints get fewer requests. A pick visits all endpoints.
 */
export class WeightedLeastRequest implements Strategy {
  readonly name = 'weighted least request';
  readonly scoreMeaning =
    'current weight, which grows by weight / (requests in flight + failures + 1)^bias, the highest wins';
  readonly #bias: number;
  readonly #penalty: FailurePenalty;
  readonly #turns = new SmoothTurns();
  readonly #weightOf = (slot: Slot): number => this.#weight(slot);
  #view: EndpointView | undefined;
  #nowMs = 0;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor(options: WeightedLeastRequestOptions = {}) {
    this.#bias = checkBias(options.bias ?? 1);
    this.#penalty = new FailurePenalty(options);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#turns.update(view);
    this.#penalty.update(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation }: PickContext, nowMs: number): Slot {
    this.#nowMs = nowMs;
    return this.#view === undefined ? noSlot : this.#turns.next(this.#view, this.#weightOf, explanation);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], _latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#penalty.add(slot, nowMs);
  }

  #weight(slot: Slot): number {
    const view = this.#view;
    if (view === undefined) return 0;
    return (
      view.weight(slot) / busyness(view.inFlight(slot) + this.#penalty.of(slot, this.#nowMs), this.#bias)
    );
  }
}

/**
 * Returns (active + 1)^bias, by which an endpoint's weight is divided to account for its requests in flight.
 *
 * @param active - Requests in flight.
 * @param bias - The exponent.
 */
export function busyness(active: number, bias: number): number {
  return bias === 1 ? active + 1 : (active + 1) ** bias;
}

/**
 * Validates an exponent.
 *
 * @param bias - The exponent.
 * @returns The exponent.
 * @throws InvalidArgumentError when it is not from 0 to 100.
 */
export function checkBias(bias: number): number {
  if (isNumber(bias, 0, 100)) return bias;
  throw new InvalidArgumentError(`bias is ${describeValue(bias)}: it must be a number from 0 to 100`);
}
