/**
 * Every kind of update with every kind of schema, on a value to which a newer version has added fields named `secret`.
 * An update must do what it would do to the stored value, or be refused where the schema converts the rows.
 */
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { updated, without } from './stored-values.js';

interface Row {
  id?: number | undefined;
  name: string;
  state: string;
  n: number;
  secret?: string;
}
interface Value {
  count: number;
  owner: { name: string; level: number; secret?: string };
  rows: [Row, Row, Row, ...Row[]];
  done: Row[];
  secret?: string;
}

const rowOf = (name: string, state: string, n: number): Row => ({ name, state, n, secret: `of ${name}` });
const base: Value = {
  count: 1,
  secret: 'of the key',
  owner: { name: 'ann', level: 1, secret: 'of ann' },
  rows: [rowOf('c', 'open', 3), rowOf('a', 'open', 1), rowOf('b', 'done', 2)],
  done: [],
};
const withRows = (change: (rows: Value['rows']) => Row[]) => (old: Value) => ({
  ...old,
  rows: change(old.rows),
});
const eachRow = (change: (row: Row, at: number) => Row) => withRows((rows) => rows.map(change));
const inPlace = (change: (old: Value) => unknown) => (old: Value) => {
  change(old);
  return old;
};

const row = { name: z.string(), state: z.string(), n: z.number() };
const owner = { name: z.string(), level: z.number() };
const strip = (fields: z.ZodRawShape = row) =>
  z.object({
    count: z.number(),
    owner: z.object(owner),
    rows: z.array(z.object(fields)),
    done: z.array(z.object(fields)),
  });
const rowsBy = (convert: (rows: Row[]) => Row[]) =>
  strip().extend({ rows: z.array(z.object(row)).transform(convert) });
const looseRows = z.array(z.looseObject(row));
const tagged = strip({ ...row, tag: z.string().default('none') });
const withId = strip({ id: z.number().optional(), ...row });

const schemas: [string, z.ZodType, object, convertsRows?: true][] = [
  ['nothing unknown', strip(), without('secret', base)],
  [
    'loose',
    z.looseObject({ count: z.number(), owner: z.looseObject(owner), rows: looseRows, done: looseRows }),
    base,
  ],
  ['an unknown field at the top', strip(), { ...without('secret', base), secret: 'of the key' }],
  ['unknown fields everywhere', strip(), base],
  ['rows with ids', withId, eachRow((each, id) => ({ id, ...each }))(base)],
  ['rows with equal ids', withId, eachRow((each, at) => ({ id: at % 2, ...each }))(base)],
  ['another order of fields', strip({ n: row.n, state: row.state, name: row.name }), base],
  ['defaults', tagged, without('secret', base)],
  ['defaults beside unknown fields', tagged, base, true],
  [
    'a converted field',
    strip().extend({ wait: z.number().transform((s) => 1000 * s) }),
    { ...base, wait: 2 },
  ],
  [
    'a renamed field',
    strip()
      .extend({ max_size: z.number() })
      .transform(({ max_size, ...rest }) => ({ ...rest, maxSize: max_size })),
    { ...base, max_size: 9 },
  ],
  [
    'a fallback',
    strip({ ...row, state: z.enum(['open', 'done']).catch('open') }),
    withRows((rows) => rows.with(0, rowOf('c', 'paused', 3)))(base),
    true,
  ],
  ['sorted rows', rowsBy((rows) => rows.toSorted((one, other) => one.n - other.n)), base, true],
  [
    'filtered rows',
    rowsBy((rows) => rows.filter(({ state }) => state !== 'archived')),
    withRows((rows) => [...rows, rowOf('z', 'archived', 0)])(base),
    true,
  ],
];

const fresh = { name: 'new', state: 'open', n: 1 };
const updatesOfOthers: Record<string, (old: Value) => object> = {
  count: (old) => ({ ...old, count: old.count + 1 }),
  'count in place': inPlace((old) => old.count++),
  'edit the owner in place': inPlace((old) => old.owner.level++),
  'edit a copy of the owner': (old) => ({ ...old, owner: { ...old.owner, level: 2 } }),
  'replace the owner': (old) => ({ ...old, owner: { name: 'bob', level: 1 } }),
};
const updatesOfRows: typeof updatesOfOthers = {
  reverse: withRows((rows) => rows.toReversed()),
  filter: withRows((rows) => rows.filter(({ name }) => name !== 'a')),
  append: withRows((rows) => [...rows, fresh]),
  prepend: withRows((rows) => [fresh, ...rows]),
  'replace a row': withRows((rows) => rows.with(1, fresh)),
  'replace a row by one of the same name': withRows((rows) =>
    rows.with(1, { ...fresh, name: rows[1].name, n: 0 }),
  ),
  'edit a row in place': inPlace((old) => old.rows[1].n++),
  'edit a copy of a row': withRows((rows) => rows.with(1, { ...rows[1], n: 7 })),
  'rename a copy of a row': withRows((rows) => rows.with(1, { ...rows[1], name: 'x' })),
  'edit copies of all rows': eachRow((each) => ({ ...each, n: each.n + 1 })),
  'rebuild all rows': eachRow(({ id, name, state, n }) => ({ id, name, state, n: n + 1 })),
  'filter and renumber': withRows((rows) => rows.slice(1).map((each, n) => ({ ...each, n }))),
  'move a row': (old) => ({ ...old, rows: old.rows.slice(1), done: [old.rows[0]] }),
  'move an edited copy': (old) => ({
    ...old,
    rows: old.rows.slice(1),
    done: [{ ...old.rows[0], state: 'done' }],
  }),
  'edit a deep copy': (old) => inPlace((copy) => copy.rows[0].n++)(structuredClone(old)),
};

describe.each(schemas)('%s', (_, schema, stored, convertsRows = undefined) => {
  it.each(Object.entries({ ...updatesOfOthers, ...updatesOfRows }))('%s', async (name, change) => {
    const updating = updated(schema, stored, change, { isDeterministic: true });
    if (convertsRows && name in updatesOfRows)
      await expect(updating).rejects.toThrow('the field "rows" is not read as it is stored');
    else expect(without('tag', await updating)).toEqual(change(structuredClone(stored) as Value));
  });
});
