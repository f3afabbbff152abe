import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LargeMap } from './large-map.js';

test('behaves like a Map, also for an iterator that is used between the changes', () => {
  const step = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'next'), fc.nat(9));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const [map, model] = [new LargeMap<number, number>(3), new Map<number, number>()];
      const [iterator, expected] = [map[Symbol.iterator](), model.entries()];
      for (const [value, [action, key]] of steps.entries()) {
        if (action === 'set') for (const each of [map, model]) each.set(key, value);
        else if (action === 'delete') expect(map.delete(key)).toBe(model.delete(key));
        else expect(iterator.next()).toEqual(expected.next());
        expect([map.has(key), map.get(key), map.size]).toEqual([model.has(key), model.get(key), model.size]);
      }
      expect([[...map], map.values()]).toEqual([[...model], [...model.values()]]);
    }),
  );
});
