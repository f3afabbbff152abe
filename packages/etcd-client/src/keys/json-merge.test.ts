import { expect, it } from 'vitest';
import { mergeChecked } from './checked-merge.js';
import { mergeJson } from './json-merge.js';

const long = '1234567890123456789';
const rounded = `${Number(long)}`;
const rows = '[{id:1,n:1,x:7},{id:2,n:2,x:8}]';
const seen = '[{id:1,n:1},{id:2,n:2}]';

it.each([
  ['an unknown field stays', '{a:1,x:2}', '{a:1}', '{a:3}', '{a:3,x:2}'],
  ['a nested one stays', '{o:{a:1,x:2}}', '{o:{a:1}}', '{o:{a:3}}', '{o:{a:3,x:2}}'],
  ['a known field can be removed', '{a:1,b:1,x:2}', '{a:1,b:1}', '{a:1}', '{a:1,x:2}'],
  ['a respelled one too', '{a:1,b_c:1}', '{a:1,bc:1}', '{a:1}', '{a:1}'],
  ['an unknown field can be set', '{a:1,x:2}', '{a:1}', '{a:1,x:3}', '{a:1,x:3}'],
  ['a converted field stays', '{a:1,s:2}', '{a:1,s:2000}', '{s:2000,a:3}', '{s:2,a:3}'],
  ['a default is not stored', '{a:1}', '{a:1,d:5}', '{a:2,d:5}', '{a:2}'],
  ['a changed default is stored', '{a:1}', '{a:1,d:5}', '{a:1,d:6}', '{a:1,d:6}'],
  ['a long integer stays', `{i: ${long},a:1}`, `{i:${rounded},a:1}`, `{i:${rounded},a:2}`, `{i:${long},a:2}`],
  ['it moves in an array', `[1,${long}]`, `[1,${rounded}]`, `[${rounded}]`, `[${long}]`],
  ['another type replaces all', '{a:1,x:2}', '{a:1}', '[1]', '[1]'],
  ['elements are reordered', rows, seen, '[{id:2,n:2},{id:1,n:1}]', '[{id:2,n:2,x:8},{id:1,n:1,x:7}]'],
  ['all are edited', rows, seen, '[{id:1,n:2},{id:2,n:3}]', '[{id:1,n:2,x:7},{id:2,n:3,x:8}]'],
  ['one is removed and one edited', rows, seen, '[{id:2,n:5}]', '[{id:2,n:5,x:8}]'],
  ['a new one inherits nothing', rows, seen, '[{id:3,n:3},{id:2,n:2}]', '[{id:3,n:3},{id:2,n:2,x:8}]'],
  ['the only known field is edited', '[{n:1,x:7}]', '[{n:1}]', '[{n:2}]', '[{n:2,x:7}]'],
  ['nor one with another id', '[{id:1,n:1,x:7}]', '[{id:1,n:1}]', '[{id:2,n:1}]', '[{id:2,n:1}]'],
  ['a name changes', '[{u:"a",s:1}]', '[{u:"a",s:1000}]', '[{u:"b",s:1000}]', '[{u:"b",s:1}]'],
  [
    'a copy with another id keeps a respelled field',
    '{p:{id:1,b_c:5,x:7}}',
    '{p:{id:1,bc:5}}',
    '{p:{id:2,bc:5}}',
    '{p:{id:2,b_c:5}}',
  ],
  [
    'and a text that is read as a list',
    '[{id:1,t:"a"}]',
    '[{id:1,t:["a"]}]',
    '[{id:2,t:["a"]}]',
    '[{id:2,t:"a"}]',
  ],
  [
    'but no elements that the schema filters out',
    '[{id:1,t:[{n:0}]}]',
    '[{id:1,t:[]}]',
    '[{id:2,t:[]}]',
    '[{id:2,t:[]}]',
  ],
  [
    'unless it also converts them',
    '[{id:1,t:[0,5]}]',
    '[{id:1,t:[50]}]',
    '[{id:2,t:[50]}]',
    '[{id:2,t:[0,5]}]',
  ],
  [
    'the schema filters, and a default makes twins',
    '[{n:0},{n:1,x:7},{n:1,d:1,x:8}]',
    '[{n:1,d:1},{n:1,d:1}]',
    '[{n:5,d:1},{n:1,d:1}]',
    '[{n:5,x:7},{n:1,d:1,x:8}]',
  ],
  ['a name stands for an id', '[{u:"a",n:1,x:7}]', '[{u:"a",n:1}]', '[{u:"a",n:2}]', '[{u:"a",n:2,x:7}]'],
  ['the id outweighs other fields', rows, seen, '[{id:2,n:1}]', '[{id:2,n:1,x:8}]'],
  ['sorted and converted', rows, '[{id:2,n:20},{id:1,n:10}]', '[{id:1,n:10}]', '[{id:1,n:1,x:7}]'],
  ['the schema sorts', rows, '[{id:2,n:2},{id:1,n:1}]', '[{id:2,n:2}]', '[{id:2,n:2,x:8}]'],
  ['the schema converts elements', '[1,2]', '[1000,2000]', '[2000,3]', '[2,3]'],
])('%s', (_, ...texts) => {
  const [stored = '', before = '', after = '', merged] = texts.map((text) =>
    text.replace(/([a-z_]+):/g, '"$1":'),
  );
  expect(mergeJson(stored, before, after)).toBe(merged);
});

it.each([
  ['its first text changes', '[{s:"todo",u:"a",x:7}]', '[{s:"done",u:"a"}]'],
  ['two swap a text', '[{r:"p",h:"a",x:7},{r:"s",h:"b",x:8}]', '[{r:"s",h:"a"},{r:"p",h:"b"}]'],
  ['it has texts of two', '[{r:"p",h:"a",x:7},{r:"s",h:"b",x:8}]', '[{r:"p",h:"b"}]'],
])('an edit of an element with hidden fields and no id is refused if %s', (_, ...texts) => {
  const [stored = '', after = ''] = texts.map((text) => text.replace(/([a-z]):/g, '"$1":'));
  const before = stored.replace(/,"x":\d/g, '');
  expect(() => mergeJson(stored, before, after)).toThrow('update cannot tell');
  expect(mergeJson(` ${before}`, before, after)).toBe(after);
});

it('texts and names that look like JSON stay texts', () => {
  const odd = String.raw`"__proto__":{"\":":"\\"},"t":"\": [1, {\u00e4"`;
  expect(mergeJson(`{${odd}, "a" : 1}`, '{"a":1}', '{"a":2}')).toBe(`{"a":2,${odd}}`);
});

type Value = Record<string, unknown>;

it.each<[string, (value: Value) => Value, Value]>([
  ['prefers the new form', ({ old, a = old, b = old }) => ({ a, b }), { a: 2, old: 1 }],
  [
    'needs all of the new form',
    ({ old, a, b }) => (b ? { a, b } : { a: old, b: old }),
    { a: 2, b: 1, old: 1 },
  ],
  ['prefers the old form', ({ old, a, b }) => (old ? { a: old, b: old } : { a, b }), { a: 2, b: 1 }],
  ['converts its own output', ({ old, a = 1, b = old }) => ({ a: Number(a) * 3, b }), { a: 2, old: 1 }],
])('a change is not lost if the schema %s', async (_, schema, expected) => {
  const read = async (text: string) => JSON.stringify(schema(JSON.parse(text)));
  const stored = '{"old":1}';
  const merged = await mergeChecked(stored, await read(stored), '{"a":2,"b":1}', read);
  expect(JSON.parse(merged)).toEqual(expected);
});

it('a default that differs at each reading costs no hidden field', async () => {
  let count = 0;
  const read = async (text: string) =>
    JSON.stringify({ rows: JSON.parse(text).rows.map(({ id = ++count, n }: Value) => ({ id, n })) });
  const stored = '{"rows":[{"id":0,"n":1,"x":7}],"y":8}';
  const merged = await mergeChecked(stored, await read(stored), '{"rows":[{"id":0,"n":1},{"n":2}]}', read);
  expect(JSON.parse(merged)).toEqual({ rows: [{ id: 0, n: 1, x: 7 }, { n: 2 }], y: 8 });
});
