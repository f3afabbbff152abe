/**
 * Prequal (Wydrowski and others, "Load is not what you should balance: Introducing Prequal", NSDI 2024): probes a few
 * endpoints for their load and keeps the answers for later requests. An endpoint is hot when it has more requests in
 * flight than most others, and cold otherwise. The cold endpoint with the lowest latency is picked; if all endpoints
 * are hot, the one with the fewest requests in flight is picked. Unlike the counters of one client, probes reflect the
 * requests of all clients and everything else that slows an endpoint down.
 */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { FailurePenalty, type FailurePenaltyOptions } from './failure-penalty.js';
import type { Outcome, PickContext } from './pick.js';
import { type Probe, ProbePool } from './probe-pool.js';
import { Sample } from './sample.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { isNumber } from './value-checks.js';

/** Settings of {@link Prequal}. The defaults are the paper's. */
export interface PrequalOptions extends FailurePenaltyOptions {
  /** Random source that draws the endpoints to probe. */
  readonly random: Random;
  /** Number of probes per request, 0.1 to 100. A fractional value is the average over many requests. Default 3. */
  readonly probesPerPick?: number;
  /** Maximum number of answers in the pool, 2 to 1000. Default 16. */
  readonly poolSize?: number;
  /** Age at which an answer is removed, in milliseconds, greater than 0. Default 1000. */
  readonly probeAgeMs?: number;
  /** Number of answers removed per request, alternately the oldest and the worst, 0 to 100. Default 1. */
  readonly removalsPerPick?: number;
  /**
   * Fraction of recent answers that count as cold, 0 to 1. With a lower value, picks depend more on the number of
   * requests in flight and less on latency. Default 2^-0.25, about 0.84.
   */
  readonly coldShare?: number;
}

/** Load that an endpoint reports. */
export interface ProbeAnswer {
  /** Requests in flight at the endpoint, from all clients. */
  readonly requestsInFlight: number;
  /** Estimated latency with this number of requests in flight, in milliseconds; see {@link ServerLoad}. */
  readonly latencyMs: number;
}

/**
 * Picks endpoints based on their answers to probes, and tells the caller which probes to send. A request does not wait
 * for the probes that it triggers: the answers to those probes serve later requests.
 *
 * @example
 * ```ts
 * const prequal = new Prequal({ random: new Random(7) });
 * const balancer = new Balancer({ endpoints, strategy: prequal });
 * const pick = balancer.pick({ nowMs });
 * for (const id of prequal.takeProbes()) send(id, (answer, nowMs) => prequal.answered(id, answer, nowMs));
 * ```
 */
export class Prequal implements Strategy {
  readonly name = 'Prequal';
  readonly scoreMeaning = 'latency in ms if cold, 1e9 + requests in flight if hot, the lowest wins';
  readonly #random: Random;
  readonly #probesPerPick: number;
  readonly #removalsPerPick: number;
  readonly #pool: ProbePool;
  readonly #penalty: FailurePenalty;
  readonly #one: Sample;
  /** Number of probes that past requests have triggered and that are not sent yet. Can be fractional. */
  #dueProbes = 0;
  #removals = 0;
  /**
   * Offset between the balancer's monotonic time (used for picks) and the caller's clock (used for probe answers).
   */
  #offsetMs = 0;
  #view: EndpointView | undefined;
  readonly #slotById = new Map<string, Slot>();
  readonly #isFit = ({ slot }: Probe): boolean => (this.#view?.weight(slot) ?? 0) > 0;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor(options: PrequalOptions) {
    const { random, probesPerPick = 3, poolSize = 16, probeAgeMs = 1000 } = options;
    const { removalsPerPick = 1, coldShare = 2 ** -0.25 } = options;
    check('probesPerPick', probesPerPick, 0.1, 100);
    check('poolSize', poolSize, 2, 1000);
    check('probeAgeMs', probeAgeMs, Number.MIN_VALUE, Number.MAX_VALUE);
    check('removalsPerPick', removalsPerPick, 0, 100);
    check('coldShare', coldShare, 0, 1);
    this.#random = random;
    this.#probesPerPick = probesPerPick;
    this.#removalsPerPick = removalsPerPick;
    this.#pool = new ProbePool({ size: Math.floor(poolSize), ageMs: probeAgeMs, coldShare });
    this.#penalty = new FailurePenalty(options);
    this.#one = new Sample(random, 1);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#penalty.update(view);
    this.#slotById.clear();
    for (const slot of view.slots) this.#slotById.set(view.idOf(slot), slot);
    const added = new Set(view.added);
    this.#pool.retain(({ slot }) => !added.has(slot) && this.#slotById.get(view.idOf(slot)) === slot);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation, nowMs: readingMs }: PickContext, nowMs: number): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    if (isNumber(readingMs, -Number.MAX_VALUE)) this.#offsetMs = nowMs - readingMs;
    this.#dueProbes = Math.min(this.#dueProbes + this.#probesPerPick, 2 * this.#pool.size);
    this.#pool.forget(nowMs);
    const best = this.#pool.count < 2 ? undefined : this.#pool.best(this.#isFit, explanation);
    const slot = best?.slot ?? (this.#one.draw(view) > 0 ? (this.#one.slots[0] ?? noSlot) : noSlot);
    if (best !== undefined) this.#pool.use(best);
    this.#removals += this.#removalsPerPick;
    for (; this.#removals >= 1; this.#removals--) this.#pool.removeNext();
    return slot;
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], _latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#penalty.add(slot, nowMs);
  }

  /**
   * Returns the endpoints to probe now, each at most once. The number depends on the requests since the last call.
   *
   * @returns Ids of the endpoints.
   */
  takeProbes(): readonly string[] {
    const view = this.#view;
    const count = Math.floor(this.#dueProbes);
    if (view === undefined || count === 0) return [];
    this.#dueProbes -= count;
    const sample = new Sample(this.#random, Math.min(count, 100));
    const drawn = sample.draw(view);
    return sample.slots.slice(0, drawn).map((slot) => view.idOf(slot));
  }

  /**
   * Records the answer to a probe.
   *
   * @param id - Id of the endpoint.
   * @param answer - The reported load.
   * @param nowMs - Current time in milliseconds, on the clock of the picks.
   * @returns `false` when the answer was ignored: the endpoint has left the set, or a value is not valid.
   */
  answered(id: string, { requestsInFlight, latencyMs }: ProbeAnswer, nowMs: number): boolean {
    const view = this.#view;
    const slot = this.#slotById.get(id);
    if (view === undefined || slot === undefined) return false;
    if (!isNumber(requestsInFlight, 0) || !isNumber(latencyMs, 0)) {
      return false;
    }
    if (!isNumber(nowMs, -Number.MAX_VALUE)) return false;
    const atMs = nowMs + this.#offsetMs;
    // An endpoint that fails fast reports a low load, so its recent failures are added to the reported number.
    const inFlight = requestsInFlight + this.#penalty.of(slot, atMs);
    this.#pool.add({ slot, inFlight, latencyMs, atMs, uses: 0, usesMost: this.#usesMost(view) });
    return true;
  }

  /**
   * Returns how often an answer may be used (b in §4), chosen so that the pool neither runs empty nor becomes outdated.
   */
  #usesMost(view: EndpointView): number {
    const gain = (1 - this.#pool.size / view.slots.length) * this.#probesPerPick - this.#removalsPerPick;
    // When the pool is about as large as the set, the formula has no solution, and answers are used until they expire.
    if (gain <= 0) return Number.MAX_SAFE_INTEGER;
    const uses = Math.max(1, 2 / gain);
    const whole = Math.floor(uses);
    return whole + (this.#random.float() < uses - whole ? 1 : 0);
  }
}

function check(name: string, value: number, least: number, most: number): void {
  if (isNumber(value, least, most)) return;
  throw new InvalidArgumentError(
    `${name} is ${describeValue(value)}: it must be a number from ${least} to ${most}`,
  );
}
