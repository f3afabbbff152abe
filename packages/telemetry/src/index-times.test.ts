import { expect, it } from 'vitest';
import { IndexTimes } from './index-times.js';

it('gives each entry the time at which the index first passed it', () => {
  const times = new IndexTimes();
  for (const [ms, index] of [2, 4, 4, 5].entries()) times.set(index, ms);
  expect([2, 3, 4, 5, 6].map((index) => times.timeOf(index))).toEqual([undefined, 1, 1, 3, undefined]);
});

it('does not give the time of a truncated entry to its replacement', () => {
  const times = new IndexTimes();
  for (const [ms, index] of [0, 5, 3, 5].entries()) times.set(index, ms);
  expect(times.timeOf(4)).toBe(3);
});

it('forgets old entries', () => {
  const times = new IndexTimes();
  for (let index = 0; index <= 5000; index++) times.set(index, index);
  expect([2000, 4000].map((index) => times.timeOf(index))).toEqual([undefined, 4000]);
});
