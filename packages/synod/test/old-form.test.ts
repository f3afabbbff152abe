/** Which queries an upgraded node answers while the state still has the form of the previous version. */
import { expect, it, vi } from 'vitest';
import { machine } from '../src/index.js';
import { MachineState, OldFormError } from '../src/machine/machine-state.js';
import { StateSample } from '../src/machine/state-sample.js';
import { replicas } from './support/replicas.js';

const ids = Array.from({ length: 5000 }, (_, id) => id);
const rowOf = (id: number) => ({ id, sum: 5 as unknown });
const initial = {
  name: 'bank',
  shop: { title: 'pears', price: 3 as unknown },
  map: new Map(ids.map((id) => [id, rowOf(id)])),
  list: ids.map(rowOf),
  byId: Object.fromEntries(ids.map((id) => [`k${id}`, rowOf(id)])),
  tags: new Set(['a']),
};
type State = typeof initial & { total?: number };
type Query = (state: State) => unknown;

const previous = machine({ initial, commands: {} });
const { committed } = replicas(previous).state;
const upgraded = (migrate?: (old: State) => State) =>
  new MachineState(
    machine({ previous, initial: { ...initial, total: 0 } as State, migrate, commands: {} }),
    committed,
  );

const queries = {
  name: ({ name }) => name,
  title: ({ shop }) => shop.title,
  price: ({ shop }) => shop.price,
  total: ({ total }) => total ?? 0,
  keys: (state) => Object.keys(state),
  mapId: ({ map }) => [map.size, map.get(4000)?.id],
  mapSum: ({ map }) => map.get(4000)?.sum,
  listSum: ({ list }) => list[4999]?.sum,
  byIdSum: ({ byId }) => byId.k4000?.sum,
  missing: ({ byId }) => byId.K4000,
  tag: ({ tags }) => tags.has('A'),
} satisfies Record<string, Query>;

function waitingOn(state: MachineState): string[] {
  return Object.entries<Query>(queries).flatMap(([name, query]) => {
    try {
      state.read(query);
      return [];
    } catch (error) {
      return error instanceof OldFormError ? [name] : [`${error}`];
    }
  });
}

function inPlace(change: (old: State) => unknown) {
  return (old: State) => {
    change(old);
    return old;
  };
}

it.each<[string, ((old: State) => State) | undefined, string[]]>([
  ['a new key', undefined, ['total', 'keys']],
  ['a copy', (old) => structuredClone(old), []],
  ['a nested field', (old) => ({ ...old, shop: { ...old.shop, price: { cents: 300 } } }), ['price']],
  ['all records of a map', inPlace(({ map }) => [...map.values()].map((row) => (row.sum = '5'))), ['mapSum']],
  ['one record', inPlace(({ map }) => Object.assign(map.get(4000) ?? {}, { sum: 500 })), ['mapSum']],
  ['an array', (old) => ({ ...old, list: old.list.map(({ id }) => ({ id, sum: [] })) }), ['keys', 'listSum']],
  ['a set', (old) => ({ ...old, tags: new Set([...old.tags].map((tag) => tag.toUpperCase())) }), ['tag']],
  [
    'renamed keys',
    (old) => ({
      ...old,
      byId: Object.fromEntries(Object.values(old.byId).map((row) => [`K${row.id}`, row])),
    }),
    ['byIdSum', 'missing'],
  ],
])('a migration of %s makes only the queries wait that read it', (_, migrate, waiting) => {
  expect(waitingOn(upgraded(migrate))).toEqual(waiting);
});

it('an error that the old form causes is not an answer, and a query that checks the version gets that form', () => {
  const state = upgraded();
  expect(() => state.read(({ total }: State) => total ?? expect.unreachable())).toThrow(OldFormError);
  expect(state.read(({ total }: State) => [state.version, total])).toEqual([1, undefined]);
});

it('a trial gets a small part of the state, and another one if a record is missing', () => {
  const migrate = vi.fn((old: State) => {
    if (old.list.length > 0 && !old.map.has(4999)) throw new Error('a record is missing');
    return old;
  });
  expect(upgraded(migrate).read(queries.mapSum)).toBe(5);
  expect(migrate.mock.calls.map(([{ map }]) => map.size)).toEqual([17, 17]);
});

it('a migrate that needs the whole state gets it once, and reads of unchanged keys go on', () => {
  const small = { ids: new Set(ids.slice(0, 1100)), sum: 5 };
  const first = machine({ initial: small, commands: {} });
  const migrate = vi.fn((old: typeof small) =>
    old.ids.has(1099) ? { ...old, sum: 500 } : expect.unreachable(),
  );
  const second = machine({ previous: first, initial: small, migrate, commands: {} });
  const state = new MachineState(second, replicas(first).state.committed);
  expect(state.read((old: typeof small) => old.ids.has(7))).toBe(true);
  expect(() => state.read((old: typeof small) => old.sum)).toThrow(OldFormError);
  expect(migrate.mock.calls.filter(([old]) => old.ids.size === 1100)).toHaveLength(1);
});

it('a key that migrate leaves alone only while it is empty is tried again', () => {
  const small = { ids: new Set(ids.slice(0, 1100)), shop: { name: 'pears', sums: [] as number[] } };
  type Small = typeof small;
  const migrate = (old: Small) =>
    old.ids.has(1099)
      ? { ...old, shop: { ...old.shop, sums: old.shop.sums.map((sum) => sum * 100) } }
      : expect.unreachable();
  const first = machine({ initial: small, commands: {} });
  const own = replicas(first).state.committed;
  const state = new MachineState(machine({ previous: first, initial: small, migrate, commands: {} }), own);
  const read = () => state.read(({ shop }: Small) => shop.sums);
  expect(read()).toEqual([]);
  (own.root.state as Small).shop.sums.push(5);
  expect(read).toThrow(OldFormError);
});

it('a read waits if the whole state shows that every key changes', () => {
  const small = { ids: new Set(ids.slice(0, 1100)), sum: 5 };
  const first = machine({ initial: small, commands: {} });
  const migrate = (old: typeof small) =>
    old.ids.has(1099) ? { ids: new Set([1]), sum: 500 } : expect.unreachable();
  const second = machine({ previous: first, initial: small, migrate, commands: {} });
  const state = new MachineState(second, replicas(first).state.committed);
  expect(() => state.read((old: typeof small) => old.sum)).toThrow(OldFormError);
});

it('a sample of nested collections stays small', () => {
  const nest = (depth: number): unknown => (depth === 0 ? 0 : ids.slice(0, 16).map(() => nest(depth - 1)));
  const { state } = new StateSample({ nested: nest(4) }, new Map(), 16);
  expect(JSON.stringify(state).split('[').length).toBeLessThan(1200);
});

it('if migrate throws, only fields that have their new type are read', () => {
  const waiting = waitingOn(upgraded(() => expect.unreachable()));
  expect(Object.keys(queries).filter((name) => !waiting.includes(name))).toEqual([
    'name',
    'title',
    'price',
    'byIdSum',
  ]);
});

it('a migrate that hangs is interrupted, and is not tried for ever', () => {
  const migrate = vi.fn((old: State) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    return old;
  });
  expect(waitingOn(upgraded(migrate))).toContain('mapSum');
  expect(migrate).toHaveBeenCalledTimes(3);
});
