/**
 * Schedules active health checks and decides from their results whether each endpoint is healthy. The caller sends the
 * checks and supplies the time.
 */
import type { Random } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import {
  MonotonicClock,
  parseArray,
  parseChoice,
  parseInteger,
  parseKnown,
  parseNumber,
  type Resolved,
} from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { checkDelay } from '../value-checks.js';

/** Settings of {@link ActiveChecks}. */
export interface ActiveChecksOptions {
  /** Randomizes the time of each check, so that clients do not all check at once. Default: a random seed. */
  readonly random?: Random | undefined;
  /** Time from the end of one check of an endpoint to the start of the next, in milliseconds. Default 2,000. */
  readonly intervalMs?: number | undefined;
  /** Maximum random deviation from `intervalMs`, as a fraction from 0 to 1. Default 0.2. */
  readonly jitterShare?: number | undefined;
  /** Failed checks in a row that make an endpoint unhealthy. Default 3. */
  readonly failuresToFall?: number | undefined;
  /** Successful checks in a row that make an endpoint healthy again. Default 2. */
  readonly successesToRise?: number | undefined;
}

/** Names of all {@link ActiveChecksOptions}. */
export const activeChecksNames = ['random', 'intervalMs', 'jitterShare', 'failuresToFall', 'successesToRise'];

interface Checked {
  readonly id: string;
  dueMs: number;
  /** Whether a check is in flight. */
  isInProgress: boolean;
  isHealthy: boolean;
  /** Number of consecutive check results that contradict the endpoint's current health state. */
  contraryResults: number;
}

/**
 * Schedules active health checks and decides from their results whether each endpoint is healthy. For HTTP, use the option
 * `healthCheck` of `balancedFetch` instead, which also sends them.
 *
 * @example
 * ```ts
 * declare const health: EndpointHealth;
 * declare function isAnswering(id: string): Promise<boolean>;
 *
 * const checks = new ActiveChecks();
 * checks.update(['n1', 'n2'], performance.now());
 * async function check(id: string) {
 *   const verdict = checks.answered(id, await isAnswering(id), performance.now());
 *   if (verdict !== undefined) health.mark(id, verdict === 'healthy', performance.now());
 * }
 * setInterval(() => checks.due(performance.now()).forEach(check), 100);
 * ```
 */
export class ActiveChecks {
  readonly #settings: Resolved<ActiveChecksOptions>;
  readonly #endpoints = new Map<string, Checked>();
  /** The endpoints that have no check in flight. */
  #waiting = new Timetable<Checked>();
  readonly #clock = new MonotonicClock();

  /** @throws InvalidArgumentError that names the first option that is out of range. */
  constructor(options: ActiveChecksOptions = {}) {
    this.#settings = settleActiveChecks(parseKnown(options, 'options', activeChecksNames));
  }

  /**
   * Replaces the set of endpoints. Endpoints that remain in the set keep their health state. New endpoints count as
   * healthy and are due for a check immediately.
   *
   * @param ids - Ids of all endpoints.
   */
  update(ids: readonly string[], nowMs: number): void {
    const dueMs = this.#clock.lenientAt(nowMs);
    const wanted = new Set(parseArray(ids, 'ids'));
    for (const id of this.#endpoints.keys()) if (!wanted.has(id)) this.#endpoints.delete(id);
    for (const id of wanted) {
      if (!this.#endpoints.has(id))
        this.#endpoints.set(id, { id, dueMs, isInProgress: false, isHealthy: true, contraryResults: 0 });
    }
    this.#waiting = new Timetable();
    for (const checked of this.#endpoints.values())
      if (!checked.isInProgress) this.#waiting.put(checked.dueMs, checked);
  }

  /** Returns the endpoints to check now. An endpoint is not returned again until {@link answered} is called for it. */
  due(nowMs: number): readonly string[] {
    const steadyMs = this.#clock.lenientAt(nowMs);
    const due: string[] = [];
    while (this.#waiting.nextAt <= steadyMs) {
      const checked = this.#waiting.take();
      if (checked === undefined) break;
      checked.isInProgress = true;
      due.push(checked.id);
    }
    return due;
  }

  /** Time of the next check, in milliseconds; `undefined` while none is scheduled. */
  get nextDueMs(): number | undefined {
    return this.#waiting.size === 0 ? undefined : this.#clock.readingAt(this.#waiting.nextAt);
  }

  /**
   * Records the result of a check.
   *
   * @param good - Whether the check succeeded. A timeout is a failure.
   * @returns The new health state if this result changed it. `undefined` otherwise, and for an endpoint that is not in
   *   the set or has no check in flight.
   */
  answered(id: string, good: boolean, nowMs: number): 'healthy' | 'unhealthy' | undefined {
    parseChoice(good, 'good', [true, false]);
    const steadyMs = this.#clock.lenientAt(nowMs);
    const checked = this.#endpoints.get(id);
    if (checked === undefined || !checked.isInProgress) return undefined;
    const { random, intervalMs, jitterShare, failuresToFall, successesToRise } = this.#settings;
    checked.isInProgress = false;
    checked.dueMs = steadyMs + intervalMs * (1 + jitterShare * (2 * random.float() - 1));
    this.#waiting.put(checked.dueMs, checked);
    if (good === checked.isHealthy) {
      checked.contraryResults = 0;
      return undefined;
    }
    checked.contraryResults++;
    if (checked.contraryResults < (checked.isHealthy ? failuresToFall : successesToRise)) return undefined;
    checked.isHealthy = good;
    checked.contraryResults = 0;
    return good ? 'healthy' : 'unhealthy';
  }

  /** Returns whether an endpoint is healthy; `undefined` if it is not in the set. */
  isHealthy(id: string): boolean | undefined {
    return this.#endpoints.get(id)?.isHealthy;
  }
}

/**
 * Fills in the defaults.
 *
 * @param prefix - Precedes the name of an option in an error message.
 * @throws InvalidArgumentError that names the first option that is out of range.
 */
export function settleActiveChecks(options: ActiveChecksOptions, prefix = ''): Resolved<ActiveChecksOptions> {
  return {
    random: randomOrDefault(options.random),
    intervalMs: checkDelay(`${prefix}intervalMs`, options.intervalMs ?? 2_000),
    jitterShare: parseNumber(options.jitterShare ?? 0.2, `${prefix}jitterShare`, 0, 1),
    failuresToFall: parseInteger(options.failuresToFall ?? 3, `${prefix}failuresToFall`, 1),
    successesToRise: parseInteger(options.successesToRise ?? 2, `${prefix}successesToRise`, 1),
  };
}
