import { isDeepStrictEqual } from 'node:util';
import { getHeapStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { hasExtraMembers } from '@synod/core/toolkit';
import { expect, it } from 'vitest';
import { frozenCopy } from './frozen-copy.js';
import { toJsonText } from './json-data.js';

const create = () => ({
  rows: [{ n: 1 }],
  at: new Date(0),
  byName: new Map([['a', { n: 1 }]]),
  tags: new Set(['a']),
  dictionary: Object.assign(Object.create(null), { n: 1 }),
  parsed: JSON.parse('{"__proto__":{"n":1}}'),
});

it.each<[string, (value: ReturnType<typeof create>) => unknown]>([
  ['an array', ({ rows }) => rows.pop()],
  ['an element', ({ rows }) => Object.assign(rows[0] ?? {}, { n: 2 })],
  ['a date', ({ at }) => at.setUTCFullYear(2000)],
  ['a map', ({ byName }) => byName.clear()],
  ['a value in a map', ({ byName }) => Object.assign(byName.get('a') ?? {}, { n: 2 })],
  ['a set', ({ tags }) => tags.add('b')],
  ['a dictionary', ({ dictionary }) => dictionary.n++],
])('%s can be changed in the original and in a clone, but not in the copy', (_, change) => {
  const original = create();
  const copy = frozenCopy(original);
  expect(() => change(copy)).toThrow(TypeError);
  change(original);
  change(structuredClone(copy));
  expect(copy).toStrictEqual(create());
});

it('a frozen date passes for an ordinary one: in a comparison, a write, a command and a call', () => {
  const date = frozenCopy(new Date(0));
  expect(date.constructor).toBe(Date);
  expect(isDeepStrictEqual(date, new Date(0))).toBe(true);
  expect(toJsonText(date)).toBe('"1970-01-01T00:00:00.000Z"');
  expect(hasExtraMembers(date)).toBe(false);
});

it('copies cycles, deep nesting and the objects of another realm', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const copy = frozenCopy(cycle);
  expect(copy[0]).toBe(copy);
  expect(Object.isFrozen(frozenCopy(JSON.parse('['.repeat(50_000) + ']'.repeat(50_000))))).toBe(true);
  const foreign: object[] = frozenCopy(runInNewContext('[{}, [], new Date(0)]'));
  expect(foreign.map(Object.isFrozen)).toEqual([true, true, true]);
});

it('leaves bytes and instances of other classes as they are', () => {
  for (const value of [Buffer.from('a'), new URL('http://host/'), new (class extends Map {})()])
    expect(frozenCopy({ value }).value).toBe(value);
});

it('takes no 12 kB for each object with the key 1000', () => {
  const rows: object[] = JSON.parse(`[${Array(10_000).fill('{"1000":0}')}]`);
  const before = getHeapStatistics().used_heap_size;
  const copy = frozenCopy(rows);
  expect(getHeapStatistics().used_heap_size - before).toBeLessThan(4000 * copy.length);
});
