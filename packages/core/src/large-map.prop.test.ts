import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LargeMap, seededKey } from './large-map.js';

test('behaves like a Map, also for an iterator that is used between the changes', () => {
  const step = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'next'), fc.bigInt(-2n, 11n));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const [map, model] = [new LargeMap<number>(3), new Map<bigint, number>()];
      const [iterator, expected] = [map[Symbol.iterator](), model.values()];
      for (const [value, [action, key]] of steps.entries()) {
        if (action === 'set') for (const each of [map, model]) each.set(key, value);
        else if (action === 'delete') expect(map.delete(key)).toBe(model.delete(key));
        else expect(iterator.next()).toEqual(expected.next());
        expect([map.has(key), map.get(key), map.size]).toEqual([model.has(key), model.get(key), model.size]);
      }
      expect([[...map], map.values()]).toEqual([[...model.values()], [...model.values()]]);
    }),
  );
});

test('seeded keys are never array indexes, and differ for different keys', () => {
  const texts = ['', '0', '#0', '##0', '#', '4294967294', '#4294967294', 'a'];
  for (const keys of [texts, [0n, 1n, -1n, 10n, 32n, 32n ** 9n, 2n ** 63n - 1n, -(2n ** 63n)]]) {
    const seeded = keys.map(seededKey);
    expect(new Set(seeded).size).toBe(keys.length);
    expect(seeded.filter((key) => String(Number(key) >>> 0) === key)).toEqual([]);
  }
});
