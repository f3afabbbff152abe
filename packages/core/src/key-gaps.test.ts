import { getHeapStatistics } from 'node:v8';
import { expect, it } from 'vitest';
import { compactCopy, setCompactly } from './key-gaps.js';

it.each([
  '{}',
  '{"a":1,"b":{}}',
  '{"a":1,"1000":2,"7":3}',
  '{"2147483648":1}',
  '{"1":1,"2147483648":2,"4294967294":3}',
  '{"1":1,"__proto__":{"a":2}}',
])('a compact copy of %s equals an ordinary one', (text) => {
  const original: object = { ...JSON.parse(text), [Symbol.for('mark')]: 1 };
  const copy = compactCopy(original);
  expect(copy).not.toBe(original);
  expect(Object.getPrototypeOf(copy)).toBe(Object.prototype);
  expect(Reflect.ownKeys(copy)).toEqual(Reflect.ownKeys(original));
  expect(Object.values(copy)).toEqual(Object.values(original));
});

it('a compact copy takes no 12 kB for the key 1000', () => {
  const rows: object[] = JSON.parse(`[${Array(10_000).fill('{"1000":0}')}]`);
  const before = getHeapStatistics().used_heap_size;
  const copies = rows.map(compactCopy);
  expect(getHeapStatistics().used_heap_size - before).toBeLessThan(4000 * copies.length);
});

it('setting keys compactly gives the same object as assigning them', () => {
  const names = ['b', '1000', '1001', '2147483648', '40', '4294967295', 'a', '1000'];
  const record = {};
  for (const [at, name] of names.entries()) setCompactly(record, name, at);
  expect(Object.entries(record)).toEqual(
    Object.entries(Object.fromEntries(names.map((name, at) => [name, at]))),
  );
});
