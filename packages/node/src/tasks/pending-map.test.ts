import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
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

it('its deleted values need no full collection', () => {
  setFlagsFromString('--expose-gc');
  const collect: (options: { type: 'major' | 'minor' }) => void = runInNewContext('gc');
  const map = new PendingMap<string[]>();
  // Moves the map to the old generation.
  collect({ type: 'major' });
  collect({ type: 'major' });
  const before = process.memoryUsage().heapUsed;
  for (let id = 0; id < 2000; id++) {
    map.set(id, 'x'.repeat(1000).split(''));
    map.delete(id - 20);
  }
  collect({ type: 'minor' });
  // The values have 16 MB in all.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(3_000_000);
});
