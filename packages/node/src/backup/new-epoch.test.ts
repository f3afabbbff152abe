/** The epoch that a restore or a recovery starts. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { epochsDiffer } from '../identity/epoch.js';
import { firstNumberAfter } from './first-number.js';
import { nextEpoch } from './new-epoch.js';

it.each([undefined, '1-9f2c41d07be3a658'])('two histories that continue epoch %s differ', (previous) => {
  expect(epochsDiffer(nextEpoch(previous), nextEpoch(previous))).toBe(true);
});

it('an epoch does not begin at a number that leaves too few exact integers', () => {
  const now = vi.spyOn(Date, 'now').mockReturnValue(2 ** 43);
  onTestFinished(() => now.mockRestore());
  expect(() => firstNumberAfter(1)).toThrow('correct the clock');
});
