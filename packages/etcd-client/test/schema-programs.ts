/** Thirty programs that write with a schema, each in three libraries. Many were chosen because they are hard to get right. */
import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Schema } from '../src/index.js';

/** The fields that the functions of the updates use. */
export interface Old {
  readonly count: number;
  readonly wait: number;
  readonly url: string;
  readonly at: Date;
  readonly quota: object;
  readonly rows: object[];
}

/** A `put` of a value, or an `update`. */
export type Write = { readonly put: unknown } | { readonly update: (old: Old) => unknown };

/** A fix that an error names, with the write that follows it. Without one, the refused write is repeated. */
export interface Fix {
  readonly advice: string;
  readonly write?: Write;
}

/** A write, and what it must lead to. */
export interface Program {
  readonly name: string;
  readonly schemas: readonly [zod: Schema<unknown>, valibot: Schema<unknown>, arktype: Schema<unknown>];
  /** The stored value before the write. */
  readonly before?: unknown;
  readonly write: Write;
  /** If the write is refused: the fixes that apply. */
  readonly fixes?: readonly Fix[];
  /** The stored value after an update. A put must store what it was given. */
  readonly stores?: unknown;
  /** What every read returns afterwards. */
  readonly reads: unknown;
}

/** The advice to declare the schema. */
export const declaring = '{ isDeterministic: true }';
/** The advice to write the stored form. */
export const withoutSchema = 'through client.keys(prefix) without a schema';

const declared: Fix = { advice: declaring };
const passing = (advice: string, put: unknown): Fix => ({ advice, write: { put } });
const plainly = (update: (old: Old) => unknown): Fix => ({ advice: withoutSchema, write: { update } });
const counting = (old: Old) => ({ ...old, count: old.count + 1 });

const newId = (): string => randomUUID();
const toMs = (seconds: number) => 1000 * seconds;
const toDate = (text: string) => new Date(text);
const decrypt = (text: string) => (text.startsWith('enc:') ? atob(text.slice(4)) : text);
const expand = (text: string) => text.replace('$PASSWORD', 'hunter2');
const mask = (text: string) => text.slice(-2).padStart(text.length, '*');
const sorted = (numbers: number[]) => numbers.toSorted((one, other) => one - other);
const withDouble = ({ count }: { count: number }) => ({ count, double: 2 * count });
const renamed = ({ max_size }: { max_size: number }) => ({ maxSize: max_size });
const listed = <Row extends { name: string }>(rows: Row[]) => rows.filter(({ name }) => name !== '');

type Schemas = Program['schemas'];
/** Returns schemas of an object with one field that is converted, and an optional `count`. */
const converting = <Input extends string | number>(
  name: string,
  input: Input extends string ? 'string' : 'number',
  convert: (input: Input) => unknown,
): Schemas => {
  const run = (value: unknown) => convert(value as Input);
  const isText = input === 'string';
  return [
    z.object({ [name]: (isText ? z.string() : z.number()).transform(run), count: z.number().optional() }),
    v.object({
      [name]: v.pipe(isText ? v.string() : v.number(), v.transform<string | number, unknown>(run)),
      count: v.optional(v.number()),
    }),
    type.raw({ [name]: type.raw(input).pipe(run), 'count?': 'number' }),
  ];
};
const counter: Schemas = [
  z.object({ count: z.number() }),
  v.object({ count: v.number() }),
  type({ count: 'number' }),
];
const withRole: Schemas = [
  z.object({ count: z.number(), role: z.string().default('user') }),
  v.object({ count: v.number(), role: v.optional(v.string(), 'user') }),
  type({ count: 'number', role: 'string = "user"' }),
];
const withId: Schemas = [
  z.object({ count: z.number(), id: z.string().default(newId) }),
  v.object({ count: v.number(), id: v.optional(v.string(), newId) }),
  type({ count: 'number', id: type('string').default(newId) }),
];
const zodRows = z.array(z.object({ name: z.string(), id: z.string().default(newId) }));
const valibotRows = v.array(v.object({ name: v.string(), id: v.optional(v.string(), newId) }));
const arkRows = type({ name: 'string', id: type('string').default(newId) }).array();
const rowsWithIds: Schemas = [
  z.object({ rows: zodRows }),
  v.object({ rows: valibotRows }),
  type({ rows: arkRows }),
];
const derived: Schemas = [
  z.object({ count: z.number() }).transform(withDouble),
  v.pipe(v.object({ count: v.number() }), v.transform(withDouble)),
  type({ count: 'number' }).pipe(withDouble),
];
const seconds = converting('wait', 'number', toMs);
const dated = converting('at', 'string', toDate);
const ada = { name: 'ada', id: 'a' };
const bob = { name: 'bob', id: 'b' };

const puts: Program[] = [
  { name: 'a plain object', schemas: counter, write: { put: { count: 1 } }, reads: { count: 1 } },
  {
    name: 'a null that stays',
    schemas: [z.string().nullable(), v.nullable(v.string()), type('string | null')],
    write: { put: null },
    reads: null,
  },
  {
    name: 'a text that is trimmed',
    schemas: [z.string().trim(), v.pipe(v.string(), v.trim()), type('string.trim')],
    write: { put: ' ada ' },
    reads: 'ada',
  },
  { name: 'seconds', schemas: seconds, write: { put: { wait: 2 } }, reads: { wait: 2000 } },
  {
    name: 'a secret that is decrypted',
    schemas: converting('password', 'string', decrypt),
    write: { put: { password: `enc:${btoa('hunter2')}` } },
    reads: { password: 'hunter2' },
  },
  {
    name: 'a number that is masked',
    schemas: converting('account', 'string', mask),
    write: { put: { account: '123456' } },
    reads: { account: '****56' },
  },
  {
    name: 'a time with a zone and microseconds',
    schemas: dated,
    write: { put: { at: '2030-01-01T09:00:00.123456+09:00' } },
    reads: { at: new Date('2030-01-01T00:00:00.123Z') },
  },
  {
    name: 'a list that is sorted',
    schemas: [
      z.array(z.number()).transform(sorted),
      v.pipe(v.array(v.number()), v.transform(sorted)),
      type('number[]').pipe(sorted),
    ],
    write: { put: [2, 1] },
    reads: [1, 2],
  },
  {
    name: 'rows with their ids',
    schemas: rowsWithIds,
    write: { put: { rows: [ada] } },
    reads: { rows: [ada] },
  },
  {
    name: 'a missing constant default',
    schemas: withRole,
    write: { put: { count: 1 } },
    fixes: [
      passing('adds the field "role": if it is a default, pass that field', { count: 1, role: 'user' }),
      declared,
    ],
    reads: { count: 1, role: 'user' },
  },
  {
    name: 'a missing generated date',
    schemas: [
      z.object({ at: z.coerce.date().default(() => new Date()) }),
      v.object({ at: v.optional(v.pipe(v.string(), v.transform(toDate)), () => new Date().toJSON()) }),
      type({ at: type('string.date.parse').default(() => new Date().toJSON()) }),
    ],
    write: { put: {} },
    fixes: [passing('adds the field "at": if it is a default, pass that field', { at: new Date(0) })],
    reads: { at: new Date(0) },
  },
  {
    name: 'a row without its generated id',
    schemas: rowsWithIds,
    write: { put: { rows: [ada, { name: 'bob' }] } },
    fixes: [passing('adds the field "rows.1.id": if it is a default, pass that field', { rows: [ada, bob] })],
    reads: { rows: [ada, bob] },
  },
  {
    name: 'an id that is generated for null',
    schemas: [
      z.object({ id: z.nullable(z.string()).transform((id) => id ?? newId()) }),
      v.object({ id: v.nullable(v.string(), newId) }),
      type({ id: type('string | null').pipe((id) => id ?? newId()) }),
    ],
    write: { put: { id: null } },
    fixes: [passing('null of the field "id": pass a value there', { id: 'a' })],
    reads: { id: 'a' },
  },
  {
    name: 'rows that are filtered',
    schemas: [zodRows.transform(listed), v.pipe(valibotRows, v.transform(listed)), arkRows.pipe(listed)],
    write: { put: [{ name: '', id: 'x' }, ada] },
    fixes: [passing('length of the value: pass a list whose length it keeps', [ada]), declared],
    reads: [ada],
  },
  {
    name: 'a renamed field',
    schemas: [
      z.object({ max_size: z.number() }).transform(renamed),
      v.pipe(v.object({ max_size: v.number() }), v.transform(renamed)),
      type({ max_size: 'number' }).pipe(renamed),
    ],
    write: { put: { max_size: 1 } },
    fixes: [declared],
    reads: { maxSize: 1 },
  },
];

const updates: Program[] = [
  {
    name: 'a counter that does not exist yet',
    schemas: [z.number(), v.number(), type('number')],
    write: { update: (old) => Number(old ?? 0) + 1 },
    stores: 1,
    reads: 1,
  },
  {
    name: 'a nested object with an unlisted field',
    schemas: [
      z.object({ quota: z.object({ used: z.number() }) }),
      v.object({ quota: v.object({ used: v.number() }) }),
      type({ quota: { used: 'number' } }).onDeepUndeclaredKey('delete'),
    ],
    before: { quota: { used: 1, burst: 5 }, zone: 'eu' },
    write: { update: (old) => ({ quota: { ...old.quota, used: 0 } }) },
    stores: { quota: { used: 0, burst: 5 }, zone: 'eu' },
    reads: { quota: { used: 0 } },
  },
  {
    name: 'a counter beside seconds',
    schemas: seconds,
    before: { wait: 2, count: 1 },
    write: { update: counting },
    stores: { wait: 2, count: 2 },
    reads: { wait: 2000, count: 2 },
  },
  {
    name: 'a counter beside a secret',
    schemas: converting('url', 'string', expand),
    before: { url: 'pg://app:$PASSWORD@db', count: 1 },
    write: { update: counting },
    stores: { url: 'pg://app:$PASSWORD@db', count: 2 },
    reads: { url: 'pg://app:hunter2@db', count: 2 },
  },
  {
    name: 'a date',
    schemas: dated,
    before: { at: new Date(0) },
    write: { update: (old) => ({ at: new Date(old.at.getTime() + 1000) }) },
    stores: { at: '1970-01-01T00:00:01.000Z' },
    reads: { at: new Date(1000) },
  },
  {
    name: 'a field whose default was not stored',
    schemas: withRole,
    before: { count: 1 },
    write: { update: (old) => ({ ...old, role: 'admin' }) },
    stores: { count: 1, role: 'admin' },
    reads: { count: 1, role: 'admin' },
  },
  {
    name: 'a new row with its id',
    schemas: rowsWithIds,
    before: { rows: [ada] },
    write: { update: (old) => ({ rows: [...old.rows, bob] }) },
    stores: { rows: [ada, bob] },
    reads: { rows: [ada, bob] },
  },
  {
    name: 'a new row without its id',
    schemas: rowsWithIds,
    before: { rows: [ada] },
    write: { update: (old) => ({ rows: [...old.rows, { name: 'bob' }] }) },
    fixes: [{ advice: 'pass that field', write: { update: (old) => ({ rows: [...old.rows, bob] }) } }],
    stores: { rows: [ada, bob] },
    reads: { rows: [ada, bob] },
  },
  {
    name: 'an older key without its generated id',
    schemas: withId,
    before: { count: 1 },
    write: { update: counting },
    fixes: [plainly((old) => ({ id: 'a', ...counting(old) }))],
    stores: { count: 2, id: 'a' },
    reads: { count: 2, id: 'a' },
  },
  {
    name: 'an older key without a constant default',
    schemas: withRole,
    before: { count: 1 },
    write: { update: counting },
    fixes: [declared],
    stores: { count: 2 },
    reads: { count: 2, role: 'user' },
  },
  {
    name: 'the source of a derived field',
    schemas: derived,
    before: { count: 1 },
    write: { update: counting },
    fixes: [declared],
    stores: { count: 2 },
    reads: { count: 2, double: 4 },
  },
  {
    name: 'seconds',
    schemas: seconds,
    before: { wait: 2 },
    write: { update: (old) => ({ wait: old.wait + 1000 }) },
    fixes: [plainly((old) => ({ wait: old.wait + 1 }))],
    stores: { wait: 3 },
    reads: { wait: 3000 },
  },
  {
    name: 'seconds that do not exist yet',
    schemas: seconds,
    write: { update: (old) => ({ wait: (old?.wait ?? 0) + 1000 }) },
    fixes: [plainly((old) => ({ wait: (old?.wait ?? 0) + 1 }))],
    stores: { wait: 1 },
    reads: { wait: 1000 },
  },
  {
    name: 'a text in which a secret is expanded',
    schemas: converting('url', 'string', expand),
    before: { url: 'pg://app:$PASSWORD@db' },
    write: { update: (old) => ({ url: `${old.url}?ssl=1` }) },
    fixes: [{ advice: withoutSchema }],
    stores: { url: 'pg://app:$PASSWORD@db?ssl=1' },
    reads: { url: 'pg://app:hunter2@db?ssl=1' },
  },
  {
    name: 'a new text that is trimmed',
    schemas: converting('name', 'string', (text: string) => text.trim()),
    before: { name: 'ada' },
    write: { update: () => ({ name: ' bob' }) },
    fixes: [{ advice: 'do that in your function', write: { update: () => ({ name: 'bob' }) } }],
    stores: { name: 'bob' },
    reads: { name: 'bob' },
  },
];

/** The programs, each named after what it puts or updates. */
export const programs: readonly Program[] = [
  ...puts.map((program) => ({ ...program, name: `put ${program.name}` })),
  ...updates.map((program) => ({ ...program, name: `update ${program.name}` })),
];
