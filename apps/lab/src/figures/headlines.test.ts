import { expect, it } from 'vitest';
import { headlineRow } from './headlines.js';

const rowOf = (times: Record<string, number>) =>
  headlineRow({ name: 'core', times: { job: times }, job: 'job', peers: ['a', 'b'] });

it.each([
  ['a win', 500, '**500 ns**', '2,000 ns'],
  ['a loss', 3000, '3 µs', '**2 µs**'],
  ['a tie', 2100, '**2.10 µs**', '**2 µs**'],
])('shows %s against the fastest peer, in one unit', (_, own, Synod, peer) => {
  expect(rowOf({ '@synod/core': own, a: 9000, b: 2000 })).toMatchObject({
    Synod,
    peer,
    'fastest peer': '`b`',
  });
});

it('refuses results that lack a peer, which might be the fastest', () => {
  expect(() => rowOf({ '@synod/core': 1, a: 2 })).toThrow('no time of b');
});
