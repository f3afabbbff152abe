import { expect, it } from 'vitest';
import { PendingMap } from './pending-map.js';

it('keeps its values in the order of their insertion, as a Map does', () => {
  const map = new PendingMap<string[]>();
  map.set(2, ['a']);
  map.set(1, ['b']);
  map.set(3, ['c']);
  map.set(2, ['d']);
  expect([map.delete(1), map.delete(1), map.has(1), map.has(2)]).toEqual([true, false, false, true]);
  expect([map.size, map.get(1), map.get(3)]).toEqual([2, undefined, ['c']]);
  expect([...map.values()]).toEqual([['d'], ['c']]);
});

it('an iteration skips the values that are deleted meanwhile, and visits new ones', () => {
  const map = new PendingMap<object>();
  map.set(1, {});
  map.set(2, {});
  const visited: number[] = [];
  for (const [id] of map) {
    visited.push(id);
    map.delete(id);
    if (map.delete(2)) map.set(3, {});
  }
  expect(visited).toEqual([1, 3]);
});
