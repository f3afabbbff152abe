/** What commands cost in the log, and on a new leader. SYNOD_LONG uses 100,000 records. */
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { describeEntry } from '../src/machine/log-format.js';
import { digestOf } from '../src/state/digest.js';
import { copyPlain } from '../src/state/plain-data.js';
import { replicas } from './support/replicas.js';

const rows = Array.from({ length: process.env.SYNOD_LONG ? 100_000 : 1000 }, (_, id) => ({
  id,
  name: `user ${id}`,
}));
const byId = Object.fromEntries(rows.map((row) => [row.name, row]));

function staysSmall<Data>(
  name: string,
  data: Data,
  change: (state: { data: Data; other?: unknown }) => unknown,
) {
  it(`${name} stays below 1 KB`, () => {
    const { execute, state } = replicas(
      machine({ initial: { data }, commands: { run: (draft) => void change(draft) } }),
    );
    expect(execute('run').bytes).toBeLessThan(1000);
    const native = structuredClone({ data });
    change(native);
    expect(digestOf(state.committed.root.state)).toBe(digestOf(copyPlain(native, 'the state')));
  }, 60_000);
}

staysSmall('filtering a list', rows, (state) => (state.data = state.data.filter(({ id }) => id !== 500)));
staysSmall(
  'filtering texts',
  Object.keys(byId),
  (state) => (state.data = state.data.filter((_, at) => at < 9 || at > 99)),
);
staysSmall(
  'mapping a list',
  rows,
  (state) => (state.data = state.data.map((row) => (row.id === 7 ? { ...row, name: '' } : row))),
);
staysSmall('moving an element', rows, ({ data }) => data.push(...data.splice(5, 1)));
staysSmall('moving a subtree', rows, (state) =>
  Object.assign(state, { other: { old: state.data }, data: [] }),
);
staysSmall(
  'spreading an object',
  byId,
  (state) => (state.data = { ...state.data, new: { id: 0, name: '' } }),
);
staysSmall('spreading into another place', byId, (state) => (state.other = { first: 1, ...state.data }));
staysSmall('copying a set', new Set(rows.keys()), (state) => (state.data = new Set([...state.data, -1])));
staysSmall('clearing a map', new Map(rows.entries()), ({ data }) => data.clear());
staysSmall('appending to a text', 'x'.repeat(100_000), (state) => (state.data += 'y'));

const texts = machine({
  initial: { count: 0 },
  commands: { text: (state, length: number) => `${++state.count}`.repeat(length) },
});

it('an entry has the name, and the result once', () => {
  const { submit } = replicas(texts);
  submit({ type: 'open', node: 'n1', token: 'process', version: 1 });
  const calls = [{ number: 1, name: 'text', input: 5000, key: 'key' }];
  const { bytes, log } = submit({ type: 'calls', session: 1, lowest: 1, after: 0, calls });
  expect(Math.floor(bytes / 1000)).toBe(5);
  expect(log.map(describeEntry)).toEqual(['text']);
});

it('a counter is written once in an entry, unless a copy was made from it meanwhile', () => {
  const live = { count: 0, text: 'x'.repeat(600) };
  const { submit, state } = replicas(
    machine({
      initial: { live, saved: [live] },
      commands: { add: ({ live }) => void live.count++, save: ({ live, saved }) => saved.push(live) },
    }),
  );
  submit({ type: 'open', node: 'n1', token: 'process', version: 1 });
  const names = [...Array(50).fill('add'), 'save', ...Array(50).fill('add')];
  const calls = names.map((name, at) => ({ number: at + 1, name, input: undefined, key: undefined }));
  const { log } = submit({ type: 'calls', session: 1, lowest: 1, after: 0, calls });
  expect(state.committed.root.state).toMatchObject({ live: { count: 100 }, saved: [live, { count: 50 }] });
  expect(Buffer.concat(log).toString().match(/count/g)).toHaveLength(2);
});

it('a command above 64 MiB fails without effect', () => {
  const { execute } = replicas(texts);
  expect(execute('text', 2 ** 26).error).toMatchObject({ code: 'TOO_LARGE', effect: 'none' });
  expect(execute('text', 1).result).toBe('1');
});

it('a write to a map or object does not read its other keys', () => {
  const initial = { map: new Map([[1, 1]]), object: { old: 1 } };
  const { leader, execute } = replicas(
    machine({
      initial,
      commands: { write: ({ map, object }) => void Object.assign(object, { size: map.set(2, 2).size }) },
    }),
  );
  const { map, object } = leader.committed.root.state;
  const trap = { get: () => expect.unreachable('the container was copied') };
  Object.defineProperties(map, { keys: trap, [Symbol.iterator]: trap });
  Object.defineProperty(object, 'old', trap);
  expect(execute('write').type).toBe('done');
});
