/** Commands and reads that take many steps, and what happens between their steps. */
import type { Steps } from '@synod/core';
import { finishSteps, nextStep } from '@synod/node/internal/tasks';
import { expect, it } from 'vitest';
import {
  type Change,
  encodeTagged,
  encodeTransaction,
  type KeyValue,
  keyText,
  type Operation,
  type RangeRequest,
  readResponse,
  type Transaction,
} from '../../src/kv/index.js';
import {
  encodeCompact,
  encodeDeleteRange,
  encodeGrantLease,
  encodePut,
  encodeRevokeLease,
  encodeSetHistoryLimit,
  encodeSetMetadata,
} from './support/encoders.js';
import { joined, restoreFrom, TestStore } from './support/machine.js';

const count = 4200;
const all = { key: 'k', rangeEnd: 'l' };
const nameOf = (index: number) => `k${String(index).padStart(4, '0')}`;
const shown = (kvs: readonly KeyValue[]) => kvs.map((kv) => `${keyText(kv.key)}=${keyText(kv.value)}`).join();

function filled(): TestStore {
  const store = new TestStore();
  store.apply(encodeGrantLease({ id: 1n, ttlSeconds: 9 }));
  const put = (_: unknown, index: number) =>
    ({ type: 'put', key: nameOf(index), value: String((index * 7919) % 1000), lease: 1n }) as const;
  const puts = Array.from({ length: count }, put);
  const halves = [puts.slice(0, count / 2), puts.slice(count / 2)];
  store.transact({ success: halves.map((success) => ({ type: 'transaction', success })) });
  return store;
}

/** Runs steps with an action between them, and checks that there were several. */
function interleaved<Value>(steps: Steps<Value> | undefined, between: (pause: number) => void): Value {
  if (steps === undefined) throw new Error('the command is applied in one step');
  for (let pause = 0; ; pause++) {
    const step = nextStep(steps);
    if (step.done !== true) between(pause);
    else {
      expect(pause).toBeGreaterThanOrEqual(count / 1000);
      return step.value;
    }
  }
}

it.each<[string, Partial<RangeRequest>]>([
  ['a list', {}],
  ['a list of a past revision', { revision: 2, keysOnly: true }],
  ['a filtered list', { maxModRevision: 2 }],
  ['a list sorted by value', { sort: { target: 'value', order: 'descending' } }],
  ['the last keys', { sort: { order: 'descending' }, limit: 10 }],
])('%s is unaffected by writes, compactions and restores between its steps', (_, options) => {
  const store = filled();
  const { machine } = store;
  store.put(nameOf(5), 'later');
  const request = { ...all, ...options };
  const expected = machine.range(request);
  const expectedKvs = shown(expected.kvs);
  const { kvs, ...rest } = interleaved(machine.rangeInSteps(request), (pause) => {
    if (pause > 4) return;
    store.delete({ key: nameOf(count - 600 * (pause + 1)), rangeEnd: nameOf(count - 600 * pause) });
    store.put('other', '');
    store.apply(encodeCompact(machine.revision));
    store.put(nameOf(count - 1 - 600 * pause), 'again');
    store.put(`${nameOf(2500)}/${pause}`, 'new');
    machine.reclaim();
    if (pause === 3) restoreFrom(machine, joined(machine.snapshot()));
  });
  expect({ kvs: shown(kvs), ...rest }).toEqual({ ...expected, kvs: expectedKvs });
});

it('sorts like a stable sort, and returns a long list that behaves like an array', () => {
  const { machine } = filled();
  const expected = [...machine.range(all).kvs].sort((left, right) => Buffer.compare(left.value, right.value));
  const { kvs } = machine.range({ ...all, sort: { target: 'value' } });
  expect(shown(kvs)).toBe(shown(expected));
  expect(shown(machine.range({ ...all, sort: { target: 'value' }, limit: 9 }).kvs)).toBe(
    shown(kvs.slice(0, 9)),
  );
  expect([Array.isArray(kvs), Object.keys(kvs).length, kvs.at(-1), kvs[count]]).toEqual([
    true,
    count,
    expected.at(-1),
    undefined,
  ]);
});

it('a query sees one state, and space is reclaimed after it has ended or was abandoned', () => {
  const store = filled();
  const { machine } = store;
  const abandoned = machine.rangeInSteps(all);
  nextStep(abandoned);
  const query: Transaction = {
    compares: [{ ...all, target: 'version', result: 'equal', value: 1 }],
    success: [
      { type: 'range', ...all, countOnly: true },
      { type: 'range', key: nameOf(0) },
    ],
  };
  const result = interleaved(machine.queryInSteps(query), (pause) => {
    if (pause > 0) return;
    store.delete(all);
    store.apply(encodeCompact(machine.revision));
  });
  expect(result).toMatchObject({ succeeded: true, revision: 2, responses: [{ count }, { count: 1 }] });
  expect(machine.revision).toBe(3);
  expect(Array.from({ length: 9 }, () => machine.reclaim())).not.toContain(false);
  abandoned.return(machine.range(all));
  expect(Array.from({ length: 9 }, () => machine.reclaim())).toContain(false);
});

it.each(['queryInSteps', 'lockQueryInSteps'] as const)(
  '%s keeps its versions while space is reclaimed',
  (query) => {
    const store = new TestStore();
    const { machine } = store;
    for (let id = 1n; id <= count; id++) {
      store.apply(encodeGrantLease({ id, ttlSeconds: 9 }));
      store.put(`k${id.toString(16)}`, new Uint8Array(100), { lease: id });
    }
    const range = { key: Buffer.from('k'), rangeEnd: Buffer.from('l'), keysOnly: true };
    const sort = { target: 'createRevision', order: 'descending' } as const;
    const steps = machine[query]({ success: [{ type: 'range', ...range, sort }] });
    const result = interleaved(steps, () => {
      store.delete(all);
      store.apply(encodeCompact(machine.revision));
      machine.reclaim();
      // A later read, which needs no old versions, must not release them either.
      nextStep(
        machine.queryInSteps({
          compares: Array(2000).fill({ key: 'a', target: 'version', result: 'equal', value: 0 }),
        }),
      );
      machine.reclaim();
    });
    expect(readResponse(result, 'range').kvs.length).toBe(count);
  },
);

it.each([
  ['a deletion', encodeDeleteRange({ ...all, prevKv: true })],
  ['a revocation', encodeRevokeLease(1n)],
])('readers see nothing of %s until its last step', (_, command) => {
  const { machine } = filled();
  const control = filled();
  const read = () => [
    machine.get(nameOf(0))?.version,
    machine.range({ ...all, countOnly: true }).count,
    machine.range({ key: nameOf(0) }).count,
    finishSteps(
      machine.queryInSteps({ compares: [{ key: nameOf(0), target: 'version', result: 'equal', value: 1 }] }),
    ).succeeded,
    [...machine.changesSince(3)].length,
    [...machine.history(nameOf(0))].length,
    [...machine.versions()].length,
    machine.hashAt(),
    machine.digest(),
  ];
  const before = read();
  const reported: number[] = [];
  machine.subscribe({ onChange: (_, changes) => void reported.push(changes.length) });
  const result = interleaved(machine.applyInSteps(3, command), () => {
    if (machine.revision === 2) expect([machine.isApplying, ...read()]).toEqual([true, ...before]);
  });
  control.apply(command);
  expect([reported, machine.isApplying, machine.hash()]).toEqual([[count], false, control.machine.hash()]);
  if (result.type === 'transaction')
    expect(shown(readResponse(result, 'deleteRange').prevKvs)).toBe(shown(filled().machine.range(all).kvs));
});

it('a query cannot read a revision that is created between its steps', () => {
  const store = filled();
  const steps = store.machine.queryInSteps({
    compares: [{ ...all, target: 'version', result: 'equal', value: 1 }],
    success: [{ type: 'range', key: 'other', revision: 3 }],
  });
  expect(() => interleaved(steps, () => store.put('other', ''))).toThrow(
    expect.objectContaining({ code: 'FUTURE_REVISION' }),
  );
});

it('a transaction writes nothing if a nested one is refused', () => {
  const store = new TestStore();
  const nested: Operation = {
    type: 'transaction',
    success: [{ type: 'put', key: 'b', value: '', lease: 9n }],
  };
  const result = store.apply(encodeTransaction({ success: [{ type: 'put', key: 'a', value: '' }, nested] }));
  expect([result.type, store.machine.stats().keys]).toEqual(['refused', 0]);
});

it('a compaction takes effect at its last step, and space that is reclaimed meanwhile does not change its result', () => {
  const store = filled();
  const control = filled();
  const value = new Uint8Array(65_536);
  for (const each of [store, control]) {
    each.apply(encodeSetHistoryLimit(Number.POSITIVE_INFINITY));
    for (let index = 0; index < 2700; index++) each.put(nameOf(index % 7), value);
    each.apply(encodeCompact(700));
  }
  const { machine } = store;
  const command = encodeCompact(machine.revision);
  interleaved(machine.applyInSteps(9000, command), () => {
    if (machine.compactRevision === 700) machine.reclaim();
  });
  control.apply(command);
  expect(machine.digest()).toBe(control.machine.digest());
});

it('the changes of a large revision keep their previous values after a compaction', () => {
  const store = filled();
  const before = shown(store.machine.range(all).kvs);
  let reported: readonly Change[] = [];
  store.machine.subscribe({
    onChange(_, changes) {
      reported = changes;
    },
  });
  store.delete(all);
  store.apply(encodeCompact(store.machine.revision));
  while (store.machine.reclaim());
  expect(shown(reported.flatMap(({ prevKv }) => prevKv ?? [])) === before).toBe(true);
});

it('checks a nested transaction for duplicates in steps that grow in proportion to its size', () => {
  let next = 0;
  const leaf = (): Operation =>
    next++ % 2 === 0
      ? { type: 'put', key: `p/${next}`, value: '' }
      : { type: 'deleteRange', key: `p/${next}` };
  const nested = ([size = 0, ...rest]: number[]): Operation & Transaction => ({
    type: 'transaction',
    success: Array.from({ length: size }, () => (rest.length > 0 ? nested(rest) : leaf())),
  });
  const { machine } = new TestStore();
  const transaction = nested([8, 8, 60]);
  let steps = 0;
  const result = interleaved(machine.applyInSteps(1, encodeTransaction(transaction)), () => steps++);
  expect([result.type, machine.stats().keys]).toEqual(['transaction', next / 2]);
  expect(steps).toBeLessThan(next / 50);
  const overlapping = encodeTransaction({ success: [transaction, { type: 'deleteRange', key: 'p/999' }] });
  expect(finishSteps(machine.applyInSteps(2, overlapping) as Steps<unknown>)).toMatchObject({
    code: 'DUPLICATE_KEY',
  });
});

it('a command with fences is refused only after a change of one of them', () => {
  const store = new TestStore();
  const outcomeOf = (command: Uint8Array) =>
    store.apply(encodeTagged(command, { origin: 1, request: 1, ifMetadataVersion: 1, fences: ['a', 'b'] }))
      .type;
  const put = encodePut({ key: 'k', value: '' });
  store.apply(encodeSetMetadata([['a', '1']]));
  store.apply(encodeSetMetadata([['c', '2']]));
  expect([outcomeOf(put), outcomeOf(encodeSetMetadata([]))]).toEqual(['transaction', 'refused']);
  store.apply(encodeSetMetadata([['b', '3']]));
  expect(outcomeOf(put)).toBe('refused');
});

it('consecutive commands each have their own fences', () => {
  const store = new TestStore();
  store.apply(encodeSetMetadata([['b', '1']]));
  const put = encodePut({ key: 'k', value: '' });
  const types = [['a'], ['a'], ['b'], ['b'], ['bb'], [], ['a', 'b']].map(
    (fences) => store.apply(encodeTagged(put, { origin: 1, request: 1, ifMetadataVersion: 0, fences })).type,
  );
  const applied = 'transaction';
  const refused = 'refused';
  expect(types).toEqual([applied, applied, refused, refused, applied, applied, refused]);
});
