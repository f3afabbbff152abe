import { expect, it } from 'vitest';
import { Balancer } from '../balancer.js';
import type { Endpoint, Slot } from '../endpoint.js';
import type { EndpointView } from '../slot-table.js';
import { RingHash } from './ring-hash.js';

class CountingRing extends RingHash {
  builds = 0;

  protected override arrange(view: EndpointView, slots: readonly Slot[]) {
    this.builds++;
    return super.arrange(view, slots);
  }
}

it('builds its table again only when ids or weights change', () => {
  const strategy = new CountingRing();
  const balancer = new Balancer<Endpoint>({ strategy, endpoints: [{ id: 'a' }, { id: 'b' }] });
  const built = strategy.builds;
  balancer.update([{ id: 'b' }, { id: 'a' }]);
  balancer.update([{ id: 'a' }, { id: 'b' }, { id: 'backup', priority: 1 }]);
  expect(strategy.builds).toBe(built);

  balancer.update([{ id: 'a', weight: 9 }, { id: 'b' }]);
  expect(strategy.keyShares().get('a')).toBeGreaterThan(0.8);
  balancer.update([{ id: 'a', weight: 9 }, { id: 'c' }]);
  expect([...strategy.keyShares().keys()].sort()).toEqual(['a', 'c']);
});
