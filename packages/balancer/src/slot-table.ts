/**
 * State of each endpoint, in an array indexed by slot. A slot is a small integer that identifies an endpoint. An endpoint
 * keeps one slot from when it joins until it has left and its last request has ended. Strategies and health policies
 * therefore keep their own state in arrays by slot, and a pick needs no lookup by id.
 */
import { parseNumber } from '@synod/core/toolkit';
import { checkEndpoints, type Endpoint, noSlot, priorityMax, type Slot } from './endpoint.js';
import { RequestStatistics } from './endpoint-status.js';
import type { HealthVerdicts } from './health/health.js';

/** State of one endpoint. */
interface Row<E extends Endpoint> {
  endpoint: E;
  weight: number;
  priority: number;
  share: number;
  /** `weight` times the health factor `share`; 0 if the endpoint has left the set or the current pick excludes it. */
  effective: number;
  inFlight: number;
  /**
   * The requests that were in flight when health checks last took the endpoint out of use or found it usable again.
   * They may hang forever, so strategies do not count them as load. `count` is how many remain, and `untilMs` is the
   * time of that change.
   */
  readonly outdated: { count: number; untilMs: number };
  readonly statistics: RequestStatistics;
  /** Whether the endpoint is in the set. If not, its slot is kept only for its requests in flight. */
  isListed: boolean;
}

/** The endpoints of one balancer. */
export class SlotTable<E extends Endpoint = Endpoint> implements HealthVerdicts {
  /** Slots of the set, in round-robin order: first the endpoints that were kept, then the new ones. */
  slots: readonly Slot[] = [];
  /** Slots that the last update added. */
  added: readonly Slot[] = [];
  /** Changes whenever the set or a weight changes. */
  version = 0;
  /** Slots that the current pick excludes and whose weight was above 0 before the exclusion. */
  readonly excluded: Slot[] = [];
  /** The endpoints by slot. */
  readonly rows: (Row<E> | undefined)[] = [];
  /** Slots by id, for the endpoints of the set and for removed endpoints that still have requests in flight. */
  readonly #slotById = new Map<string, Slot>();
  readonly #free: Slot[] = [];
  /** Whether the endpoints of the set differ in their priority. */
  #hasTiers = false;
  /** Endpoints with a later priority than this must not be picked. */
  #priorityInUse = priorityMax;

  /** Returns the effective weight: 0 for an endpoint that must not be picked. */
  effectiveWeight(slot: Slot): number {
    const row = this.rows[slot];
    return row === undefined || row.priority > this.#priorityInUse ? 0 : row.effective;
  }

  /** Returns whether {@link hideBackups} keeps an endpoint from being picked. */
  isHidden(slot: Slot): boolean {
    return (this.rows[slot]?.priority ?? 0) > this.#priorityInUse;
  }

  /** Gives the effective weight 0 to all tiers after the first that can take a request now, until the next call. */
  hideBackups(): void {
    if (!this.#hasTiers) return;
    let first = priorityMax;
    for (const slot of this.slots) {
      const row = this.rows[slot];
      if (row !== undefined && row.effective > 0) first = Math.min(first, row.priority);
    }
    if (first !== this.#priorityInUse) this.version += 1;
    this.#priorityInUse = first;
  }

  /** Returns the configured weight. */
  weight(slot: Slot): number {
    return this.rows[slot]?.weight ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.inFlight} */
  inFlight(slot: Slot): number {
    return this.rows[slot]?.inFlight ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.shareOf} */
  shareOf(slot: Slot): number {
    return this.rows[slot]?.share ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.idOf} */
  idOf(slot: Slot): string {
    return this.rows[slot]?.endpoint.id ?? '';
  }

  /** {@inheritDoc HealthVerdicts.slotOf} */
  slotOf(id: string): Slot | undefined {
    const slot = this.#slotById.get(id);
    return slot !== undefined && this.rows[slot]?.isListed ? slot : undefined;
  }

  /** {@inheritDoc HealthVerdicts.setShare} */
  setShare(slot: Slot, share: number): void {
    parseNumber(share, 'share', 0, 1);
    const row = this.rows[slot];
    if (row?.isListed !== true || row.share === share) return;
    row.share = share;
    row.effective = row.weight * share;
    this.version += 1;
  }

  /**
   * Replaces the set.
   *
   * @param endpoints - The whole new set.
   * @param check - Validates the weights; throws to refuse the set.
   * @param isDrained - Returns whether an endpoint gets the weight 0 instead of its own.
   * @throws InvalidArgumentError when the set is not valid. In that case, the table is unchanged.
   */
  replace(
    endpoints: readonly E[],
    check: (weights: readonly number[]) => void,
    isDrained?: (endpoint: E) => boolean,
  ): void {
    const wanted = checkEndpoints(endpoints);
    check(endpoints.map(({ weight }) => weight ?? 1));
    const before = new Set(this.slots);
    const kept = this.slots.filter((slot) => wanted.has(this.idOf(slot)));
    this.added = endpoints
      .map((endpoint) => this.#put(endpoint, isDrained?.(endpoint) ? 0 : (endpoint.weight ?? 1)))
      .filter((slot) => !before.delete(slot));
    // Old slots are released only after the new endpoints have been given slots, so that no new endpoint reuses the
    // slot of one that has just left.
    for (const slot of before) {
      Object.assign(this.rows[slot] ?? {}, { isListed: false, effective: 0 });
      this.count(slot, 0);
    }
    this.slots = [...kept, ...this.added];
    this.#hasTiers = new Set(endpoints.map(({ priority }) => priority ?? 0)).size > 1;
    this.#priorityInUse = priorityMax;
    this.version += 1;
  }

  /** Sets the effective weight of endpoints to 0 until {@link readmit}. Unknown ids are ignored. */
  exclude(ids: readonly string[]): void {
    for (const id of ids) {
      const slot = this.slotOf(id) ?? noSlot;
      const row = this.rows[slot];
      if (row === undefined || row.effective === 0) continue;
      this.excluded.push(slot);
      row.effective = 0;
    }
  }

  /** Restores the weights that {@link exclude} set to 0. */
  readmit(): void {
    for (let slot = this.excluded.pop(); slot !== undefined; slot = this.excluded.pop()) {
      const row = this.rows[slot];
      if (row?.isListed) row.effective = row.weight * row.share;
    }
  }

  /** Changes the number of requests in flight. Releases the slot if none is left and the endpoint has left the set. */
  count(slot: Slot, change: number): void {
    const row = this.rows[slot];
    if (row === undefined) return;
    row.inFlight += change;
    if (row.isListed || row.inFlight > 0) return;
    this.#slotById.delete(row.endpoint.id);
    this.rows[slot] = undefined;
    this.#free.push(slot);
  }

  /** Makes strategies ignore the requests that an endpoint has in flight now. */
  outdate(slot: Slot, nowMs: number): void {
    const row = this.rows[slot];
    if (row === undefined) return;
    row.outdated.count = row.inFlight;
    row.outdated.untilMs = nowMs;
    this.version += 1;
  }

  /** Returns whether a request that has just ended was outdated (see `outdate`). If so, lowers `outdated.count`. */
  endOutdated(slot: Slot, pickedAtMs: number): boolean {
    const outdated = this.rows[slot]?.outdated;
    if (outdated === undefined || outdated.count === 0 || pickedAtMs > outdated.untilMs) return false;
    outdated.count -= 1;
    return true;
  }

  /** Adds an endpoint to the set or updates it, and returns its slot. */
  #put(endpoint: E, given: number): Slot {
    const slot = this.#slotById.get(endpoint.id) ?? this.#free.pop() ?? this.rows.length;
    const known = this.rows[slot];
    // Adding 0 turns -0 into 0.
    const weight = given + 0;
    const share = known?.isListed ? known.share : 1;
    const inFlight = known?.inFlight ?? 0;
    const statistics = known?.isListed ? known.statistics : new RequestStatistics();
    this.rows[slot] = {
      endpoint,
      weight,
      priority: endpoint.priority ?? 0,
      share,
      effective: weight * share,
      inFlight,
      outdated: known?.outdated ?? { count: 0, untilMs: 0 },
      statistics,
      isListed: true,
    };
    this.#slotById.set(endpoint.id, slot);
    return slot;
  }
}

/** The endpoints that a strategy can see: all endpoints of a balancer, or those of one priority tier. */
export class EndpointView {
  readonly #table: SlotTable;
  #slots: readonly Slot[] = [];
  #added: readonly Slot[] = [];

  /** @param table - Table that stores the endpoints. */
  constructor(table: SlotTable) {
    this.#table = table;
  }

  /** Slots of the endpoints, in round-robin order. Each update creates a new array; an array is never modified. */
  get slots(): readonly Slot[] {
    return this.#slots;
  }

  /** Slots that the last update added. */
  get added(): readonly Slot[] {
    return this.#added;
  }

  /** Upper bound of all slots (exclusive): an array of this length has an element for each slot. */
  get capacity(): number {
    return this.#table.rows.length;
  }

  /**
   * A number that changes with the set of endpoints or their weights. Excluding endpoints from one request does not
   * change it.
   */
  get version(): number {
    return this.#table.version;
  }

  /** Slots that the current pick excludes, including those of other views. Their weight is 0 until the pick is over. */
  get excluded(): readonly Slot[] {
    return this.#table.excluded;
  }

  /**
   * Returns the effective weight: the configured weight times the fraction set by the health policy; 0 when the
   * endpoint must not be picked.
   */
  weight(slot: Slot): number {
    return this.#table.effectiveWeight(slot);
  }

  /** Returns the configured weight, regardless of health: 0 only when the endpoint is drained. */
  ownWeight(slot: Slot): number {
    return this.#table.weight(slot);
  }

  /**
   * Returns the number of requests in flight. When health checks mark an endpoint as unhealthy or find that it has
   * recovered, its earlier requests no longer count, because they may hang forever.
   */
  inFlight(slot: Slot): number {
    const row = this.#table.rows[slot];
    return row === undefined ? 0 : row.inFlight - row.outdated.count;
  }

  /** Returns the id of an endpoint. */
  idOf(slot: Slot): string {
    return this.#table.idOf(slot);
  }

  /** Returns an endpoint. */
  endpoint(slot: Slot): Endpoint | undefined {
    return this.#table.rows[slot]?.endpoint;
  }

  /** Creates an empty view of the same table. */
  part(): EndpointView {
    return new EndpointView(this.#table);
  }

  /**
   * Sets the endpoints of this view.
   *
   * @param slots - Slots of all its endpoints.
   * @param renewed - Slots that start with new state even if they were in the view before.
   */
  show(slots: readonly Slot[], renewed: readonly Slot[]): void {
    const before = new Set(this.#slots);
    for (const slot of renewed) before.delete(slot);
    this.#slots = slots;
    this.#added = slots.filter((slot) => !before.has(slot));
  }
}

/**
 * Ensures that an array has an element for each slot of a view, and resets the elements of new endpoints.
 *
 * @param newcomers - Initial value for new endpoints.
 * @returns The same array, or a longer copy of it.
 */
export function numbersFor(numbers: Float64Array, view: EndpointView, newcomers = 0): Float64Array {
  let resized = numbers;
  if (numbers.length < view.capacity) {
    resized = new Float64Array(view.capacity);
    resized.set(numbers);
  }
  for (const slot of view.added) resized[slot] = newcomers;
  return resized;
}
