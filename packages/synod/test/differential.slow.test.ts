/**
 * Compares replicated changes with running the same commands on native data. Three nodes act as leaders at once, their
 * entries are lost and repeated, and snapshots fall between parts. SYNOD_LONG runs 10,000 seeds.
 */
import assert from 'node:assert/strict';
import { Random } from '@synod/core';
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { Evaluator } from '../src/machine/evaluator.js';
import { type Entry, encodeEntry } from '../src/machine/log-format.js';
import { MachineState } from '../src/machine/machine-state.js';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';
import type { NumberedCommand, Request } from '../src/machine/requests.js';
import { readOutcomes } from '../src/machine/sessions.js';
import { copyPlain } from '../src/state/plain-data.js';
import { changeRandomly, describeData, newState } from './support/random-changes.js';
import { copyReplica } from './support/replicas.js';

const row = (id: number) => ({ id, text: `${id}`.repeat(id % 4 === 0 ? 600 : 60), tags: [id % 3] });
const ids = [5, 1, 4, 2, 7, 3];
const initial = {
  small: newState(),
  rows: ids.map(row),
  moved: { rows: [row(8)] },
  byId: Object.fromEntries(ids.map((id) => [id % 2 === 0 ? id : `k${id}`, row(id)])),
  map: new Map(ids.map((id) => [id, row(id)])),
  numbers: Array.from({ length: 140 }, (_, n) => n % 9),
  text: '😀'.repeat(300),
  bytes: new Uint8Array(600),
};
type State = typeof initial;

/** Changes whose values are large enough to be described by what they share with the state. */
const idioms: readonly ((state: State, n: number) => unknown)[] = [
  (state, n) => (state.rows = state.rows.filter(({ id }) => id !== n)),
  (state, n) => (state.rows = [row(n), ...state.rows]),
  (state, n) => (state.rows = state.rows.map((old) => (old.id === n ? { ...old, tags: [] } : old))),
  (state, n) => state.rows.sort((one, other) => ((one.id * n) % 7) - ((other.id * n) % 7)),
  (state, n) => state.rows.splice(n % 4, n % 3, ...state.moved.rows.slice(0, 2)),
  (state, n) => (state.rows = [...state.rows.slice(n % 3), ...state.rows.slice(0, 2)]),
  (state, n) => (state.moved = { ...state.moved, rows: [row(n), ...state.moved.rows.slice(0, 3)] }),
  (state) => (state.map = new Map([...state.map].reverse())),
  (state, n) => state.rows[n % 5]?.tags.push(n),
  (state) => ([state.moved, state.rows] = [{ rows: state.rows }, state.moved.rows]),
  (state, n) => (state.byId = { ...state.byId, [`k${n}`]: row(n) }),
  (state, n) => (state.byId[n] = state.rows[0] ?? row(n)),
  (state, n) => delete state.byId[`k${n}`],
  (state, n) => (state.map = new Map([...state.map].filter(([id]) => id !== n))),
  (state, n) => [state.map.delete(n), state.map.set(9 - n, row(n))],
  (state, n) => state.map.get(n)?.tags.unshift(n),
  (state, n) => (state.numbers = state.numbers.filter((_, at) => at !== 10 * n)),
  (state, n) => state.numbers.push(...state.numbers.splice(0, n)),
  (state, n) =>
    (state.text = state.text.slice(0, 2 * n) + ['😁', '🈀', 'ab'][n % 3] + state.text.slice(2 * n + 2)),
  (state, n) => state.bytes.fill(n, 50 * n, 60 * n),
];

function change(state: State, seed: number): string {
  const random = new Random(seed);
  const seen = changeRandomly(state.small, random, 3);
  for (let count = random.integer(0, 4); count > 0; count--)
    idioms[random.integer(0, idioms.length)]?.(state, random.integer(0, 10));
  if (seed % 10 === 0) throw new Error('undone');
  return [
    seen,
    state.rows.map(({ tags }) => [...tags]),
    Object.keys(state.byId),
    [...state.map.keys()],
    state.numbers[0],
  ].join();
}

const definition = machine({ initial, commands: { change } });

/** Returns the number of calls that took effect. */
function run(seed: number, fault?: 'no chain' | 'a counter'): number {
  const random = new Random(seed);
  const native = copyPlain(initial, 'initial') as State;
  const log: Uint8Array[] = [];
  const inputs = [0];
  let answered = 0;
  const follower: ReplicatedMachine = new ReplicatedMachine({
    noticed: (notice) =>
      notice[0] === 'stored' &&
      readOutcomes(follower.root, 1, notice[2], (call, outcome) => {
        assert.equal(call, ++answered);
        const input = inputs[call] ?? 0;
        if (input % 10 === 0) return assert.ok('code' in outcome);
        assert.deepEqual(outcome, { result: change(native, input) });
        Object.assign(native, copyPlain(native, 'the state'));
      }),
  });
  const nodes = [1, 2, 3].map(() => ({
    ...new MachineState(definition),
    applied: 0,
    sent: 0,
    outbox: [] as Entry[],
  }));
  const catchUp = (node: (typeof nodes)[number], count: number) => {
    for (const entry of log.slice(node.applied, node.applied + count))
      node.committed.apply(++node.applied, entry);
  };
  const evaluate = (node: (typeof nodes)[number], request: Request) =>
    node.outbox.push(
      ...(node.committed.view as Evaluator).evaluate(request, { nowMs: 1, uptimeMs: log.length }).entries,
    );
  for (let step = 0; step < 60; step++) {
    const node = nodes[random.chance(0.8) ? Math.floor(step / 20) : random.integer(0, 3)] ?? assert.fail();
    const action = random.integer(0, 30);
    if (node.committed.view === undefined || action === 0) {
      if (random.chance(0.8)) catchUp(node, log.length);
      const { head, version, nodes: sessions } = node.committed.root;
      const partBytes = version > 0 && random.chance(0.5) ? 300 : 1e6;
      new Evaluator(
        { ...node, partBytes, timerFailed: assert.fail },
        fault === 'a counter' ? head + 1 : random.uint48(),
      );
      node.sent = sessions.get('n1')?.last ?? 0;
      if (version === 0) evaluate(node, { type: 'open', node: 'n1', token: 'process', version: 1 });
    } else if (action < 12) {
      const calls: NumberedCommand[] = [];
      // The first call is a repetition.
      for (let number = node.sent, end = number + random.integer(1, 4); number <= end; node.sent = number++) {
        inputs[number] ??= random.uint32();
        calls.push({ number, name: 'change', input: inputs[number], key: undefined });
      }
      evaluate(node, {
        type: 'calls',
        session: 1,
        lowest: Math.max(1, node.sent - 5),
        after: 0,
        calls,
      });
    } else if (action < 23)
      for (const entry of node.outbox.splice(0, random.integer(1, 7))) {
        if (random.chance(0.03)) node.outbox.push(entry);
        if (random.chance(0.02)) continue;
        const bytes = encodeEntry(
          fault === 'no chain' ? { ...entry, previous: follower.root.head } : entry,
        ).slice();
        follower.apply(log.push(bytes), bytes);
      }
    else if (action < 29) catchUp(node, random.integer(1, 6));
    else {
      copyReplica(follower, node.committed);
      node.applied = log.length;
    }
  }
  if (answered > 0)
    assert.equal(describeData(copyPlain(follower.root.state, 'the state')), describeData(native));
  for (const node of nodes) {
    catchUp(node, log.length);
    assert.equal(node.committed.digest(), follower.digest());
  }
  return answered;
}

it.each(Array.from({ length: process.env.SYNOD_LONG ? 100 : 1 }, (_, at) => 100 * at))(
  'states and results equal those of native data, for 100 seeds from %i',
  (first) => {
    let calls = 0;
    for (let seed = first; seed < first + 100; seed++)
      expect(() => (calls += run(seed)), `seed ${seed}`).not.toThrow();
    expect(calls).toBeGreaterThan(1000);
  },
  60_000,
);

it.each(['no chain', 'a counter'] as const)('the comparison fails with %s', (fault) => {
  expect(() => Array.from({ length: 20 }, (_, seed) => run(seed, fault))).toThrow();
});
