/**
 * Interface between a balancer and the health policy of its endpoints. Ejection, slow start, panic mode and circuit
 * breakers are implemented behind this interface. Each endpoint is identified by a small integer, its slot.
 */

import type { Slot } from '../endpoint.js';
import type { Outcome, Pick } from '../pick.js';

/**
 * The interface through which a health policy reads the state of the endpoints and sets their shares. The share of an
 * endpoint is a factor from 0 to 1 that is applied to its weight.
 */
export interface HealthVerdicts {
  /** Slots of the current set. Each update creates a new array. */
  readonly slots: readonly Slot[];
  /** Slots that the last update added. Their share is 1 until it is set. */
  readonly added: readonly Slot[];

  /** Returns the id of an endpoint. */
  idOf(slot: Slot): string;

  /** Returns the slot of an endpoint; `undefined` if it is not in the set. */
  slotOf(id: string): Slot | undefined;

  /** Returns the number of requests in flight to an endpoint. */
  inFlight(slot: Slot): number;

  /** Returns an endpoint's current share, the factor that is applied to its weight. */
  shareOf(slot: Slot): number;

  /**
   * Sets an endpoint's share, the factor that is applied to its weight. The share holds until it is set again.
   *
   * @param share - 0: must not be picked. 1: full weight. Values in between are used for slow start. Strategies without
   * weights treat every value above 0 as 1.
   * @throws InvalidArgumentError when `share` is not from 0 to 1.
   */
  setShare(slot: Slot, share: number): void;
}

/**
 * Decides on the health of endpoints. Each instance is used by a single balancer. The policy may call
 * `verdicts.setShare` at any time, during a call from the balancer or between such calls. It also decides what happens
 * when no endpoint is healthy: it can name a last resort, or give all endpoints a share above 0 (panic mode).
 */
export interface Health {
  /**
   * Called when the set has changed. Endpoints that stay keep their slot and share.
   *
   * @param verdicts - The same object in each call.
   * @param nowMs - Time in milliseconds; never decreases.
   */
  update(verdicts: HealthVerdicts, nowMs: number): void;

  /** Called with the current time before each pick, and by `Balancer.advance`. It should do only the work that is due. */
  advance(nowMs: number): void;

  /**
   * Returns the ids of endpoints that may be picked but are likely to fail. A retry goes to them only if no other
   * endpoint with a share above 0 is left. Any request that excludes endpoints counts as a retry.
   */
  suspects?(): readonly string[];

  /**
   * Chooses a fallback endpoint. Called when none of the endpoints with a share above 0 can take a request.
   *
   * @param candidates - Endpoints with the share 0, except those that have the weight 0 or that the request excludes.
   * @returns One of the candidates; `undefined` to fail the request.
   */
  lastResort?(candidates: readonly Slot[]): Slot | undefined;

  /** Returns whether an endpoint has the share 0 only because of its requests in flight. */
  isFull?(slot: Slot): boolean;

  /** Called when a request is sent to an endpoint. */
  picked?(slot: Slot, nowMs: number): void;

  /** Called by `Balancer.answered` when a response begins. {@link Health.ended} normally follows, possibly much later. */
  answered?(slot: Slot): void;

  /**
   * Called when a request has ended, unless its endpoint has left the set.
   *
   * @param latencyMs - Duration of the request in milliseconds, 0 or more.
   * @param pick - The request. If `pick.isAnswered` is true, a failure means that the response began but broke off.
   */
  ended?(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number, pick: Pick): void;

  /** Returns a short sentence for `Balancer.status()` about an endpoint's health; `undefined` if it is healthy. */
  explain?(slot: Slot): string | undefined;
}
