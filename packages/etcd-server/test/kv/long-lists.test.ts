/** Results with more keys than are kept as objects, compared with the same operation on plain arrays. */
import { finishSteps } from '@synod/node/internal/tasks';
import { expect, it } from 'vitest';
import { type Change, type KeyValue, keyText } from '../../src/kv/index.js';
import { IntervalIndex } from '../../src/watch/change-feed.js';
import { TestStore } from './support/machine.js';

const all = { key: 'k', rangeEnd: 'l' };
const keyOf = (change: Change) => keyText(change.type === 'put' ? change.kv.key : change.key);

/** Returns a store with 9000 keys, which were not written in their order. Many values begin with the same bytes. */
function filledStore(): TestStore {
  const store = new TestStore();
  for (let batch = 0; batch < 9; batch++) {
    const put = (_: unknown, at: number) =>
      ({
        type: 'put',
        key: `k${9 * at + batch}`,
        value: `${at % 3}-----${at % 7}`.slice(0, 1 + (at % 8)),
      }) as const;
    store.transact({ success: Array.from({ length: 1000 }, put) });
  }
  return store;
}

it.each<['value' | 'modRevision', (left: KeyValue, right: KeyValue) => number]>([
  ['value', (left, right) => Buffer.compare(right.value, left.value)],
  ['modRevision', (left, right) => right.modRevision - left.modRevision],
])('a long range is sorted by %s, and then by key', (target, compare) => {
  const { machine } = filledStore();
  const expected = [...machine.range(all).kvs].sort(compare).map(({ key }) => keyText(key));
  for (const limit of [9000, 4200]) {
    const { kvs, more } = machine.range({ ...all, limit, sort: { target, order: 'descending' } });
    expect([kvs.map(({ key }) => keyText(key)), more]).toEqual([expected.slice(0, limit), limit < 9000]);
  }
});

it.each([
  ['ascending', [all]],
  ['in any order', [{ key: 'k5', rangeEnd: 'k6' }, { key: 'k77' }, { key: 'k2', rangeEnd: 'k3' }, all]],
])('each subscriber gets its part of a long revision once, with keys %s', (_, ranges) => {
  const store = filledStore();
  const deletions = ranges.map((range) => ({ type: 'deleteRange', ...range }) as const);
  const { revision } = store.transact({ success: [...deletions, { type: 'put', key: 'm', value: '' }] });
  const [{ changes } = { changes: [] }] = store.machine.changesSince(revision);
  const intervals = ['a b', 'a z', 'k l', 'k1 k2', 'k15 k8', 'k4 k5', 'k77 k770', 'k9 n', 'm n', 'x y'].map(
    (text) => {
      const [first = '', end = ''] = text.split(' ');
      return { first, end };
    },
  );
  const index = new IntervalIndex();
  const received = intervals.map((interval) => {
    const lists: string[][] = [];
    index.add({ interval, onChanges: (_revision, list) => void lists.push(list.map(keyOf)), onGap() {} });
    return lists;
  });
  finishSteps(index.report({ revision, changes }));
  const keys = changes.map(keyOf);
  const expected = intervals.map(({ first, end }) => keys.filter((key) => key >= first && key < end));
  expect(received).toEqual(expected.map((list) => (list.length > 0 ? [list] : [])));
});
