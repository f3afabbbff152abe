/**
 * Pool of recent probe answers. An answer is removed when it is too old, has been used often enough, or is discarded
 * (Prequal, §4).
 */
import type { PickExplanation } from './pick-explanation.js';
import type { Slot } from './slot.js';

/** An answer in the pool. */
export interface Probe {
  /** Slot of the endpoint that answered. */
  readonly slot: Slot;
  /** Requests in flight at the endpoint: the reported number plus the requests sent to it since the report. */
  inFlight: number;
  /** Reported latency in milliseconds. */
  readonly latencyMs: number;
  /** Time at which the answer arrived, in milliseconds. */
  readonly atMs: number;
  /** Number of picks that used the answer. */
  uses: number;
  /** Maximum number of picks that may use the answer. */
  readonly usesMost: number;
}

/** Settings of a pool. */
export interface ProbePoolOptions {
  /** Maximum number of answers. */
  readonly size: number;
  /** Age at which an answer is removed, in milliseconds. */
  readonly ageMs: number;
  /** Fraction of recent answers that count as cold. */
  readonly coldShare: number;
}

/** Number of recent answers from which the threshold between cold and hot is computed. */
const recentMost = 128;
/** Above any latency in milliseconds, so that a hot endpoint ranks behind every cold one. */
const hotScore = 1e9;

/** The pool, with the oldest answer first. */
export class ProbePool {
  readonly #options: ProbePoolOptions;
  readonly #probes: Probe[] = [];
  /** Ring buffer with the number of requests in flight that each recent answer reported. */
  readonly #recent = new Float64Array(recentMost);
  readonly #sorted = new Float64Array(recentMost);
  #recentCount = 0;
  #threshold: number | undefined;
  #removesOldest = true;

  /** @param options - Settings. */
  constructor(options: ProbePoolOptions) {
    this.#options = options;
  }

  /** Maximum number of answers. */
  get size(): number {
    return this.#options.size;
  }

  /** Current number of answers. */
  get count(): number {
    return this.#probes.length;
  }

  /**
   * Adds an answer. If the pool is full, the oldest one is removed.
   *
   * @param probe - The answer.
   */
  add(probe: Probe): void {
    if (this.#probes.length >= this.#options.size) this.#probes.shift();
    this.#probes.push(probe);
    this.#recent[this.#recentCount % recentMost] = probe.inFlight;
    this.#recentCount += 1;
    this.#threshold = undefined;
  }

  /**
   * Removes all answers that do not match.
   *
   * @param keeps - Returns whether to keep an answer.
   */
  retain(keeps: (probe: Probe) => boolean): void {
    this.#probes.splice(0, this.#probes.length, ...this.#probes.filter(keeps));
  }

  /**
   * Removes expired answers.
   *
   * @param nowMs - Time in milliseconds.
   */
  forget(nowMs: number): void {
    let [oldest] = this.#probes;
    while (oldest !== undefined && nowMs - oldest.atMs >= this.#options.ageMs) {
      this.#probes.shift();
      [oldest] = this.#probes;
    }
  }

  /**
   * Returns the cold answer with the lowest latency or, if all answers are hot, the one with the fewest requests in
   * flight.
   *
   * @param isFit - Returns whether the endpoint of an answer can be picked.
   * @param explanation - Receives the scores.
   */
  best(isFit: (probe: Probe) => boolean, explanation: PickExplanation | undefined): Probe | undefined {
    let best: Probe | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const probe of this.#probes) {
      if (!isFit(probe)) continue;
      const score = this.#score(probe);
      explanation?.consider(probe.slot, score);
      if (score >= least) continue;
      best = probe;
      least = score;
    }
    return best;
  }

  /**
   * Counts a request that is sent to the endpoint of an answer.
   *
   * @param probe - The answer.
   */
  use(probe: Probe): void {
    probe.inFlight += 1;
    probe.uses += 1;
    if (probe.uses >= probe.usesMost) this.#remove(probe);
  }

  /** Removes an answer, alternately the oldest and the worst. */
  removeNext(): void {
    this.#removesOldest = !this.#removesOldest;
    let worst: Probe | undefined = this.#probes[0];
    if (worst === undefined) return;
    if (!this.#removesOldest) {
      for (const probe of this.#probes) if (this.#score(probe) > this.#score(worst)) worst = probe;
    }
    this.#remove(worst);
  }

  #score({ inFlight, latencyMs }: Probe): number {
    return inFlight > this.#hotFrom() ? hotScore + inFlight : latencyMs;
  }

  #hotFrom(): number {
    if (this.#threshold !== undefined) return this.#threshold;
    const count = Math.min(this.#recentCount, recentMost);
    const sorted = this.#sorted.subarray(0, count);
    sorted.set(this.#recent.subarray(0, count));
    sorted.sort();
    const place = Math.max(0, Math.ceil(this.#options.coldShare * count) - 1);
    this.#threshold = sorted[place] ?? 0;
    return this.#threshold;
  }

  #remove(probe: Probe): void {
    this.#probes.splice(this.#probes.indexOf(probe), 1);
  }
}
