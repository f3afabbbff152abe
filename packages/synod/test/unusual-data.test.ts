/** Values and changes that the proxies, the encoding or a snapshot could get wrong. */

import { inspect, isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import { unpack } from 'msgpackr';
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { MachineState } from '../src/machine/machine-state.js';
import { encode } from '../src/state/codec.js';
import { copyPlain } from '../src/state/plain-data.js';
import { copyReplica, replicas } from './support/replicas.js';

/** Runs a handler, and returns its last outcome and the state, which must be the same after a snapshot. */
function run<State extends object>(initial: State, change: (state: State) => unknown, times = 1) {
  const made = machine({ initial, commands: { change: (state) => [change(state)] } });
  const { state: first, execute } = replicas(made);
  const outcomes = Array.from({ length: times }, () => execute('change'));
  const second = new MachineState(made, copyReplica(first.committed));
  const state = first.read((all: State) => all);
  expect(second.read((all) => all)).toEqual(state);
  return { state, ...outcomes.at(-1), bytes: undefined };
}

it('dates and byte arrays can be changed in place, unless the handler throws', () => {
  const data = (value: number) => ({
    at: new Date(value),
    list: [Uint8Array.of(value, value)],
    map: new Map([[1, Uint8Array.of(value)]]),
  });
  const change = (state: ReturnType<typeof data>) => {
    state.at.setTime(7);
    state.list[0]?.set([7], 0);
    state.list[0]?.set([7], 1);
    state.map.get(1)?.fill(7);
  };
  expect(run(data(0), change).state).toEqual(data(7));
  const failing = run(data(0), (state) => {
    change(state);
    throw new Error('undone');
  });
  expect(failing.state).toEqual(data(0));
});

it('keys with half of a surrogate pair are found again, and survive a snapshot', () => {
  const half = '😀'.slice(0, 1);
  const initial = { object: {} as Record<string, number>, map: new Map<string, number>() };
  const { state } = run(
    initial,
    ({ object, map }) => {
      object[half] = (object[half] ?? 0) + 1;
      map.set(half, (map.get(half) ?? 0) + 1);
    },
    2,
  );
  expect(state).toEqual({ object: { '\uFFFD': 2 }, map: new Map([['\uFFFD', 2]]) });
});

it.each(
  [
    { constructor: 1, toJSON: 1, hasOwnProperty: 1 },
    ['\uFEFFa', '_\uFEFFa', { ['\uFEFF'.repeat(50)]: 1 }, `\uFEFF${'ä'.repeat(500)}`],
    [new Date(Number.NaN), new Date(-1), new Date(8.64e15), -(2n ** 5000n)],
    Array.from({ length: 300 }, (_, shape) => ({ [`key${shape % 100}`]: shape })),
  ].map((value) => ({ value })),
)('value %# survives a snapshot', (initial) => {
  expect(run(initial, () => 0).state).toEqual(initial);
});

it('values of another realm are plain data', () => {
  const value: unknown = runInNewContext(
    '[{ a: new Map([[1, new Set([2])]]) }, new Date(3), Uint8Array.of(4)]',
  );
  expect(copyPlain(value, 'it')).toEqual([
    { a: new Map([[1, new Set([2])]]) },
    new Date(3),
    Uint8Array.of(4),
  ]);
});

it('the depth of the state is limited, also if it grows by many commands', () => {
  interface Link {
    next?: Link;
  }
  const grown = run<Link>(
    {},
    (state) => {
      let last = state;
      while (last.next !== undefined) last = last.next;
      for (let level = 0; level < 400; level++) {
        last.next = {};
        last = last.next;
      }
    },
    30,
  );
  expect(grown).toMatchObject({ error: { code: 'NOT_PLAIN_DATA' } });
});

it('an index from an input reaches neither the prototype nor the end of the memory', () => {
  expect(run({ list: [1] }, ({ list }) => Reflect.get(list, '__proto__'))).toMatchObject({
    result: [undefined],
  });
  for (const name of ['4000000000', 'length'])
    expect(run({ list: [1] }, ({ list }) => Reflect.set(list, name, 4e9))).toMatchObject({
      error: { code: 'STATE_ACCESS' },
    });
});

it('the key that msgpackr uses for itself is refused', () => {
  const changed = run({ list: [] as object[] }, ({ list }) => list.push({ own: 1, __keys__: 2 }, { own: 3 }));
  expect(changed).toMatchObject({ error: { code: 'NOT_PLAIN_DATA' } });
});

it('no encoded text begins with a byte order mark, which msgpackr drops without its native module', () => {
  expect(unpack(encode(`\uFEFF${'a'.repeat(100)}`))).toMatch(/^[^\uFEFF].*\uFEFFa{100}$/);
});

type Tree = Record<string, unknown>;

/** Follows keys as a careless handler does, and writes at their end. */
function writeAt(start: unknown, keys: readonly string[]): void {
  let place = start as Tree;
  for (const key of keys) {
    place[key] ??= {};
    place = place[key] as Tree;
  }
  place.isAdmin = true;
}

function storeIn(state: Tree, value: Tree): Tree {
  state.added = value;
  return value;
}

const hostileKeys = ['__proto__', 'constructor', 'prototype', 'toString', 'push', 'get', 'call'];
const hostilePaths = hostileKeys.flatMap((first) => [
  [first],
  ...hostileKeys.map((second) => [first, second]),
]);

it.each<[string, (state: Tree) => unknown]>([
  ['an old array', (state) => state.list],
  ['an old map', (state) => state.map],
  ['a new object', (state) => Object.assign(state, { added: { one: 1 } }).added],
  ['a new array', (state) => Object.assign(state, { added: [] }).added],
  ['a new map', (state) => Object.assign(state, { added: new Map() }).added],
  ['an object in a new array', (state) => (Object.assign(state, { added: [{ one: 1 }] }).added as Tree[])[0]],
  ['a new element', (state) => (state.list as Tree[]).fill({ one: 1 }).pop()],
  ['the value of an assignment', (state) => (state.added ??= {})],
  ['a part of the value of an assignment', (state) => storeIn(state, { inner: {} }).inner],
])('no keys lead from %s to a built-in object', (_, start) => {
  const builtIns = [Object, Array, Map, Function].flatMap((type): object[] => [type, type.prototype]);
  const methods = [Object.prototype.toString, Array.prototype.push, Array.prototype.toString, Function.call];
  for (const keys of hostilePaths) {
    run<Tree>({ list: [1], map: new Map() }, (state) => writeAt(start(state), keys));
    expect([...builtIns, ...methods].filter((each) => Object.keys(each).length > 0)).toEqual([]);
  }
});

it.each<[string, () => void]>([
  ['a local object', () => writeAt({}, ['__proto__'])],
  ['a string', () => writeAt('text', ['constructor', 'prototype', '__proto__'])],
  ['a replaced method', () => Reflect.set(Object.prototype, 'valueOf', 1)],
])('a change of Object.prototype through %s is undone', (_, change) => {
  expect(run({}, change)).toMatchObject({ error: { code: 'NOT_PLAIN_DATA' } });
  expect([Object.keys(Object.prototype), typeof {}.valueOf]).toEqual([[], 'function']);
});

const attacks = [
  'lists.x.constructor.keys',
  'since.__proto__.isAdmin',
  'since.constructor.now',
  'bytes.buffer.constructor.prototype.slice',
  'bytes.__proto__.__proto__.fill',
  'name.__proto__.__proto__.constructor.is',
  'name.__proto__.__proto__.get',
  'name.constructor.__proto__',
  'name.trim.constructor.prototype.call',
  'lists.x.toString.call',
  'name.at.x',
  `name.at.${'x'.repeat(5000)}`,
  'name.at.__proto__',
  'name.at.call.apply',
];

it.each(['input', 'JSON', 'value', 'key', 'keyOfInput'] as const)(
  'a path from the %s changes no built-in object',
  (source) => {
    const types = [Object, Function, String, Date, ArrayBuffer, Object.getPrototypeOf(Uint8Array)];
    const methods = [Object.prototype.toString, String.prototype.at, Function.call];
    const builtIns = () =>
      [...types, ...types.map((type) => type.prototype), ...methods].flatMap((each) => [
        Object.getPrototypeOf(each),
        ...Object.getOwnPropertyNames(each).map((name) => Object.getOwnPropertyDescriptor(each, name)?.value),
      ]);
    const before = builtIns();
    for (const path of attacks) {
      const initial = {
        name: 'a',
        since: new Date(0),
        bytes: Uint8Array.of(1),
        paths: [path],
        keys: { [path]: 1 },
      };
      const set = (state: typeof initial, input: { path: string }) => {
        const text = {
          input: () => input.path,
          JSON: () => JSON.parse(input.path),
          keyOfInput: () => Object.keys(input)[0],
          value: () => state.paths[0],
          key: () => Object.keys(state.keys)[0],
        }[source]();
        const keys: string[] = text.split('.');
        const last = keys.pop() ?? '';
        const start: Tree = {
          lists: { x: { count: 0 } },
          name: state.name,
          since: state.since,
          bytes: state.bytes,
        };
        keys.reduce((place, key) => place[key] as Tree, start)[last] = {};
      };
      const escaped = JSON.stringify(path).replaceAll('o', '\\u006f');
      const input = {
        input: { path },
        JSON: { path: escaped },
        value: {},
        key: {},
        keyOfInput: { [path]: 1 },
      }[source];
      const { execute } = replicas(machine({ initial, commands: { set } }));
      // Twice, because the check remembers keys.
      for (const { type } of [execute('set', input), execute('set', input)])
        expect([path, type, isDeepStrictEqual(builtIns(), before)]).toEqual([path, 'failed', true]);
    }
    expect(methods.filter(Object.isFrozen)).toEqual([]);
  },
);

const collections = () => ({
  sets: [new Set(['a']), new Set(['a', 'b']), new Set(['a'])],
  maps: [1, 2, 1].map((n) => new Map([['k', { n }]])),
  user: { n: 1, tags: ['x'] },
});

it.each<(state: ReturnType<typeof collections>) => unknown>([
  ({ sets, maps }) => [sets, maps].flatMap((all) => all.map((each) => isDeepStrictEqual(each, all[0]))),
  ({ user }) => isDeepStrictEqual(user, { n: 1, tags: ['x'] }),
  (state) => [state.user.n++, state.user.tags.push('y'), state.sets[0]?.add('z').size, inspect(state)],
  (state) => [structuredClone(state), JSON.stringify(state)],
  ({ maps: [map] }) => map?.forEach((_value, key, same) => void same.delete(key)),
  (state) => storeIn(state, {}) instanceof Object,
  ({ user }) => user.tags.push.apply(user.tags, ['y', 'z']),
  (state) => {
    const map = new Map();
    state.maps.push(map);
    map.set('late', { n: 3 });
    return [state.maps.indexOf(map), state.maps.includes(map), state.maps[3]?.size];
  },
])('built-in function %# treats the state as plain data', (change) => {
  const native = collections();
  const result = [change(native)];
  expect(run(collections(), change)).toEqual({ type: 'done', result, state: native });
});
