/** A handler that stores a changed copy of a container pays only for the records that differ. */
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { describeData } from './support/random-changes.js';
import { replicas } from './support/replicas.js';

const rows = () => Array.from({ length: 100 }, (_, id) => ({ id }));
const initial = () => ({
  list: rows(),
  shop: { list: rows(), count: 0 },
  lists: [rows()],
  map: new Map(rows().entries()),
  byId: Object.fromEntries(rows().entries()),
});
const stays = ({ id }: { id: number }) => id % 10 !== 3;

function recordsOf(value: unknown): object[] {
  if (typeof value !== 'object' || value === null) return [];
  if ('id' in value) return [value];
  return (value instanceof Map ? [...value.values()] : Object.values(value)).flatMap(recordsOf);
}

it.each<[string, number, (state: ReturnType<typeof initial>) => unknown]>([
  ['a filtered list', 0, (state) => (state.list = state.list.filter(stays))],
  ['a mapped list', 10, (state) => (state.list = state.list.map((row) => (stays(row) ? row : { id: -1 })))],
  ['a longer list', 1, (state) => (state.list = [{ id: -1 }, ...state.list])],
  ['a reversed copy', 0, (state) => (state.list = [...state.list].reverse())],
  ['the same list', 0, (state) => (state.list = state.list.reverse())],
  ['records twice', 2, (state) => (state.list = state.list.concat(state.list.slice(0, 2)))],
  ['a list in a new object', 0, (state) => (state.shop = { list: state.shop.list.filter(stays), count: 1 })],
  ['a list in a list', 0, ({ lists }) => (lists[0] = lists[0]?.filter(stays) ?? [])],
  ['a filtered map', 0, (state) => (state.map = new Map([...state.map].filter(([, row]) => stays(row))))],
  ['a spread object', 1, (state) => (state.byId = { ...state.byId, added: { id: -1 } })],
])('storing %s creates %i records', (_, created, change) => {
  const { leader, state, execute } = replicas(
    machine({ initial: initial(), commands: { run: (draft) => void change(draft) } }),
  );
  const states = [leader, state].map(({ committed }) => committed.root.state);
  const old = new Set(recordsOf(states));
  const native = initial();
  execute('run');
  change(native);
  for (const each of states) {
    expect(describeData(each)).toBe(describeData(native));
    expect(recordsOf(each).filter((record) => !old.has(record))).toHaveLength(created);
    expect(new Set(recordsOf(each)).size).toBe(recordsOf(native).length);
  }
});
