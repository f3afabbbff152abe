/**
 * Minimal health policy for callers that run their own checks: it stores what the caller reports for each endpoint.
 */

import { parseChoice } from '@synod/core';
import type { Health, HealthVerdicts } from './health.js';
import type { Slot } from './slot.js';

/** Settings of {@link HealthMarks}. */
export interface HealthMarksOptions {
  /** Whether a new endpoint is healthy until the caller marks it. Default `true`. */
  readonly newcomersHealthy?: boolean;
  /**
   * What to do while all endpoints are unhealthy.
   *
   * - `fail` (default): pick none.
   * - `panic`: use all of them, because a broken health check is more likely than the failure of all endpoints.
   */
  readonly whenAllUnhealthy?: 'fail' | 'panic';
}

/**
 * Health policy in which the caller marks each endpoint as healthy or unhealthy.
 *
 * @example
 * ```ts
 * const health = new HealthMarks();
 * const balancer = new Balancer({ endpoints, strategy, health });
 * health.set('n2', false); // no picks of n2 from now on
 * ```
 */
export class HealthMarks implements Health {
  readonly #newcomersHealthy: boolean;
  readonly #usesAllInPanic: boolean;
  readonly #unhealthy = new Set<string>();
  #verdicts: HealthVerdicts | undefined;
  #inPanic = false;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError that names the first invalid option.
   */
  constructor({ newcomersHealthy = true, whenAllUnhealthy = 'fail' }: HealthMarksOptions = {}) {
    parseChoice(newcomersHealthy, 'newcomersHealthy', [true, false]);
    parseChoice(whenAllUnhealthy, 'whenAllUnhealthy', ['fail', 'panic']);
    this.#newcomersHealthy = newcomersHealthy;
    this.#usesAllInPanic = whenAllUnhealthy === 'panic';
  }

  /**
   * Marks an endpoint as healthy or unhealthy. Its requests in flight are not affected.
   *
   * @param id - Id of the endpoint.
   * @param healthy - `false` to stop picking it, `true` to allow it again.
   * @returns `false` when no endpoint of the set has this id, for example because the endpoint left the set during a
   * check.
   * @throws InvalidArgumentError when `healthy` is not a boolean.
   */
  set(id: string, healthy: boolean): boolean {
    parseChoice(healthy, 'healthy', [true, false]);
    const slot = this.#verdicts?.slotOf(id);
    if (slot === undefined) return false;
    if (healthy) this.#unhealthy.delete(id);
    else this.#unhealthy.add(id);
    if (this.#isPanic() === this.#inPanic) this.#write(slot);
    else this.#writeAll();
    return true;
  }

  /**
   * Returns the last mark of an endpoint.
   *
   * @param id - Id of the endpoint.
   * @returns `false` for an endpoint that is not in the set.
   */
  isHealthy(id: string): boolean {
    return this.#verdicts?.slotOf(id) !== undefined && !this.#unhealthy.has(id);
  }

  /** {@inheritDoc Health.update} */
  update(verdicts: HealthVerdicts): void {
    this.#verdicts = verdicts;
    for (const id of this.#unhealthy) if (verdicts.slotOf(id) === undefined) this.#unhealthy.delete(id);
    for (const slot of verdicts.added) {
      if (this.#newcomersHealthy) this.#unhealthy.delete(verdicts.idOf(slot));
      else this.#unhealthy.add(verdicts.idOf(slot));
    }
    this.#writeAll();
  }

  /** Does nothing: marks do not depend on time. */
  advance(): void {}

  #writeAll(): void {
    this.#inPanic = this.#isPanic();
    for (const slot of this.#verdicts?.slots ?? []) this.#write(slot);
  }

  #write(slot: Slot): void {
    const verdicts = this.#verdicts;
    const fit = this.#inPanic || !this.#unhealthy.has(verdicts?.idOf(slot) ?? '');
    verdicts?.setShare(slot, fit ? 1 : 0);
  }

  #isPanic(): boolean {
    return this.#usesAllInPanic && this.#unhealthy.size === this.#verdicts?.slots.length;
  }
}
