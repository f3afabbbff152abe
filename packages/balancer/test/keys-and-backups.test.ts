import { describe, expect, it } from 'vitest';
import { Balancer, Maglev, RingHash } from '../src/index.js';

const preferred = ['a', 'b', 'c'].map((id) => ({ id }));
const backups = [
  { id: 'x', priority: 1 },
  { id: 'y', priority: 1, weight: 3 },
];

function owners(balancer: Balancer, excluded: string[] = []) {
  return Array.from({ length: 2000 }, (_, user) => {
    const pick = balancer.pick({ nowMs: 0, key: `user ${user}`, excluded });
    if (pick.type !== 'picked') return expect.unreachable();
    balancer.done(pick, { result: 'success', nowMs: 0 });
    return pick.endpoint.id;
  });
}

describe.each(Object.entries({ RingHash, Maglev }))('%s with backups', (_, Strategy) => {
  it('moves no key when an idle backup is added', () => {
    const balancer = new Balancer({ strategy: new Strategy(), endpoints: preferred });
    const before = owners(balancer);
    balancer.update([...preferred, ...backups]);
    expect(owners(balancer)).toEqual(before);
  });

  it('divides the keys among the backups by weight, and keeps each key on one', () => {
    const balancer = new Balancer({ strategy: new Strategy(), endpoints: [...preferred, ...backups] });
    const during = owners(balancer, ['a', 'b', 'c']);
    expect(during.filter((id) => id === 'y').length / during.length).toBeCloseTo(0.75, 1);
    expect(new Set(during)).toEqual(new Set(['x', 'y']));
    expect(owners(balancer, ['a', 'b', 'c'])).toEqual(during);
  });

  it('moves no key between the backups when the failed endpoints are removed', () => {
    const balancer = new Balancer({ strategy: new Strategy(), endpoints: [...preferred, ...backups] });
    const during = owners(balancer, ['a', 'b', 'c']);
    balancer.update(backups);
    expect(owners(balancer).filter((id, key) => id !== during[key]).length).toBe(0);
  });
});
