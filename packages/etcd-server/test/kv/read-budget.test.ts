/** Small transactions that would make every node read far more than the store contains. */
import { expect, it } from 'vitest';
import { encodeTransaction, type Operation } from '../../src/kv/index.js';
import { encodeCompact } from './support/encoders.js';
import { TestStore } from './support/machine.js';

const all = { type: 'range', key: 'a', rangeEnd: 'z' } as const;
const puts = Array.from({ length: 20 }, (_, at): Operation => ({ type: 'put', key: `k${at}`, value: '' }));
const value = new Uint8Array(2 ** 20);

function outcomeOf(store: TestStore, first: readonly Operation[], repeated: Operation, times: number) {
  const result = store.apply(encodeTransaction({ success: [...first, ...Array(times).fill(repeated)] }));
  return result.type === 'refused' ? result.code : 'applied';
}

it('ranges count the keys that their own transaction creates', () => {
  const store = new TestStore({ scannedKeysMax: 100 });
  expect(outcomeOf(store, puts, all, 6)).toBe('TOO_MANY_KEYS');
  expect(outcomeOf(store, puts, all, 5)).toBe('applied');
});

it('a limit also counts if the default order is given explicitly', () => {
  const first = { ...all, limit: 1, sort: { target: 'key', order: 'ascending' } } as const;
  const store = new TestStore({ scannedKeysMax: 1 });
  store.transact({ success: puts });
  expect(outcomeOf(store, [], first, 1)).toBe('applied');
});

it('ranges of the past count later keys, until their deletion is compacted', () => {
  const store = new TestStore({ scannedKeysMax: 100 });
  store.transact({ success: puts });
  expect(outcomeOf(store, [], { ...all, revision: 1 }, 100)).toBe('TOO_MANY_KEYS');
  store.delete({ key: 'a', rangeEnd: 'z' });
  expect(outcomeOf(store, [], { ...all, revision: 1 }, 100)).toBe('TOO_MANY_KEYS');
  store.apply(encodeCompact(3));
  expect(outcomeOf(store, [], { ...all, revision: 3 }, 100)).toBe('applied');
});

it.each<[string, Operation[], Operation]>([
  ['by its key', [], { type: 'range', key: 'large' }],
  ['in a range', [], all],
  ['in the past', [], { ...all, revision: 2 }],
  [
    'in a compare',
    [],
    { type: 'transaction', compares: [{ key: 'large', target: 'version', result: 'less', value: 1 }] },
  ],
  ['after its put', [{ type: 'put', key: 'new', value }], { type: 'range', key: 'new' }],
  [
    'after a put that keeps it',
    [{ type: 'put', key: 'large', ignoreValue: true }],
    { type: 'range', key: 'large' },
  ],
  ['behind deleted keys', [{ type: 'deleteRange', key: 'k', rangeEnd: 'l' }], { ...all, limit: 1 }],
])('a large value can be read only a limited number of times %s', (_, first, read) => {
  const store = new TestStore();
  store.put('large', value);
  store.transact({ success: puts });
  expect(outcomeOf(store, first, read, 300)).toBe('TOO_MANY_KEYS');
  expect(outcomeOf(store, first, read, 128)).toBe('applied');
});
