/** Fields that a schema does not list follow their object through an update. */
import { expect, it } from 'vitest';
import { parseFormat } from './formats.js';

/** Like a schema that does not list the field x. */
const validate = (input: unknown) => ({
  value: JSON.parse(JSON.stringify(input), (name, value) => (name === 'x' ? undefined : value)),
});
const format = parseFormat({ '~standard': { validate } });
const treeOf = (text: string) => JSON.parse(text.replace(/([a-z]+):/g, '"$1":'));

type Item = { n: number };
type Change = (old: { a: Item[]; b: unknown }) => unknown;

async function update(text: string, change: Change, schema = format) {
  const stored = schema.encode(treeOf(text));
  const old = await schema.decode(stored);
  const encode = schema.edit?.(stored, old) ?? expect.unreachable();
  return JSON.parse(Buffer.from(await encode(change(old as never))).toString());
}

const two = '{a:[{n:1,x:7},{n:2,x:8}]}';
const inPlace =
  (change: (item: Item) => void): Change =>
  (old) => {
    old.a.forEach(change);
    return old;
  };

it.each<[string, string, Change, string]>([
  ['all are counted up', two, inPlace((each) => each.n++), '{a:[{n:2,x:7},{n:3,x:8}]}'],
  ['two swap their values', two, inPlace((each) => (each.n = 3 - each.n)), '{a:[{n:2,x:7},{n:1,x:8}]}'],
  ['two swap their places', two, ({ a }) => ({ a: a.reverse() }), '{a:[{n:2,x:8},{n:1,x:7}]}'],
  ['a queue advances', two, ({ a }) => ({ a: [a[1], { n: 3 }] }), '{a:[{n:2,x:8},{n:3}]}'],
  ['one moves to another array', two, ({ a }) => ({ b: [a.pop()], a }), '{b:[{n:2,x:8}],a:[{n:1,x:7}]}'],
  ['an array is renamed', two, ({ a }) => ({ b: a }), '{b:[{n:1,x:7},{n:2,x:8}]}'],
  ['a key is renamed', '{a:{n:1,x:7}}', ({ a }) => ({ b: a }), '{b:{n:1,x:7}}'],
  [
    'twins swap their keys',
    '{a:{n:1,x:7},b:{n:1,x:8}}',
    ({ a, b }) => ({ a: b, b: a }),
    '{a:{n:1,x:8},b:{n:1,x:7}}',
  ],
  [
    'the first twin is removed',
    '{a:[{n:1,x:7},{n:1,x:8}]}',
    ({ a }) => ({ a: a.slice(1) }),
    '{a:[{n:1,x:8}]}',
  ],
  ['a new twin comes first', two, ({ a }) => ({ a: [{ n: 2 }, ...a] }), '{a:[{n:2},{n:1,x:7},{n:2,x:8}]}'],
  ['a copy replaces one', two, ({ a }) => ({ a: [a[0], { ...a[1], n: 1 }] }), '{a:[{n:1,x:7},{n:1,x:8}]}'],
  ['a property gets another record', '{b:{i:1,id:1,x:7}}', () => ({ b: { i: 1, id: 2 } }), '{b:{i:1,id:2}}'],
  [
    'a clone loses its first element',
    two,
    ({ a }) => ({ a: structuredClone(a).slice(1) }),
    '{a:[{n:2,x:8}]}',
  ],
  [
    'rows swap their places',
    '{a:[[{n:1,x:7}],[{n:2,x:8}]]}',
    ({ a }) => ({ a: a.reverse() }),
    '{a:[[{n:2,x:8}],[{n:1,x:7}]]}',
  ],
  [
    'a new record has a part like that of a dropped one',
    '{a:[{id:1,m:{n:0,x:7}},{id:2,x:8}]}',
    ({ a }) => ({ a: [a[1], { id: 3, m: { n: 0 } }] }),
    '{a:[{id:2,x:8},{id:3,m:{n:0}}]}',
  ],
  [
    'a new entry has the type of a dropped one and of others',
    '{a:{k:"t",n:1,x:7},b:{k:"t",n:2,x:8}}',
    ({ b }) => ({ b, c: { k: 't', n: 3 } }),
    '{b:{k:"t",n:2,x:8},c:{k:"t",n:3}}',
  ],
])('%s', async (_, stored, change, merged) => {
  expect(await update(stored, change)).toEqual(treeOf(merged));
});

it.each<[string, string, Change]>([
  [
    'one is dropped and a copy is edited',
    two,
    ({ a }) => ({ a: a.slice(1).map(({ n }) => ({ n: n + 10 })) }),
  ],
  [
    'a new one resembles a dropped one',
    '{a:[{n:1,k:1,x:7},{n:2,k:2,x:8}]}',
    ({ a }) => ({ a: [a[1], { n: 3, k: 1 }] }),
  ],
  [
    'a clone loses one of two twins',
    '{a:[{n:1,x:7},{n:1,x:8}]}',
    ({ a }) => ({ a: structuredClone(a).slice(1) }),
  ],
  ['a copy moves to another array', '{a:[{id:1,n:1,x:7}]}', ({ a }) => ({ a: [], b: [{ ...a[0], n: 2 }] })],
  ['a copy changes its only field, a text', '{a:[{k:"t",x:7}]}', () => ({ a: [{ k: 'u' }] })],
  ['a moved one has a successor', '{b:{n:1,x:7}}', ({ b }) => ({ a: [b], b: { n: 2 } })],
])('it is refused if %s, but only with hidden fields', async (_, stored, change) => {
  await expect(update(stored, change)).rejects.toThrow('update cannot tell');
  const shown = stored.replace(/,x:\d/g, '');
  expect(await update(shown.replace(/}$/, ',x:9}'), change)).toEqual({
    ...Object(change(treeOf(shown))),
    x: 9,
  });
});

it('hidden fields stay if the schema shows an object in two places', async () => {
  const withAlias = (input: unknown) => {
    const { value } = validate(input);
    return { value: { ...value, b: value.a[0] } };
  };
  const schema = parseFormat({ '~standard': { validate: withAlias } });
  expect(await update('{a:[{n:1,x:7}]}', (old) => ({ ...old, c: 1 }), schema)).toEqual(
    treeOf('{a:[{n:1,x:7}],c:1}'),
  );
});

it('copies that could be edits or moves are refused', async () => {
  const countUp: Change = ({ a }) => ({ a: a.map(({ n }) => ({ n: n + 1 })) });
  await expect(update(two, countUp)).rejects.toThrow('update cannot tell');
  expect(await update('{a:[{n:1},{n:2}]}', countUp)).toEqual(treeOf('{a:[{n:2},{n:3}]}'));
});

it('a first field that several elements share does not identify their copies', async () => {
  const countUp: Change = ({ a }) => ({ a: a.map((each) => ({ ...each, n: each.n + 1 })) });
  await expect(update('{a:[{k:"t",n:1,x:7},{k:"t",n:2,x:8}]}', countUp)).rejects.toThrow(
    'update cannot tell',
  );
  expect(await update('{a:[{k:"t",n:1,x:7},{k:"u",n:2,x:8}]}', countUp)).toEqual(
    treeOf('{a:[{k:"t",n:2,x:7},{k:"u",n:3,x:8}]}'),
  );
});

it.each([
  ['lists', (b: unknown) => ({ value: b })],
  ['forbids', (b: unknown) => (Object(b).x === undefined ? { value: b } : { issues: [{ message: 'x' }] })],
])('other hidden fields stay if an object moves to where the schema %s its own', async (_, readB) => {
  const validateB = (input: unknown) => {
    const b = readB(Object(input).b);
    return 'issues' in b ? b : { value: { ...validate(input).value, b: b.value } };
  };
  const move: Change = ({ a }) => ({ a: a.slice(1), b: a[0] });
  const schema = parseFormat({ '~standard': { validate: validateB } });
  expect(await update('{a:[{n:1,x:7},{n:2,x:8}],x:9}', move, schema)).toEqual(
    treeOf('{a:[{n:2,x:8}],b:{n:1},x:9}'),
  );
});

it('a change to a field that only the output of the schema has is refused', async () => {
  const rename = (input: unknown) => {
    const { old = 5, b, s = 1 } = Object(input);
    return { value: { a: old, b, s: 1000 * s } };
  };
  const schema = parseFormat({ '~standard': { validate: rename } });
  const setting = (fields: object) => update('{old:1,b:1}', (old) => ({ ...old, ...fields }), schema);
  await expect(setting({ a: 2, b: 2 })).rejects.toThrow('the field "a"');
  expect(await setting({ b: 2 })).toEqual({ old: 1, b: 2 });
  expect(await setting({ s: 1 })).toEqual({ old: 1, b: 1, s: 1 });
});

it('a converted field can be set to the value that it has', async () => {
  const toBooleans = (input: unknown) => {
    const { a, b } = Object(input);
    const isText = typeof a === 'string' && typeof b === 'string';
    return isText ? { value: { a: a === 'on', b: b === 'on' } } : { issues: [{ message: 'not a text' }] };
  };
  const schema = parseFormat({ '~standard': { validate: toBooleans } });
  const stored = '{a:"on",b:"on",x:7}';
  expect(await update(stored, (old) => ({ ...old, a: 'on' }), schema)).toEqual(treeOf(stored));
});
