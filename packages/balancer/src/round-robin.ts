/** Round robin: the endpoints take turns. */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import type { PickContext } from './pick.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { Turn } from './turn.js';

/** Settings of {@link RoundRobin}. */
export interface RoundRobinOptions {
  /** Chooses the first endpoint at random, so that clients do not all pick the same endpoints at the same time. */
  readonly random: Random;
}

/**
 * Picks the endpoints in turn, starting at a random one. Ignores weights, except that 0 drains an endpoint.
 *
 * @remarks
 * With n healthy endpoints and no changes, each of them gets ⌊m/n⌋ or ⌈m/n⌉ of any m consecutive picks. When health
 * changes, an endpoint that stays healthy is never skipped: no other endpoint is picked twice between two of its picks,
 * and the successor of an unhealthy endpoint gets no additional requests.
 *
 * @example
 * ```ts
 * const strategy = new RoundRobin({ random: new Random(7) });
 * const balancer = new Balancer({ endpoints: [{ id: 'n1' }, { id: 'n2' }, { id: 'n3' }], strategy });
 * ```
 */
export class RoundRobin implements Strategy {
  readonly name = 'round robin';
  readonly scoreMeaning = 'distance from the current position, the nearest wins';
  readonly #turn: Turn;
  #view: EndpointView | undefined;

  /** @param options - Random source. */
  constructor({ random }: RoundRobinOptions) {
    this.#turn = new Turn(random);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#turn.update(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation }: PickContext): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    const { slots } = view;
    for (let step = 0, place = this.#turn.next; step < slots.length; step++) {
      const slot = slots[place] ?? noSlot;
      if (view.weight(slot) > 0) {
        explanation?.consider(slot, step);
        this.#turn.passed(place);
        return slot;
      }
      place = place + 1 === slots.length ? 0 : place + 1;
    }
    return noSlot;
  }
}
