/**
 * The default strategy: weighted round robin that adapts to errors, latency and load. If the endpoint whose turn it is
 * has requests in flight, it is compared with one random endpoint, and may pass its turn to that endpoint ("the power
 * of two choices", Mitzenmacher, 2001).
 */
import type { Random } from '@synod/core';
import { parseKnown } from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import { type Explanation, percent } from '../endpoint-status.js';
import type { Outcome, Pick } from '../pick.js';
import type { EndpointView } from '../slot-table.js';
import type { RoundRobinOptions } from './round-robin.js';
import { ErrorScore, LatencyScore, Totals } from './scores.js';
import { explainEach, type Strategy } from './strategy.js';
import { type TurnEntry, TurnQueue } from './turn-queue.js';

/** State of one endpoint. */
interface Entry extends TurnEntry {
  readonly slot: Slot;
  readonly errors: ErrorScore;
  readonly latency: LatencyScore;
  /** The endpoint's weight with the penalty for high latency, but without the penalty for errors. */
  weightBeforeErrors: number;
  /** Equals `weightBeforeErrors`, but is 0 while the endpoint has a recent error. */
  workingWeight: number;
  /** Turns that this endpoint has passed to others, minus turns taken from them, within ± {@link owedMax}. */
  owed: number;
  /** Number of consecutive turns that this endpoint has passed to others. */
  passes: number;
  /** Requests in a row that did not succeed, up to {@link missesMax}. */
  misses: number;
}

const owedMax = 16;
const missesMax = 3;
/** After a slow endpoint has passed this many turns in a row, its load is judged without the latency penalty. */
const passesMax = 3;

/**
 * Gives endpoints turns in proportion to their weights, at any load, with three corrections:
 *
 * - An endpoint with clearly more errors than the others loses weight, down to 1/64.
 * - An endpoint that is more than twice as slow as the others loses weight, down to 1/32.
 * - A busy endpoint passes its turn to a less busy one, and gets it back when it has caught up.
 *
 * @remarks
 * This is the default strategy, within `PriorityTiers`. A pick takes O(log n), or O(n) if it excludes endpoints.
 *
 * @example
 * ```ts
 * const strategy = new AdaptiveRoundRobin({ random: new Random(7) }); // the same calls give the same picks
 * const balancer = new Balancer({ endpoints: [{ id: 'n1' }, { id: 'n2', weight: 2 }], strategy });
 * ```
 */
export class AdaptiveRoundRobin implements Strategy {
  readonly name = 'adaptive round robin';
  /** {@inheritDoc Strategy.usesKeys} */
  readonly usesKeys = false;
  readonly #random: Random;
  /** The endpoints that can be picked. */
  readonly #queue = new TurnQueue<Entry>();
  readonly #errors = new Totals();
  readonly #latencies = new Totals();
  readonly #variances = new Totals();
  #bySlot: (Entry | undefined)[] = [];
  /** Sum of {@link Entry.weightBeforeErrors}. */
  #totalWeight = 0;
  /** Sum of {@link Entry.workingWeight}. */
  #workingWeight = 0;
  #view: EndpointView | undefined;
  #version = -1;

  /** @throws InvalidArgumentError when an option is not valid. */
  constructor(options: RoundRobinOptions = {}) {
    this.#random = randomOrDefault(parseKnown(options, 'options', ['random']).random);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    const before = this.#bySlot;
    this.#view = view;
    this.#bySlot = Array.from({ length: view.capacity });
    for (const slot of view.slots) this.#bySlot[slot] = before[slot];
    for (const slot of view.added) this.#bySlot[slot] = this.#createEntry(slot);
    const removed = this.#queue.entries.filter((entry) => entry !== this.#bySlot[entry.slot]);
    for (const entry of removed) this.#queue.remove(entry);
    this.#weighAll(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose(): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    if (view.excluded.length > 0) return this.#chooseForRetry(view);
    if (view.version !== this.#version) this.#weighAll(view);
    const due = this.#queue.next();
    if (due === undefined) return noSlot;
    const isBusy = view.inFlight(due.slot) > 0;
    // Add jitter to the next turn of a busy, failing or penalized endpoint. If every third request is bad or slow, for
    // example, a strict rotation among three endpoints would send all of those requests to the same endpoint.
    if (isBusy || due.misses > 0 || due.weight < view.weight(due.slot))
      this.#queue.schedule(due, 0.5 + this.#random.float());
    const other = isBusy ? this.#drawOther(due) : undefined;
    if (other === undefined || !takesTurn(view, other, due)) {
      due.passes = 0;
      return due.slot;
    }
    due.passes++;
    due.owed = Math.min(owedMax, due.owed + 1);
    other.owed = Math.max(-owedMax, other.owed - 1);
    return other.slot;
  }

  /** {@inheritDoc Strategy.answered} */
  answered(slot: Slot): void {
    const entry = this.#bySlot[slot];
    if (entry === undefined || this.#view === undefined) return;
    entry.misses = 0;
    entry.errors.succeeded();
    this.#weigh(this.#view, entry);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, _nowMs: number, pick: Pick): void {
    const entry = this.#bySlot[slot];
    if (entry === undefined || this.#view === undefined) return;
    entry.misses = result === 'success' ? 0 : Math.min(missesMax, entry.misses + 1);
    if (result === 'cancelled') return;
    if (result === 'success') {
      if (!pick.isAnswered) entry.errors.succeeded();
      entry.latency.succeeded(latencyMs);
    } else {
      // Compare with a tolerance: rounding errors can leave `#workingWeight` just above 0 when no endpoint works.
      const othersWork = this.#workingWeight > this.#totalWeight * 1e-9;
      const others = othersWork ? this.#workingWeight : this.#totalWeight - entry.weightBeforeErrors;
      entry.errors.failed(others > 0 ? Math.max(1, this.#totalWeight / others - 1) : 1, othersWork);
    }
    this.#weigh(this.#view, entry);
  }

  /** {@inheritDoc Strategy.explain} */
  explain(): ReadonlyMap<Slot, Explanation> {
    // If only one endpoint is usable, it gets all requests regardless of its scores, so there is nothing to explain.
    const usable = this.#view?.slots.filter((slot) => this.#view?.weight(slot) !== 0);
    if (usable?.length === 1) return new Map();
    return explainEach(this.#view, (view, slot) => {
      const entry = this.#bySlot[slot];
      return entry && explainEntry(view, entry);
    });
  }

  #createEntry(slot: Slot): Entry {
    const errors = new ErrorScore(this.#errors);
    const latency = new LatencyScore(this.#latencies, this.#variances);
    return {
      slot,
      errors,
      latency,
      weightBeforeErrors: 0,
      workingWeight: 0,
      owed: 0,
      passes: 0,
      misses: 0,
      weight: 1,
      dueAt: 0,
      place: -1,
    };
  }

  /** Makes a weighted random choice instead of using the queue, so that a retry does not use up an endpoint's turn. */
  #chooseForRetry(view: EndpointView): Slot {
    let chosen = noSlot;
    let total = 0;
    for (const entry of this.#bySlot) {
      if (entry === undefined) continue;
      const weight = view.weight(entry.slot) * entry.latency.factor * entry.errors.factor;
      total += weight;
      if (this.#random.float() * total < weight) chosen = entry.slot;
    }
    return chosen;
  }

  #drawOther({ place }: Entry): Entry | undefined {
    const { entries } = this.#queue;
    const drawn = Math.floor(this.#random.float() * (entries.length - 1));
    return entries[drawn < place ? drawn : drawn + 1];
  }

  #weighAll(view: EndpointView): void {
    this.#version = view.version;
    for (const entry of this.#bySlot) if (entry !== undefined) this.#weigh(view, entry);
    this.#totalWeight = this.#queue.entries.reduce((sum, entry) => sum + entry.weightBeforeErrors, 0);
    this.#workingWeight = this.#queue.entries.reduce((sum, entry) => sum + entry.workingWeight, 0);
  }

  #weigh(view: EndpointView, entry: Entry): void {
    const weight = view.weight(entry.slot) * entry.latency.factor;
    this.#totalWeight += weight - entry.weightBeforeErrors;
    entry.weightBeforeErrors = weight;
    const workingWeight = entry.errors.isWorking ? weight : 0;
    this.#workingWeight += workingWeight - entry.workingWeight;
    entry.workingWeight = workingWeight;
    if (weight === 0) {
      if (entry.place >= 0) this.#queue.remove(entry);
    } else if (entry.place >= 0) {
      this.#queue.setWeight(entry, weight * entry.errors.factor);
    } else {
      // Lift the error penalty, so that an endpoint that returns from an ejection is tried again within one round.
      entry.errors.reset();
      // The random start keeps clients from all picking the same endpoints at the same time.
      this.#queue.add(entry, weight, this.#random.float());
    }
  }
}

/** Returns whether `other` should get the request instead of `due`, the endpoint whose turn it is. */
function takesTurn(view: EndpointView, other: Entry, due: Entry): boolean {
  // Do not pass the turn to an endpoint that fails more: it may look idle only because it rejects requests at once.
  if (other.misses > due.misses) return false;
  if (due.errors.isWorking && !other.errors.isWorking) return false;
  // After `passesMax` passes, use the weight without the latency penalty. With the penalty, one long-lived stream could
  // make the endpoint look overloaded at every turn, so it would get no request to show that it is fast again.
  const weight = due.passes < passesMax ? due.weightBeforeErrors : view.weight(due.slot);
  const load = view.inFlight(due.slot) / weight;
  const inFlight = view.inFlight(other.slot);
  // If `other` is owed more turns than `due`, help it win them back: leave the new request (the `+ 1` below) out of its
  // load. For an endpoint with a low weight, that one request is a large load, so it would rarely get a turn back.
  if (other.owed > 0 && other.owed > due.owed) return inFlight / other.weight < load;
  return (inFlight + 1) / other.weight <= load;
}

function explainEntry(view: EndpointView, { slot, errors, latency, owed }: Entry): Explanation | undefined {
  const factor = errors.factor * latency.factor;
  const reasons: string[] = [];
  if (factor < 1) {
    const withErrors = latency.factor < 1 ? 'Slower and more errors' : 'More errors';
    const cause = errors.factor < 1 ? withErrors : 'Slower';
    reasons.push(`${cause} than the others: has ${percent(factor)} of its weight.`);
  }
  if (owed > owedMax / 2 && view.inFlight(slot) > 0) reasons.push('Busy: passes turns to others.');
  if (reasons.length === 0) return undefined;
  return { effectiveWeight: view.weight(slot) * factor, reason: reasons.join(' ') };
}
