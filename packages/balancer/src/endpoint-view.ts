/** The endpoints that a strategy can see: all endpoints of a balancer, or those of one tier. */
import type { Endpoint } from './endpoint.js';
import type { Slot } from './slot.js';
import type { SlotTable } from './slot-table.js';

/** View of some of the endpoints in a slot table. */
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
   *
   * @param slot - Slot of the endpoint.
   */
  weight(slot: Slot): number {
    return this.#table.effectiveWeight(slot);
  }

  /**
   * Returns the configured weight, regardless of health: 0 only when the endpoint is drained.
   *
   * @param slot - Slot of the endpoint.
   */
  ownWeight(slot: Slot): number {
    return this.#table.weight(slot);
  }

  /**
   * Returns the number of requests in flight.
   *
   * @param slot - Slot of the endpoint.
   */
  inFlight(slot: Slot): number {
    return this.#table.inFlight(slot);
  }

  /**
   * Returns the id of an endpoint.
   *
   * @param slot - Slot of the endpoint.
   */
  idOf(slot: Slot): string {
    return this.#table.idOf(slot);
  }

  /**
   * Returns an endpoint.
   *
   * @param slot - Slot of the endpoint.
   */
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
 * @param numbers - The current array.
 * @param view - The endpoints.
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
