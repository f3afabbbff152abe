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
  const owners = () =>
    Array.from({ length: 1000 }, (_, key) => {
      const pick = balancer.pick({ nowMs: 0, key });
      return pick.type === 'none' ? pick.reason : pick.endpoint.id;
    });
  const built = strategy.builds;
  balancer.update([{ id: 'b' }, { id: 'a' }]);
  balancer.update([{ id: 'a' }, { id: 'b' }, { id: 'backup', priority: 1 }]);
  expect(strategy.builds).toBe(built);

  balancer.update([{ id: 'a', weight: 9 }, { id: 'b' }]);
  expect(owners().filter((id) => id === 'a').length).toBeGreaterThan(800);
  balancer.update([{ id: 'a', weight: 9 }, { id: 'c' }]);
  expect(new Set(owners())).toEqual(new Set(['a', 'c']));
});
