/**
 * State of each endpoint, in arrays indexed by slot. A slot is a small integer that identifies an endpoint. An endpoint
 * keeps one slot from when it joins until it has left and its last request has ended. Strategies and health policies
 * therefore keep their own state in arrays by slot, and a pick needs no lookup by id.
 */
import { parseNumber } from '@synod/core/internal';
import { checkEndpoints, type Endpoint, type EndpointStatus, type Slot } from './endpoint.js';
import type { HealthVerdicts } from './health/health.js';

/** The endpoints of one balancer. */
export class SlotTable<E extends Endpoint = Endpoint> implements HealthVerdicts {
  /** Slots by id, for the endpoints of the set and for removed endpoints that still have requests in flight. */
  readonly #slotById = new Map<string, Slot>();
  readonly #free: Slot[] = [];
  readonly #endpoints: (E | undefined)[] = [];
  #slots: readonly Slot[] = [];
  #added: readonly Slot[] = [];
  #weights = new Float64Array(8);
  #shares = new Float64Array(8);
  /** Weight times share; 0 for endpoints that are not in the set or are excluded from the current pick. */
  #effective = new Float64Array(8);
  #inFlight = new Int32Array(8);
  #listed = new Uint8Array(8);
  readonly #excluded: Slot[] = [];
  readonly #excludedWeights: number[] = [];
  #version = 0;

  /** Slots of the set, in round-robin order: first the endpoints that were kept, then the new ones. */
  get slots(): readonly Slot[] {
    return this.#slots;
  }

  /** Slots that the last update added. */
  get added(): readonly Slot[] {
    return this.#added;
  }

  /** Upper bound (exclusive) of all slots. */
  get capacity(): number {
    return this.#weights.length;
  }

  /** Changes whenever the set or a weight changes. */
  get version(): number {
    return this.#version;
  }

  /** Slots that the current pick excludes and whose weight was above 0 before the exclusion. */
  get excluded(): readonly Slot[] {
    return this.#excluded;
  }

  /** Returns the effective weight: 0 for an endpoint that must not be picked. */
  effectiveWeight(slot: Slot): number {
    return this.#effective[slot] ?? 0;
  }

  /** Returns the configured weight. */
  weight(slot: Slot): number {
    return this.#weights[slot] ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.inFlight} */
  inFlight(slot: Slot): number {
    return this.#inFlight[slot] ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.shareOf} */
  shareOf(slot: Slot): number {
    return this.#shares[slot] ?? 0;
  }

  /** {@inheritDoc HealthVerdicts.idOf} */
  idOf(slot: Slot): string {
    return this.#endpoints[slot]?.id ?? '';
  }

  /** {@inheritDoc HealthVerdicts.slotOf} */
  slotOf(id: string): Slot | undefined {
    const slot = this.#slotById.get(id);
    return slot !== undefined && this.isListed(slot) ? slot : undefined;
  }

  /** Returns whether an endpoint is in the set. If not, its slot is kept only for its requests in flight. */
  isListed(slot: Slot): boolean {
    return this.#listed[slot] === 1;
  }

  /** Returns the endpoint, as passed to the last update. */
  endpoint(slot: Slot): E | undefined {
    return this.#endpoints[slot];
  }

  /** {@inheritDoc HealthVerdicts.setShare} */
  setShare(slot: Slot, share: number): void {
    parseNumber(share, 'share', 0, 1);
    if (this.#listed[slot] !== 1 || this.#shares[slot] === share) return;
    this.#shares[slot] = share;
    this.#effective[slot] = this.weight(slot) * share;
    this.#version += 1;
  }

  /**
   * Replaces the set.
   *
   * @param endpoints - The whole new set.
   * @param check - Validates the weights; throws to refuse the set.
   * @throws InvalidArgumentError when the set is not valid. In that case, the table is unchanged.
   */
  replace(endpoints: readonly E[], check: (weights: readonly number[]) => void): void {
    const wanted = checkEndpoints(endpoints);
    check(endpoints.map(({ weight }) => weight ?? 1));
    const slots: Slot[] = [];
    const gone: Slot[] = [];
    for (const slot of this.#slots) {
      const kept = wanted.get(this.idOf(slot));
      if (kept === undefined) {
        gone.push(slot);
        continue;
      }
      this.#put(slot, kept, this.shareOf(slot));
      slots.push(slot);
    }
    const added: Slot[] = [];
    for (const endpoint of wanted.values()) {
      if (this.slotOf(endpoint.id) === undefined) added.push(this.#add(endpoint));
    }
    // Old slots are released only after the new endpoints have been given slots, so that no new endpoint reuses the
    // slot of one that has just left.
    for (const slot of gone) {
      this.#listed[slot] = 0;
      this.#effective[slot] = 0;
      if (this.inFlight(slot) === 0) this.#forget(slot);
    }
    this.#slots = [...slots, ...added];
    this.#added = added;
    this.#version += 1;
  }

  /**
   * Sets the weight of endpoints to 0 until {@link readmit}.
   *
   * @param ids - Ids of the endpoints; unknown ids are ignored.
   */
  exclude(ids: readonly string[]): void {
    for (const id of ids) {
      const slot = this.slotOf(id);
      if (slot === undefined || this.effectiveWeight(slot) === 0) continue;
      this.#excluded.push(slot);
      this.#excludedWeights.push(this.effectiveWeight(slot));
      this.#effective[slot] = 0;
    }
  }

  /** Restores the weights that {@link exclude} set to 0. */
  readmit(): void {
    for (let place = 0; place < this.#excluded.length; place++) {
      this.#effective[this.#excluded[place] ?? 0] = this.#excludedWeights[place] ?? 0;
    }
    this.#excluded.length = 0;
    this.#excludedWeights.length = 0;
  }

  /** Counts a new request. */
  begin(slot: Slot): void {
    this.#inFlight[slot] = this.inFlight(slot) + 1;
  }

  /**
   * Removes a finished request from the count. If its endpoint has left the set and this was its last request, the slot
   * is released.
   */
  end(slot: Slot): void {
    const left = this.inFlight(slot) - 1;
    this.#inFlight[slot] = left;
    if (left === 0 && !this.isListed(slot)) this.#forget(slot);
  }

  /** Returns the state of each endpoint of the set. */
  status(): readonly EndpointStatus<E>[] {
    return this.#slots.flatMap((slot) => {
      const endpoint = this.#endpoints[slot];
      if (endpoint === undefined) return [];
      return [
        { endpoint, weight: this.weight(slot), share: this.shareOf(slot), inFlight: this.inFlight(slot) },
      ];
    });
  }

  #add(endpoint: E): Slot {
    const slot = this.#slotById.get(endpoint.id) ?? this.#free.pop() ?? this.#endpoints.length;
    if (slot >= this.capacity) this.#grow();
    this.#slotById.set(endpoint.id, slot);
    this.#listed[slot] = 1;
    this.#put(slot, endpoint, 1);
    return slot;
  }

  #put(slot: Slot, endpoint: E, share: number): void {
    // Adding 0 turns -0 into 0.
    const weight = (endpoint.weight ?? 1) + 0;
    this.#endpoints[slot] = endpoint;
    this.#weights[slot] = weight;
    this.#shares[slot] = share;
    this.#effective[slot] = weight * share;
  }

  #forget(slot: Slot): void {
    this.#slotById.delete(this.idOf(slot));
    this.#endpoints[slot] = undefined;
    this.#free.push(slot);
  }

  #grow(): void {
    const capacity = this.capacity * 2;
    const grown = <A extends { set(from: A): void }>(empty: A, old: A): A => {
      empty.set(old);
      return empty;
    };
    this.#weights = grown(new Float64Array(capacity), this.#weights);
    this.#shares = grown(new Float64Array(capacity), this.#shares);
    this.#effective = grown(new Float64Array(capacity), this.#effective);
    this.#inFlight = grown(new Int32Array(capacity), this.#inFlight);
    this.#listed = grown(new Uint8Array(capacity), this.#listed);
  }
}

/** The endpoints that a strategy can see: all endpoints of a balancer, or those of one tier. */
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
    return this.#table.capacity;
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

  /** Returns the number of requests in flight. */
  inFlight(slot: Slot): number {
    return this.#table.inFlight(slot);
  }

  /** Returns the id of an endpoint. */
  idOf(slot: Slot): string {
    return this.#table.idOf(slot);
  }

  /** Returns an endpoint. */
  endpoint(slot: Slot): Endpoint | undefined {
    return this.#table.endpoint(slot);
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
