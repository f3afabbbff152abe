/** An entry describes a large value by its differences from the state. These values are easily mistaken for old ones. */
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { digestOf } from '../src/state/digest.js';
import { copyPlain } from '../src/state/plain-data.js';
import { replicas } from './support/replicas.js';

/** Makes a value too large to be written in full. */
const text = 'x'.repeat(600);
const row = (id: number) => ({ id, text });

/** Runs each change as a command, all in one entry, and compares the replicas with the same changes on native data. */
function replicates<State extends object>(
  name: string,
  initial: State,
  ...changes: ((state: State) => unknown)[]
) {
  it(`a follower gets the leader's state after ${name}`, () => {
    let native = structuredClone(initial);
    for (const change of changes) {
      change(native);
      // An object that is stored in two places becomes two objects when the command ends.
      native = copyPlain(native, 'the state') as State;
    }
    const { submit, state } = replicas(
      machine({ initial, commands: { run: (draft, at: number) => void changes[at]?.(draft) } }),
    );
    submit({ type: 'open', node: 'n1', token: 'process', version: 1 });
    const calls = changes.map((_, at) => ({ number: at + 1, name: 'run', input: at, key: undefined }));
    submit({ type: 'calls', session: 1, lowest: 1, after: 0, calls });
    expect(digestOf(state.committed.root.state)).toBe(digestOf(native));
  });
}

const replacements: [name: string, before: unknown, after: unknown][] = [
  ['one field changes', row(1), row(2)],
  ['an object becomes a map', [row(1)], [new Map(Object.entries(row(1)))]],
  ['keys change their order', [{ id: 1, text }], [{ text, id: 1 }]],
  ['an inner list grows', [[text]], [[text, 1]]],
  ['a text grows by its own ending', text, `${text}x`],
  ['the second half of a surrogate pair changes', `${text}\u{1f600}`, `${text}\u{1f601}${text}`],
  ['the first half of a surrogate pair changes', `\u{1f600}${text}`, `${text}\u{1f200}${text}`],
];
for (const [name, value, after] of replacements)
  replicates(name, { value }, (state) => (state.value = after));

replicates(
  'two counters change',
  { a: 0, b: 0 },
  (state) => (state.a = 1),
  (state) => (state.b = 2),
);

replicates('an element is moved and then changed', { list: [row(1), row(2), row(3)] }, ({ list }) => {
  list.unshift(row(0));
  for (const each of list) each.id *= 10;
});

replicates('an element is changed and then copied', { list: [row(1)], copy: [row(0)] }, (state) => {
  for (const each of state.list) each.id++;
  state.copy = [...state.list];
});

replicates('parts of two lists are joined', { a: [row(1), row(2)], b: [row(3), row(4)] }, (state) => {
  Object.assign(state, { joined: [state.a[0], state.b[1]] });
});

replicates(
  'an element is moved, and its neighbor is copied',
  { list: [row(1), row(2), row(3)] },
  (state) => Object.assign(state, { list: [state.list[1], row(3), state.list[2]] }),
  ({ list }) => list.map((each) => each.id++),
);

replicates(
  'a command undoes an uncommitted change',
  { list: [row(1)] },
  ({ list }) => list.map((each) => each.id++),
  (state) => (state.list = [row(1)]),
);

replicates(
  'a map is copied before and after it loses a key',
  { map: new Map([1, 2, 3].map((id) => [id, row(id)])), copies: [] as unknown[] },
  ({ map, copies }) => copies.push(map),
  ({ map }) => map.delete(1),
  ({ map, copies }) => copies.push(map),
);
