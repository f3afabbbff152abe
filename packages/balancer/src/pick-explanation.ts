/**
 * Explains a pick: which endpoints were compared, and why others were not. Requests without an explanation object have
 * no overhead.
 */
import type { Endpoint } from './endpoint.js';
import type { Slot } from './slot.js';

/** An endpoint that the strategy compared. */
export interface ScoredEndpoint {
  /** Id of the endpoint. */
  readonly id: string;
  /** Score of the endpoint; {@link PickExplanation.scoreMeaning} explains the number. */
  readonly score: number;
}

/** An endpoint that could not be picked. */
export interface SkippedEndpoint {
  /** Id of the endpoint. */
  readonly id: string;
  /** See {@link NoEndpoint.reason}. */
  readonly reason: 'drained' | 'unavailable' | 'excluded';
}

/**
 * Explanation of one pick. Pass this object as `explanation` in the pick's context. Each pick overwrites its contents.
 *
 * @example
 * ```ts
 * const explanation = new PickExplanation();
 * balancer.pick({ nowMs: 0, explanation });
 * console.log(explanation.toString());
 * // power of choices picked n2; (requests in flight + failures + 1)^bias / weight, the lowest wins: n1 3, n2 1; skipped: n3 (unavailable)
 * ```
 */
export class PickExplanation {
  #strategy = '';
  #scoreMeaning = '';
  #picked: string | undefined;
  readonly #slots: Slot[] = [];
  readonly #scores: number[] = [];
  #scored: readonly ScoredEndpoint[] = [];
  #skipped: readonly SkippedEndpoint[] = [];

  /** Name of the strategy. */
  get strategy(): string {
    return this.#strategy;
  }

  /** Meaning of the scores, and whether the lowest or the highest wins. */
  get scoreMeaning(): string {
    return this.#scoreMeaning;
  }

  /** Id of the picked endpoint; `undefined` when there was none. */
  get picked(): string | undefined {
    return this.#picked;
  }

  /**
   * Endpoints that the strategy compared, in the order of comparison. Ring hash and Maglev list the chosen endpoint and
   * those that were skipped before it.
   */
  get scored(): readonly ScoredEndpoint[] {
    return this.#scored;
  }

  /** Endpoints that could not be picked. */
  get skipped(): readonly SkippedEndpoint[] {
    return this.#skipped;
  }

  /**
   * Records that an endpoint was compared. Called by strategies.
   *
   * @param slot - Slot of the endpoint.
   * @param score - Score of the endpoint.
   */
  consider(slot: Slot, score: number): void {
    this.#slots.push(slot);
    this.#scores.push(score);
  }

  /** Removes all records. Called by balancers. */
  clear(): void {
    this.#slots.length = 0;
    this.#scores.length = 0;
  }

  /**
   * Stores the result of the pick. Called by balancers.
   *
   * @param strategy - Name of the strategy, and meaning of its scores.
   * @param picked - The picked endpoint.
   * @param idOf - Returns the id of an endpoint by its slot.
   * @param skipped - Endpoints that could not be picked.
   */
  conclude(
    strategy: { readonly name: string; readonly scoreMeaning: string },
    picked: Endpoint | undefined,
    idOf: (slot: Slot) => string,
    skipped: readonly SkippedEndpoint[],
  ): void {
    this.#strategy = strategy.name;
    this.#scoreMeaning = strategy.scoreMeaning;
    this.#picked = picked?.id;
    this.#scored = this.#slots.map((slot, place) => ({
      id: idOf(slot),
      score: this.#scores[place] ?? Number.NaN,
    }));
    this.#skipped = skipped;
  }

  /** Returns the explanation as one sentence. */
  toString(): string {
    const scores = this.#scored.map(({ id, score }) => `${id} ${Number(score.toPrecision(4))}`);
    const parts = [`${this.#strategy} picked ${this.#picked ?? 'none'}`];
    if (scores.length > 0) parts.push(`${this.#scoreMeaning}: ${scores.join(', ')}`);
    if (this.#skipped.length > 0) {
      parts.push(`skipped: ${this.#skipped.map(({ id, reason }) => `${id} (${reason})`).join(', ')}`);
    }
    return parts.join('; ');
  }
}
