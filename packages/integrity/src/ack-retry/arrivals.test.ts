import { expect, it } from 'vitest';
import { Arrivals, ArrivedTransmissions } from './arrivals.js';
import { rangesMax } from './segments.js';

it('reports no more ranges than a sender accepts', () => {
  const blocks = new Arrivals(0, 4096);
  const transmissions = new ArrivedTransmissions(0);
  for (let number = 1; number < 4 * rangesMax; number += 2) {
    blocks.hold(number, new Uint8Array(1));
    transmissions.add(number, 0, true);
  }
  expect(blocks.ranges()).toEqual(Array(2 * rangesMax).fill(1));
  expect(transmissions.report()).toEqual([0, ...Array(2 * rangesMax - 1).fill(1)]);
});

it.each([
  [10, [0, 1, 2 ** 30 - 3, 3]],
  [12, [0, 1, 2 ** 30 - 1, 1]],
  [13, [0, 1]],
])('reports no transmission that is more than 2^30 before number 2^30 + %i', (beyond, expected) => {
  const transmissions = new ArrivedTransmissions(0);
  for (const number of [10, 11, 12, 2 ** 30 + beyond]) transmissions.add(number, 0, true);
  expect(transmissions.report()).toEqual(expected);
});
