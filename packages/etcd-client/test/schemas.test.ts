/** With Zod, Valibot and ArkType, a write is right or refused, and the fix that a refusal names makes it right. */
import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { Client, KeysOptions, Schema } from '../src/index.js';
import { declaring, type Program, programs, type Write, withoutSchema } from './schema-programs.js';
import { type Format, read, updated, written } from './stored-values.js';

function run({ before }: Program, write: Write, format: Format, options?: KeysOptions): Promise<unknown> {
  return 'put' in write
    ? written(format, write.put, options)
    : updated(format, before, write.update, options);
}

async function expectRight(program: Program, schema: Format, write: Write, stored: unknown): Promise<void> {
  expect(stored).toEqual('put' in write ? JSON.parse(JSON.stringify(write.put)) : program.stores);
  expect(await read(schema, stored)).toEqual(program.reads);
}

const accepted = programs.filter(({ fixes }) => fixes === undefined);

describe.for([
  ['Zod', 0],
  ['Valibot', 1],
  ['ArkType', 2],
] as const)('%s', ([, library]) => {
  it.for(accepted)('$name is right', async (program) => {
    const schema = program.schemas[library];
    for (const isDeterministic of [false, true]) {
      const stored = await run(program, program.write, schema, { isDeterministic });
      await expectRight(program, schema, program.write, stored);
    }
  });

  it.for(programs.filter(({ fixes }) => fixes))('$name is refused, and its fix works', async (program) => {
    const schema = program.schemas[library];
    for (const { advice, write = program.write } of program.fixes ?? []) {
      await expect(run(program, program.write, schema)).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining(advice),
      });
      const format = advice === withoutSchema ? 'json' : schema;
      const stored = await run(program, write, format, { isDeterministic: advice === declaring });
      await expectRight(program, schema, write, stored);
    }
  });
});

describe('a schema that demands what JSON does not keep', () => {
  const at = new Date(0);

  it.each<[string, Format, Format]>([
    ['Zod', z.object({ at: z.date() }), z.object({ at: z.coerce.date() })],
    ['Valibot', v.object({ at: v.date() }), v.object({ at: v.pipe(v.string(), v.toDate()) })],
    ['ArkType', type({ at: 'Date' }), type({ at: 'string.date.iso.parse' })],
    ['a union', z.object({ at: z.date() }).or(z.string()), z.object({ at: z.coerce.date() }).or(z.string())],
  ])('refuses a date in %s, and the fix works', async (_, strict, fixed) => {
    const writes = [
      (schema: Format) => written(schema, { at }),
      (schema: Format) => updated(schema, undefined, () => ({ at })),
    ];
    for (const write of writes) {
      await expect(write(strict)).rejects.toThrow('z.coerce.date()');
      expect(await read(fixed, await write(fixed))).toEqual({ at });
    }
  });

  it('refuses a URL and a Set, and the fix works', async () => {
    const [url, set] = [new URL('https://example.com'), new Set([1])];
    const advice = 'let the schema accept that form';
    await expect(written(z.array(z.instanceof(URL)), [url])).rejects.toThrow(advice);
    const urls = z.array(z.string().transform((text) => new URL(text)));
    expect(await read(urls, await written(urls, [url]))).toEqual([url]);
    await expect(written(z.set(z.number()), set)).rejects.toThrow(advice);
    const numbers = z.array(z.number()).transform((all) => new Set(all));
    expect(await read(numbers, await written(numbers, [...set]))).toEqual(set);
  });

  it('is not suspected if another field is invalid', async () => {
    const schema = z.object({ at: z.coerce.date(), n: z.number() });
    await expect(written(schema, { at, n: '' })).rejects.toThrow(/n: [^.]*$/);
  });
});

describe('a text', () => {
  const row = z.object({ name: z.string(), id: z.string().default(() => crypto.randomUUID()) });
  const shorthand = z.preprocess((given) => (typeof given === 'string' ? { name: given } : given), row);
  const names = v.pipe(v.string(), v.parseJson(), v.array(v.object({ name: v.string() })));

  it('is refused if the schema turns it into objects, whose fields may be generated', async () => {
    const ada = { name: 'ada', id: 'a' };
    const refusal = /turns the field "0" into an object: .* pass it instead/;
    await expect(written(z.array(shorthand), ['ada'])).rejects.toThrow(refusal);
    await expect(updated(z.array(shorthand), ['ada'], (old) => old)).rejects.toThrow(refusal);
    expect(await written(z.array(shorthand), [ada])).toEqual([ada]);
    const text = '[{"name":"ada"}]';
    await expect(written(names, text)).rejects.toThrow(declaring);
    expect(await written(names, text, { isDeterministic: true })).toBe(text);
  });

  it.each<[string, (text: string) => unknown]>([
    ['a list of texts', (text) => text.split(':')],
    ['a URL', (text) => new URL(text)],
    ['bytes', (text) => Buffer.from(text)],
  ])('may be read as %s', async (_, convert) => {
    expect(await written(z.string().transform(convert), 'a:b')).toBe('a:b');
  });
});

it('the function of an update may return a date that a codec has decoded', async () => {
  const due = z.codec(z.iso.datetime(), z.date(), {
    decode: (text) => new Date(text),
    encode: (date) => date.toISOString(),
  });
  const task = z.object({ due, n: z.number() });
  const count = (old: z.output<typeof task>) => ({ ...old, n: 2 });
  const update = (client: Client) =>
    client.keys('tasks/', task).update('a', (old) => count(old ?? { due: new Date(0), n: 0 }));
  expectTypeOf(update).returns.resolves.toHaveProperty('value');
  const stored = { due: new Date(0).toISOString(), n: 1 };
  expect(await updated(task, stored, count)).toEqual({ ...stored, n: 2 });
});

it('at least half of the thirty programs run as they are', () => {
  expect(programs).toHaveLength(30);
  expect(accepted.length).toBeGreaterThanOrEqual(15);
});

it('a missing field does not compile, unless the schema is declared', () => {
  const user = z.object({ name: z.string(), role: z.string().default('user'), note: z.string().optional() });
  const complete = { name: 'ada', role: 'admin' };
  const onlyCompiled = (client: Client) => {
    const users = client.keys('', user);
    expectTypeOf(users.put).toBeCallableWith('', complete);
    expectTypeOf(client.keys('', user, { isDeterministic: true }).put).toBeCallableWith('', { name: 'ada' });
    const valibot = client.keys('', v.object({ name: v.string(), role: v.optional(v.string(), 'user') }));
    const arktype = client.keys('', type({ name: 'string', role: 'string = "user"' }));
    const nested = client.keys('', z.object({ rows: z.array(user), byId: z.record(z.string(), user) }));
    const dated = client.keys('', z.object({ at: z.coerce.date().default(() => new Date()) }));
    const indexed = z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all)));
    const either = z.union([
      user.extend({ kind: z.literal('user') }),
      z.object({ kind: z.literal('guest') }),
    ]);
    const generic = <Value>(schema: Schema<Value>, value: Value) => client.keys('', schema).put('', value);
    return [
      users.update('', (old = complete) => ({ ...old, name: 'bob' })),
      valibot.put('', complete),
      arktype.put('', complete),
      nested.put('', { rows: [complete], byId: { a: complete } }),
      dated.put('', { at: new Date() }),
      client.keys('', indexed).put('', { a: 1 }),
      client.keys('', either).put('', { kind: 'guest' }),
      client.keys('', z.json()).put('', { a: [1] }),
      generic(z.number(), 1),
      // @ts-expect-error
      users.put('', { name: 'ada' }),
      // @ts-expect-error
      users.putting('', { name: 'ada', role: undefined }),
      // @ts-expect-error
      users.update('', () => ({ name: 'ada' })),
      // @ts-expect-error
      client.keys('', user, { isDeterministic: false }).put('', { name: 'ada' }),
      // @ts-expect-error
      client.keys('', user.loose()).put('', { name: 'ada' }),
      // @ts-expect-error
      client.keys('', user.nullable()).put('', { name: 'ada' }),
      // @ts-expect-error
      valibot.put('', { name: 'ada' }),
      // @ts-expect-error
      arktype.put('', { name: 'ada' }),
      // @ts-expect-error
      nested.put('', { rows: [{ name: 'ada' }], byId: {} }),
      // @ts-expect-error
      nested.put('', { rows: [], byId: { a: { name: 'ada' } } }),
      // @ts-expect-error
      dated.put('', {}),
    ];
  };
  expectTypeOf(onlyCompiled).toBeFunction();
});
