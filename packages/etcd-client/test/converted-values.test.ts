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
const declared = { isDeterministic: true };
const set = (schema: z.ZodType, stored: object, fields: object) =>
  updated<object>(schema, stored, (old) => ({ ...old, ...fields }), declared);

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
    ['a renamed field that is not stored yet', renamed(z.string().optional()), {}, { aB: 'y' }],
    ['such a field in a nested object', field(renamed(z.string().optional())), { a: {} }, { a: { aB: 'y' } }],
    [
      'a text that is read as undefined',
      field(email.transform((a) => a || undefined)),
      { a: 'x' },
      { a: '' },
    ],
    ['a renamed list', renamed(z.array(z.string())), { a_b: ['x'] }, { aB: [] }],
    ['a renamed dictionary', renamed(z.record(z.string(), z.string())), { a_b: {} }, { aB: { x: 'y' } }],
    ['the removal of a renamed field', renamed(z.string().optional()), { a_b: 'x' }, { aB: undefined }],
    ['the removal of a respelled key', lowercaseKeys, { a: { X: 1 } }, { a: { X: 1 } }],
    ['a text to normalize', field(email), { a: 'x' }, { a: ' Y' }],
    ['a stored text that is read as a number', field(z.coerce.number()), { a: '5' }, { a: 6 }],
    ['a date without a time', field(z.coerce.date()), { a: '2020-01-01' }, { a: new Date(0) }],
    ['a value for a fallback', field(z.enum(['x', 'y']).catch('x')), { a: 'z' }, { a: 'y' }],
    [
      'a null that is filled in',
      field(z.nullable(email).transform((a) => a ?? 'x')),
      { a: 'y' },
      { a: null },
    ],
    ['a value in an older form', twoVersions, { name: 'x' }, { first: 'y' }],
    ['a row out of order', ranked, { a: [{ n: 2 }] }, { a: [{ n: 2 }, { n: 1 }] }],
    ['an unlisted field that it has not seen', field(z.number()), { a: 1, x: 1 }, { x: 2 }],
  ])('refuses %s even with the declaration, and names the fix', async (_, schema, stored, change) => {
    await expect(set(schema, stored, change)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('without a schema'),
    });
  });

  it.each<[string, z.ZodType, stored: object, change: object, expected: object]>([
    ['a text in its normal form', field(email), { a: 'x' }, { a: 'y' }, { a: 'y' }],
    ['null for missing seconds', field(seconds.nullish()), {}, { a: null }, { a: null }],
    [
      'the removal of a field with a default',
      field(z.number().default(1)),
      { a: 2, x: 3 },
      { a: undefined },
      { x: 3 },
    ],
    ['a default that was not stored', field(z.number().default(1)), { x: 3 }, { a: 2 }, { x: 3, a: 2 }],
    [
      'the source of a nested derived field',
      field(withDouble),
      { a: { n: 1 } },
      { a: { n: 2 } },
      { a: { n: 2 } },
    ],
    [
      'a nested object together with its derived field',
      field(withDouble),
      { a: { n: 1 } },
      { a: { n: 2, double: 4 } },
      { a: { n: 2, double: 4 } },
    ],
    [
      'a row without its default beside unknown fields',
      list({ on: z.boolean().default(true) }),
      { a: [{ on: false, secret: 1 }] },
      { a: [{ on: false, secret: 1 }, {}] },
      { a: [{ on: false, secret: 1 }, {}] },
    ],
  ])('accepts %s', async (_, schema, stored, change, expected) => {
    expect(await set(schema, stored, change)).toEqual(expected);
  });

  it('keeps a derived field beside an unlisted one if the function returns it unchanged', async () => {
    const stored = { n: 1, x: 1 };
    await expect(updated(withDouble, stored, () => ({ n: 1 }), declared)).rejects.toThrow(
      'return it unchanged',
    );
    expect(await set(withDouble, stored, { n: 1 })).toEqual(stored);
  });

  it.each<[string, z.ZodType, stored: unknown]>([
    ['a set', z.array(z.string()).transform((all) => new Set(all)), ['x']],
    ['a bigint', z.string().transform(BigInt), '1'],
    ['a map in an object', field(z.object({}).transform(() => new Map())), { a: {} }],
  ])('names the fix at once beside a field that is read as %s', async (_, type, a) => {
    const count = (old: object) => ({ ...old, n: 2 });
    const refused = updated(z.object({ a: type, n: z.number() }), { a, n: 1 }, count);
    await expect(refused).rejects.toThrow('without a schema');
    expect(await updated('json', { a, n: 1 }, count)).toEqual({ a, n: 2 });
  });

  it("does not drop a returned default when it switches a union's member, unless the schema is declared", async () => {
    const channel = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('mail'), retries: z.number().default(3) }),
      z.object({ kind: z.literal('push'), retries: z.number().optional() }),
    ]);
    const toPush = (old: object) => ({ ...old, kind: 'push' });
    await expect(updated(channel, { kind: 'mail' }, toPush)).rejects.toThrow(/"retries".*without a schema/);
    expect(await updated(channel, { kind: 'mail', retries: 3 }, toPush)).toEqual({
      kind: 'push',
      retries: 3,
    });
    expect(await updated(channel, { kind: 'mail' }, () => ({ kind: 'push' }))).toEqual({ kind: 'push' });
    expect(await updated(channel, { kind: 'mail' }, toPush, declared)).toEqual({ kind: 'push' });
  });

  it('does not advise passing a default that the function has returned', async () => {
    const refused = updated(field(z.number().default(3)), {}, () => ({ a: 3 }));
    await expect(refused).rejects.toThrow(/stored value lacks.*: if it is a default, store it/);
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
    expect(await updated(field(rows.transform((all) => all.toReversed())), stored, change, declared)).toEqual(
      stored,
    );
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
    await expect(updated<number>(seconds, 2, (old) => old + 1000)).rejects.toThrow(
      'the value is not read as it is stored',
    );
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

  it('shows the schema only the stored value and the new one', async () => {
    const validate = vi.fn(z.object({ n: z.number(), on: z.boolean().default(true) })['~standard'].validate);
    await updated(
      { '~standard': { validate } },
      { n: 1, x: 1 },
      (old: object) => ({ ...old, n: 2 }),
      declared,
    );
    expect(validate.mock.calls).toEqual([[{ n: 1, x: 1 }], [{ n: 2, x: 1 }]]);
  });
});

describe('put', () => {
  const withId = z.object({ id });
  class Order {
    readonly #id = randomUUID();
    toJSON() {
      return { id: this.#id };
    }
  }

  it.each<[string, z.ZodType, value: unknown, message: string]>([
    ['a default that JSON cannot hold', field(z.any().default(() => new Set())), {}, 'adds the field "a"'],
    ['a default of null', field(z.null().default(null)), {}, 'adds the field "a"'],
    ['an inherited name', z.any().transform(() => ({ constructor: 1 })), {}, 'adds the field "constructor"'],
    ['an id that is set in place', z.any().transform((it) => Object.assign(it, { id: 1 })), {}, '"id"'],
    [
      'an id in a map',
      z.record(id, withId).transform((all) => new Map(Object.entries(all))),
      { a: {} },
      '"a.id"',
    ],
    ['an id in a set', z.array(withId).transform((all) => new Set(all)), [{}], '"0.id"'],
    ['a private id', z.object({}).transform(() => new Order()), {}, 'adds the field "id"'],
    ['a null in a list', z.array(z.string().catch(() => randomUUID())), ['a', null], 'null of the field "1"'],
    ['a longer list', z.array(id).transform((all) => [...all, randomUUID()]), [], 'length of the value'],
  ])('refuses %s', async (_, schema, value, message) => {
    await expect(written(schema, value)).rejects.toThrow(message);
  });

  it.each<[string, z.ZodType, value: unknown]>([
    ['unlisted fields', withId, { id: 'a', x: 1 }],
    ['a field that is read as undefined', field(z.null().transform(() => undefined)), { a: null }],
    ['a list that is read as a set', z.array(id).transform((all) => new Set(all)), ['a', 'b']],
    [
      'an object that is read as a date',
      field(z.number()).transform(({ a }) => new Date(Number(a))),
      { a: 1 },
    ],
    ['seconds above their cap', field(capped), { a: 100 }],
    ['all digits of a text', field(z.coerce.number()), { a: '1234567890123456789' }],
  ])('stores %s as given', async (_, schema, value) => {
    expect(await written(schema, value)).toEqual(value);
  });

  it('shows the schema only the written value', async () => {
    const validate = vi.fn(z.object({ email, on: z.boolean().default(true) })['~standard'].validate);
    await written({ '~standard': { validate } }, { email: 'X' }, declared);
    expect(validate.mock.calls).toEqual([[{ email: 'X' }]]);
  });
});
