/** What writes store if a value is not read as it is stored: with conversions, defaults and long numbers. */
/// <reference lib="es2026.json" />
import { randomUUID } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { updated, updatedText, written } from './stored-values.js';

const seconds = z.number().transform((value) => 1000 * value);
const capped = z.number().transform((value) => Math.min(1000 * value, 60_000));
const email = z.string().trim().toLowerCase();
const id = z.string().default(() => randomUUID());
const anyId = expect.stringMatching(/^[\da-f-]{36}$/);
const field = (type: z.ZodType) => z.object({ a: type });
const list = (shape: z.ZodRawShape) => field(z.array(z.object(shape)));
const renamed = (type: z.ZodType) => z.object({ a_b: type }).transform(({ a_b }) => ({ aB: a_b }));
const withDouble = z.object({ n: z.number() }).transform(({ n }) => ({ n, double: 2 * n }));
const ranked = field(
  z.array(z.object({ n: z.number() })).transform((rows) => rows.toSorted((one, other) => one.n - other.n)),
);
const lowercaseKeys = field(z.record(email, z.number()));
const twoVersions = z.union([
  z.object({ first: z.string(), last: z.string() }),
  z.object({ name: z.string() }).transform(({ name }) => ({ first: name, last: name })),
]);
const rowsOf = (length: number, row: object) => Array.from({ length }, () => row);
const set = (schema: z.ZodType, stored: object, fields: object) =>
  updated<object>(schema, stored, (old) => ({ ...old, ...fields }));

describe('update', () => {
  it.each<[string, z.ZodType, stored: object, change: object]>([
    ['seconds', field(seconds), { a: 2 }, { a: 3000 }],
    ['no seconds', field(seconds), { a: 0 }, { a: 1000 }],
    ['missing seconds', field(seconds.optional()), {}, { a: 1000 }],
    ['seconds up to their cap', field(capped), { a: 2 }, { a: 60_000 }],
    ['seconds below their cap', field(capped), { a: 100 }, { a: 59_000 }],
    ['seconds in a new row', list({ wait: capped }), { a: [] }, { a: [{ wait: 1000 }] }],
    ['a text with a prefix', field(z.string().transform((path) => `/${path}`)), { a: 'x' }, { a: '/x/y' }],
    ['a negation', field(z.boolean().transform((on) => !on)), { a: true }, { a: true }],
    ['a text that is read as a boolean', field(z.stringbool()), { a: 'on' }, { a: false }],
    ['a list with an untrimmed text', field(z.array(email)), { a: ['x '] }, { a: ['x', 'y'] }],
    ['a derived field', withDouble, { n: 1 }, { double: 4 }],
    ['a nested derived field', field(withDouble), { a: { n: 1 } }, { a: { n: 1, double: 4 } }],
    ['a renamed text', renamed(z.string()), { a_b: 'x' }, { aB: 'y' }],
    ['a renamed null', renamed(z.number().nullable()), { a_b: null }, { aB: 1 }],
    ['a renamed list', renamed(z.array(z.string())), { a_b: ['x'] }, { aB: [] }],
    ['a renamed dictionary', renamed(z.record(z.string(), z.string())), { a_b: {} }, { aB: { x: 'y' } }],
    ['the removal of a renamed field', renamed(z.string().optional()), { a_b: 'x' }, { aB: undefined }],
    ['the removal of a respelled key', lowercaseKeys, { a: { X: 1 } }, { a: { X: 1 } }],
  ])('refuses %s, and names the fix', async (_, schema, stored, change) => {
    await expect(set(schema, stored, change)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('without a schema'),
    });
  });

  it.each<[string, z.ZodType, stored: object, change: object, expected: object]>([
    ['a text to normalize', field(email), { a: 'x' }, { a: ' Y' }, { a: 'y' }],
    ['the same text in another form', field(email.default('x')), { a: 'x' }, { a: 'X' }, { a: 'x' }],
    ['a text for a boolean', field(z.stringbool()), { a: 'on' }, { a: 'off' }, { a: 'off' }],
    ['a text for the same boolean', field(z.stringbool()), { a: 'on' }, { a: 'yes' }, { a: 'yes' }],
    [
      'a text for a date',
      field(z.iso.date().transform((day) => new Date(day))),
      { a: '2020-01-01' },
      { a: '2021-01-01' },
      { a: '2021-01-01' },
    ],
    [
      'a date',
      field(z.coerce.date()),
      { a: '2020-01-01' },
      { a: new Date(0) },
      { a: '1970-01-01T00:00:00.000Z' },
    ],
    ['null for seconds', field(seconds.nullable()), { a: 2 }, { a: null }, { a: null }],
    ['the removal of seconds', field(seconds.optional()), { a: 2 }, { a: undefined }, {}],
    [
      'the removal of a field with a default',
      field(z.number().default(1)),
      { a: 2, x: 3 },
      { a: undefined },
      { a: 1, x: 3 },
    ],
    ['a value for a fallback', field(z.enum(['x', 'y']).catch('x')), { a: 'z' }, { a: 'y' }, { a: 'y' }],
    ['the source of a derived field', withDouble, { n: 1 }, { n: 2 }, { n: 2 }],
    [
      'the source of a nested one',
      field(withDouble),
      { a: { n: 1 } },
      { a: { n: 2, double: 2 } },
      { a: { n: 2, double: 4 } },
    ],
    ['the source of a renamed list', renamed(z.array(z.string())), { a_b: ['x'] }, { a_b: [] }, { a_b: [] }],
    [
      'a row for a sorted list',
      ranked,
      { a: [{ n: 2 }] },
      { a: [{ n: 2 }, { n: 1 }] },
      { a: [{ n: 1 }, { n: 2 }] },
    ],
    [
      'a value in an older form',
      twoVersions,
      { name: 'x' },
      { first: 'y' },
      { name: 'x', first: 'y', last: 'x' },
    ],
    [
      'a text to normalize beside unknown fields',
      list({ email }),
      { a: [{ email: 'x', secret: 1 }] },
      { a: [{ email: 'x', secret: 1 }, { email: 'Y' }, { email: 'Z' }] },
      { a: [{ email: 'x', secret: 1 }, { email: 'y' }, { email: 'z' }] },
    ],
    [
      'a text to normalize in a row with unknown fields',
      list({ email }),
      { a: [{ email: 'x', secret: 1 }] },
      { a: [{ email: 'Y', secret: 1 }] },
      { a: [{ email: 'y', secret: 1 }] },
    ],
    [
      'unknown fields in a list that is then sorted',
      ranked,
      { a: [] },
      { a: [{ n: 2, secret: 2 }, { n: 1 }] },
      { a: [{ n: 2, secret: 2 }, { n: 1 }] },
    ],
  ])('accepts %s', async (_, schema, stored, change, expected) => {
    expect(await set(schema, stored, change)).toEqual(expected);
  });

  it('stores the generated ids that the function has seen', async () => {
    const schema = z.object({ id, rows: z.array(z.object({ id })), seen: z.array(z.string()).optional() });
    type Value = z.output<typeof schema>;
    const idsOf = (value: Value) => [value, ...value.rows].map((each) => each.id);
    const stored = await updated<Value>(schema, { rows: [{ x: 1 }], x: 2 }, (old) => ({
      ...old,
      seen: idsOf(old),
    }));
    expect(stored).toMatchObject({ rows: [{ x: 1 }], x: 2, seen: idsOf(schema.parse(stored)) });
  });

  it('gives no unknown fields to rows that the schema has reordered', async () => {
    const rows = z.array(z.object({ x: z.number().optional(), y: z.number().optional() }));
    const change = vi.fn((old: object) => old);
    const stored = {
      a: [
        { x: 1, secret: 1 },
        { y: 1, secret: 2 },
      ],
    };
    expect(await updated(field(rows.transform((all) => all.toReversed())), stored, change)).toEqual(stored);
    expect(change).toHaveBeenCalledWith({ a: [{ y: 1 }, { x: 1 }] });
  });

  it('treats any other value than an object as one field', async () => {
    const rows = z.array(z.object({ n: z.number() }));
    expect(
      await updated<object[]>(
        rows,
        [
          { n: 1, x: 1 },
          { n: 1, x: 2 },
        ],
        (old) => old.slice(1),
      ),
    ).toEqual([{ n: 1, x: 2 }]);
    await expect(updated<number>(seconds, 2, (old) => old + 1000)).rejects.toThrow('the value is converted');
    expect(await updated(field(z.number()).nullable(), { a: 1, x: 1 }, () => null)).toBeNull();
  });

  it('takes the public fields of an instance that the schema has made, but not the instance', async () => {
    class Counter {
      n = 0;
    }
    const schema = z.object({ n: z.number() }).transform((value) => Object.assign(new Counter(), value));
    expect(await set(schema, { n: 1, x: 1 }, { n: 2 })).toEqual({ n: 2, x: 1 });
    await expect(updated(schema, { n: 1 }, (old) => old)).rejects.toThrow('pass { ...instance }');
  });

  it('keeps the digits of numbers, and refuses to change a field in which one is rounded', async () => {
    const stored =
      '{"id":1234567890123456789,"ids":[1234567890123456789],"rates":[1.0,2e3],"__proto__":{"a":-0},"n":1}';
    const setting = (fields: object) => updatedText<object>('json', stored, (old) => ({ ...old, ...fields }));
    expect(await setting({ n: 2 })).toBe(stored.replace('"n":1', '"n":2'));
    expect(await setting({ rates: [1] })).toBe(stored.replace('1.0,2e3', '1'));
    for (const fields of [{ id: 1 }, { ids: [] }])
      await expect(setting(fields)).rejects.toThrow('JSON.parse rounds');
  });

  it('keeps the digits of a number that is written as raw JSON', async () => {
    const a = JSON.rawJSON('1234567890123456789');
    for (const schema of ['json', field(z.number())] as const)
      for (const stored of ['{"a":1}', '{"a":1.0}'])
        expect(await updatedText(schema, stored, () => ({ a }))).toBe('{"a":1234567890123456789}');
  });

  it("leaves the schema's default as it is, if the function changes it in place", async () => {
    const schema = z.object({ a: z.object({ tags: z.array(z.string()) }).default({ tags: [] }) });
    const addTag = (old: z.output<typeof schema>) => {
      old.a.tags.push('x');
      return old;
    };
    expect(await updated(schema, {}, addTag)).toEqual({ a: { tags: ['x'] } });
    expect(schema.parse({})).toEqual({ a: { tags: [] } });
  });

  it('validates no more often for more rows', async () => {
    const validationsFor = async (count: number) => {
      const { validate } = z.record(z.string(), z.object({ email, id, on: z.boolean().default(true) }))[
        '~standard'
      ];
      const counted = vi.fn(validate);
      const rows = (row: object) =>
        Object.fromEntries(Array.from({ length: count }, (_, at) => [`r${at}`, row]));
      await updated({ '~standard': { validate: counted } }, rows({ email: 'x', id: 'i', secret: 1 }), () =>
        rows({ email: 'X' }),
      );
      return counted.mock.calls.length;
    };
    expect(await validationsFor(100)).toBe(await validationsFor(2));
  });
});

describe('put', () => {
  it.each<[string, z.ZodType, value: object, expected: object]>([
    ['a generated id', z.object({ id }), {}, { id: anyId }],
    ['ids in rows', list({ id }), { a: [{}, { id: 'x' }] }, { a: [{ id: anyId }, { id: 'x' }] }],
    ['an id beside unknown fields', z.object({ id }), { x: 1 }, { x: 1, id: anyId }],
    [
      'an id beside seconds',
      z.object({ id, email, seconds }),
      { email: 'X', seconds: 2 },
      { id: anyId, email: 'x', seconds: 2 },
    ],
    [
      'an id, but no default that is converted',
      z.object({ id, seconds: seconds.prefault(2) }),
      {},
      { id: anyId },
    ],
    [
      'an id, but no derived or renamed field',
      z.strictObject({ id, a_b: z.number() }).transform(({ id, a_b }) => ({ id, aB: a_b })),
      { a_b: 1 },
      { id: anyId, a_b: 1 },
    ],
    ['no derived field', withDouble, { n: 1 }, { n: 1 }],
    [
      'the ids of a long list that must not be shorter, but no derived field',
      field(z.array(z.object({ id }).transform((row) => ({ ...row, size: 1 }))).min(9)),
      { a: rowsOf(9, {}) },
      { a: rowsOf(9, { id: anyId }) },
    ],
    [
      'an id that only a late row lacks',
      list({ id }),
      { a: [...rowsOf(9, { id: 'x' }), {}] },
      { a: [...rowsOf(9, { id: 'x' }), { id: anyId }] },
    ],
    [
      'a default with the name __proto__',
      z.any().transform((value) => ({ ['__proto__']: { n: 1 }, ...value })),
      {},
      JSON.parse('{"__proto__":{"n":1}}'),
    ],
    ['no respelled key', lowercaseKeys, { a: { X: 1 } }, { a: { X: 1 } }],
    ['no default that is not JSON', field(z.any().default(() => new Set())), {}, {}],
    ['a coerced number', field(z.coerce.number()), { a: '5.50' }, { a: 5.5 }],
    ['seconds above their cap', z.object({ id, capped }), { capped: 100 }, { id: anyId, capped: 100 }],
    [
      'a number that is rounded to its neighbour',
      field(z.array(z.number().transform(Math.round))),
      { a: [1.4, 1] },
      { a: [1.4, 1] },
    ],
    ['a text for seconds above their cap', field(z.coerce.number().pipe(capped)), { a: '100' }, { a: '100' }],
    [
      'all digits of a text',
      field(z.coerce.number()),
      { a: '1234567890123456789' },
      { a: '1234567890123456789' },
    ],
    [
      'the rows that the schema filters out',
      field(z.array(z.number()).transform((all) => all.slice(1))),
      { a: [1, 2] },
      { a: [1, 2] },
    ],
  ])('stores %s', async (_, schema, value, expected) => {
    expect(await written(schema, value)).toEqual(expected);
  });

  it.each<[string, z.ZodType, value: object]>([
    [
      'a late row',
      z
        .object({ a: z.array(z.object({ isLate: z.boolean() })), status: z.unknown().default('on time') })
        .transform((order) => (order.a.some((row) => row.isLate) ? { ...order, status: 'late' } : order)),
      { a: [...rowsOf(50, { isLate: false }), { isLate: true }] },
    ],
    [
      'a late field that has a generated default',
      z.looseObject({ id }).transform((user) => ({ ...user, url: `/${user.id}` })),
      { ...rowsOf(50, {}), id: 'x' },
    ],
    [
      'the length of a list',
      z.union([
        field(z.array(z.object({})).min(50)).transform((list) => ({ ...list, kind: 'long' })),
        field(z.array(z.object({}))).extend({ kind: z.string().default('short') }),
      ]),
      { a: rowsOf(50, {}) },
    ],
  ])('stores no field that is derived from %s', async (_, schema, value) => {
    expect(await written(schema, value)).toEqual(value);
  });

  it('compares the numbers of a column no more often for more rows', async () => {
    using compare = vi.spyOn(Set.prototype, 'symmetricDifference');
    const schema = list({ email, n: z.number().transform(Math.round) });
    await written(schema, { a: rowsOf(2, { email: 'X', n: 1.4 }) });
    const count = compare.mock.calls.length;
    await written(schema, { a: rowsOf(100, { email: 'X', n: 1.4 }) });
    expect(compare).toHaveBeenCalledTimes(2 * count);
  });
});
