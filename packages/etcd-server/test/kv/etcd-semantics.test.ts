import { decodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import {
  type Change,
  type Compare,
  encodeTransaction,
  type KeyValue,
  type Operation,
  prefixRangeEnd,
  type RangeRequest,
  readResponse,
} from '../../src/kv/index.js';
import { encodeDeleteRange, encodePut } from './support/encoders.js';
import { keysOf } from './support/entries.js';
import { TestStore } from './support/machine.js';

const fromKey = Uint8Array.of(0);

function filled(...keys: string[]): TestStore {
  const store = new TestStore();
  for (const key of keys) store.put(key, `value of ${key}`);
  return store;
}

function isRefused(store: TestStore, operations: readonly Operation[]): string | undefined {
  const result = store.apply(encodeTransaction({ success: operations }));
  return result.type === 'refused' ? result.code : undefined;
}

describe('revisions', () => {
  it('an empty store has revision 1, and the first write creates revision 2', () => {
    const store = new TestStore();
    expect(store.machine.revision).toBe(1);
    expect(store.put('a', '1').revision).toBe(2);
  });

  it('a new key has version 1, each put adds 1, and a deletion resets it', () => {
    const store = new TestStore();
    store.put('a', '1');
    store.put('a', '2');
    expect(store.show('a')).toEqual(['2', 2, 3, 2]);
    store.delete({ key: 'a' });
    expect(store.show('a')).toBeUndefined();
    store.put('a', '3');
    expect(store.show('a')).toEqual(['3', 5, 5, 1]);
  });

  it('a transaction creates one revision for all its changes', () => {
    const store = filled('old');
    const result = store.transact({
      success: [
        { type: 'put', key: 'a', value: '1' },
        { type: 'put', key: 'b', value: '2' },
        { type: 'deleteRange', key: 'old' },
      ],
    });
    expect(result.revision).toBe(3);
    expect(store.show('a')).toEqual(['1', 3, 3, 1]);
    expect(store.show('b')).toEqual(['2', 3, 3, 1]);
  });

  it('reads, empty transactions and deletions of absent keys create no revision', () => {
    const store = filled('a');
    expect(store.delete({ key: 'b' }).revision).toBe(2);
    expect(store.transact({ success: [{ type: 'range', key: 'a' }] }).revision).toBe(2);
    expect(store.transact({}).revision).toBe(2);
    expect(store.machine.revision).toBe(2);
  });

  it('a put of the same value creates a revision', () => {
    const store = filled('a');
    store.put('a', 'value of a');
    expect(store.show('a')).toEqual(['value of a', 2, 3, 2]);
  });
});

describe('ranges', () => {
  const store = filled('a', 'b', 'ba', 'bb', 'c', 'd');
  const keys = (request: RangeRequest) => keysOf(store.machine.range(request).kvs);

  it('an empty range end selects a single key', () => {
    expect(keys({ key: 'b' })).toEqual(['b']);
    expect(keys({ key: 'b', rangeEnd: '' })).toEqual(['b']);
    expect(keys({ key: 'nothing' })).toEqual([]);
  });

  it('the range end is exclusive, and keys are sorted byte-wise', () => {
    expect(keys({ key: 'b', rangeEnd: 'c' })).toEqual(['b', 'ba', 'bb']);
    expect(keys({ key: 'ba', rangeEnd: 'bb' })).toEqual(['ba']);
  });

  it('a range end of the single byte 0 selects all keys from the given key on', () => {
    expect(keys({ key: 'bb', rangeEnd: fromKey })).toEqual(['bb', 'c', 'd']);
    expect(keys({ key: fromKey, rangeEnd: fromKey })).toEqual(['a', 'b', 'ba', 'bb', 'c', 'd']);
  });

  it('a range whose end is not above its key is empty', () => {
    expect(keys({ key: 'c', rangeEnd: 'c' })).toEqual([]);
    expect(keys({ key: 'c', rangeEnd: 'a' })).toEqual([]);
    expect(store.machine.range({ key: 'c', rangeEnd: 'a' }).count).toBe(0);
  });

  it('prefixRangeEnd selects all keys with the prefix', () => {
    expect(keys({ key: 'b', rangeEnd: prefixRangeEnd('b') })).toEqual(['b', 'ba', 'bb']);
  });

  it('a limited result reports that there are more keys, and the count of the whole range', () => {
    const cut = store.machine.range({ key: 'b', rangeEnd: 'd', limit: 2 });
    expect([keysOf(cut.kvs), cut.more, cut.count]).toEqual([['b', 'ba'], true, 4]);
    const whole = store.machine.range({ key: 'b', rangeEnd: 'd', limit: 4 });
    expect([keysOf(whole.kvs), whole.more, whole.count]).toEqual([['b', 'ba', 'bb', 'c'], false, 4]);
  });

  it('countOnly returns no keys, and keysOnly returns keys without values', () => {
    const counted = store.machine.range({ key: 'b', rangeEnd: 'd', countOnly: true });
    expect([counted.kvs, counted.more, counted.count]).toEqual([[], false, 4]);
    const [only] = store.machine.range({ key: 'b', keysOnly: true }).kvs;
    expect([only?.value.length, only?.modRevision]).toEqual([0, 3]);
    expect(store.show('b')).toEqual(['value of b', 3, 3, 1]);
  });

  it('filters and sorting are applied before the limit, and do not change the count', () => {
    const store = filled('a', 'b', 'c', 'd');
    store.put('b', 'zz');
    store.put('a', 'yy');
    const all = { key: fromKey, rangeEnd: fromKey };
    const newest = store.machine.range({
      ...all,
      sort: { target: 'modRevision', order: 'descending' },
      limit: 2,
    });
    expect([keysOf(newest.kvs), newest.more, newest.count]).toEqual([['a', 'b'], true, 4]);
    const late = store.machine.range({ ...all, minModRevision: 5 });
    expect([keysOf(late.kvs), late.more, late.count]).toEqual([['a', 'b', 'd'], false, 4]);
    const early = store.machine.range({ ...all, maxCreateRevision: 3, minCreateRevision: 3 });
    expect(keysOf(early.kvs)).toEqual(['b']);
    const quiet = store.machine.range({ ...all, maxModRevision: 5, limit: 1 });
    expect([keysOf(quiet.kvs), quiet.more]).toEqual([['c'], true]);
    const byValue = store.machine.range({ ...all, sort: { target: 'value', order: 'ascending' } });
    expect(keysOf(byValue.kvs)).toEqual(['c', 'd', 'a', 'b']);
    const byVersion = store.machine.range({ ...all, sort: { target: 'version', order: 'descending' } });
    expect(keysOf(byVersion.kvs)).toEqual(['a', 'b', 'c', 'd']);
    const oldest = store.machine.range({ ...all, sort: { target: 'createRevision' }, limit: 1 });
    expect(keysOf(oldest.kvs)).toEqual(['a']);
    const last = store.machine.range({ ...all, sort: { order: 'descending' }, limit: 1 });
    expect([keysOf(last.kvs), last.more]).toEqual([['d'], true]);
    const lastLate = store.machine.range({ ...all, minCreateRevision: 5, limit: 1 });
    expect([keysOf(lastLate.kvs), lastLate.more]).toEqual([['d'], false]);
    const backwards = store.machine.range({ ...all, sort: { order: 'descending' } });
    expect(keysOf(backwards.kvs)).toEqual(['d', 'c', 'b', 'a']);
    expect(store.machine.range({ key: 'a', minModRevision: 100 })).toMatchObject({ kvs: [], count: 1 });
  });
});

describe('puts and deletions', () => {
  it('a value may be empty', () => {
    const store = new TestStore();
    store.put('a', '');
    expect(store.show('a')).toEqual(['', 2, 2, 1]);
  });

  it('a put returns prevKv only if requested and if the key existed', () => {
    const store = new TestStore();
    expect(
      readResponse(store.apply(encodePut({ key: 'a', value: '1', prevKv: true })), 'put').prevKv,
    ).toBeUndefined();
    expect(readResponse(store.apply(encodePut({ key: 'a', value: '2' })), 'put').prevKv).toBeUndefined();
    const { prevKv } = readResponse(store.apply(encodePut({ key: 'a', value: '3', prevKv: true })), 'put');
    expect(prevKv).toMatchObject({ createRevision: 2, modRevision: 3, version: 2 });
    expect(decodeUtf8(prevKv?.value ?? new Uint8Array(0))).toBe('2');
  });

  it('a put with ignoreValue keeps the value, and is refused if the key does not exist', () => {
    const store = filled('a');
    const result = store.apply(encodePut({ key: 'a', ignoreValue: true }));
    expect(readResponse(result, 'put').revision).toBe(3);
    expect(store.show('a')).toEqual(['value of a', 2, 3, 2]);
    expect(isRefused(store, [{ type: 'put', key: 'b', ignoreValue: true }])).toBe('KEY_NOT_FOUND');
    expect(isRefused(store, [{ type: 'put', key: 'b', value: '', ignoreLease: true }])).toBe('KEY_NOT_FOUND');
  });

  it('a put with a lease that does not exist is refused', () => {
    const store = new TestStore();
    expect(isRefused(store, [{ type: 'put', key: 'a', value: '1', lease: 7n }])).toBe('LEASE_NOT_FOUND');
    expect([store.machine.revision, store.show('a')]).toEqual([1, undefined]);
  });

  it('a deletion returns the number of keys, and the keys if requested', () => {
    const store = filled('a', 'b', 'c');
    const withKeys = readResponse(
      store.apply(encodeDeleteRange({ key: 'a', rangeEnd: 'c', prevKv: true })),
      'deleteRange',
    );
    expect([withKeys.deleted, keysOf(withKeys.prevKvs), withKeys.revision]).toEqual([2, ['a', 'b'], 5]);
    const withoutKeys = readResponse(
      store.apply(encodeDeleteRange({ key: fromKey, rangeEnd: fromKey })),
      'deleteRange',
    );
    expect([withoutKeys.deleted, withoutKeys.prevKvs]).toEqual([1, []]);
    expect(store.machine.stats()).toMatchObject({ keys: 0, bytes: 0, revision: 6 });
  });
});

describe('compares', () => {
  const store = filled('a', 'b');
  store.put('b', 'again');
  const holds = (...compares: Compare[]) => store.transact({ compares }).succeeded;
  const numberCompare = (
    key: string,
    target: Exclude<Compare['target'], 'value'>,
    result: Compare['result'],
    value: number,
  ): Compare =>
    target === 'lease' ? { key, target, result, value: BigInt(value) } : { key, target, result, value };

  it.each([
    ['version', 2],
    ['createRevision', 3],
    ['modRevision', 4],
    ['lease', 0],
  ] as const)('%s is compared as a number with all four operators', (target, value) => {
    const results = ['equal', 'greater', 'less', 'not-equal'] as const;
    const trueResults = (than: number) =>
      results.filter((result) => holds(numberCompare('b', target, result, than)));
    expect(trueResults(value)).toEqual(['equal']);
    expect(trueResults(value - 1)).toEqual(['greater', 'not-equal']);
    expect(trueResults(value + 1)).toEqual(['less', 'not-equal']);
    expect(trueResults(-Number.MAX_SAFE_INTEGER)).toEqual(['greater', 'not-equal']);
  });

  it('value is compared byte-wise', () => {
    expect(holds({ key: 'b', target: 'value', result: 'equal', value: 'again' })).toBe(true);
    expect(holds({ key: 'b', target: 'value', result: 'greater', value: 'agaim' })).toBe(true);
    expect(holds({ key: 'b', target: 'value', result: 'less', value: 'againn' })).toBe(true);
    expect(holds({ key: 'b', target: 'value', result: 'not-equal', value: 'again' })).toBe(false);
  });

  it('the numbers of an absent key are 0, and a compare of its value is always false', () => {
    for (const target of ['version', 'createRevision', 'modRevision', 'lease'] as const) {
      expect(holds(numberCompare('x', target, 'equal', 0))).toBe(true);
    }
    for (const result of ['equal', 'greater', 'less', 'not-equal'] as const) {
      expect(holds({ key: 'x', target: 'value', result, value: '' })).toBe(false);
    }
  });

  it('a transaction succeeds if all compares are true, or if it has none', () => {
    const yes: Compare = { key: 'a', target: 'version', result: 'equal', value: 1 };
    const no: Compare = { key: 'a', target: 'version', result: 'equal', value: 2 };
    expect([holds(), holds(yes), holds(yes, yes), holds(yes, no), holds(no, yes)]).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
  });

  it('with a range end, the compare must be true for all keys; an empty range counts as an absent key', () => {
    const range = { key: 'a', rangeEnd: 'c' };
    expect(holds({ ...range, target: 'createRevision', result: 'greater', value: 1 })).toBe(true);
    expect(holds({ ...range, target: 'version', result: 'equal', value: 1 })).toBe(false);
    const nothing = { key: 'x', rangeEnd: 'z' };
    expect(holds({ ...nothing, target: 'version', result: 'equal', value: 0 })).toBe(true);
    expect(holds({ ...nothing, target: 'version', result: 'greater', value: 0 })).toBe(false);
    expect(holds({ ...nothing, target: 'value', result: 'equal', value: '' })).toBe(false);
  });
});

describe('transactions', () => {
  it('operations see the changes of earlier operations of the same transaction', () => {
    const store = filled('a', 'b');
    const result = store.transact({
      success: [
        { type: 'range', key: 'a' },
        { type: 'put', key: 'a', value: 'new' },
        { type: 'range', key: 'a' },
        { type: 'deleteRange', key: 'b' },
        { type: 'range', key: 'b' },
      ],
    });
    const seen = result.responses.map((response) => {
      if (response.type !== 'range') return [response.type, response.revision];
      return [response.revision, ...response.kvs.map((kv: KeyValue) => decodeUtf8(kv.value))];
    });
    expect(seen).toEqual([[3, 'value of a'], ['put', 4], [4, 'new'], ['deleteRange', 4], [4]]);
  });

  it('if one operation is refused, no operation of the transaction is applied', () => {
    const store = filled('a');
    const operations: Operation[] = [
      { type: 'put', key: 'a', value: 'changed' },
      { type: 'put', key: 'absent', ignoreValue: true },
    ];
    expect(isRefused(store, operations)).toBe('KEY_NOT_FOUND');
    expect(store.show('a')).toEqual(['value of a', 2, 2, 1]);
    expect(store.machine.revision).toBe(2);
  });

  it('operations of the list that is not executed are not checked', () => {
    const store = new TestStore();
    const result = store.transact({ failure: [{ type: 'put', key: 'absent', ignoreValue: true }] });
    expect(result.succeeded).toBe(true);
  });

  it('nested transactions share the revision, and their compares use the state before the outer one', () => {
    const store = filled('a');
    const result = store.transact({
      success: [
        { type: 'put', key: 'b', value: '1' },
        {
          type: 'transaction',
          compares: [{ key: 'b', target: 'version', result: 'equal', value: 0 }],
          success: [
            { type: 'put', key: 'c', value: '2' },
            { type: 'range', key: 'b' },
          ],
          failure: [{ type: 'put', key: 'd', value: '3' }],
        },
      ],
    });
    expect(result.revision).toBe(3);
    expect(result.responses[1]).toMatchObject({
      type: 'transaction',
      succeeded: true,
      revision: 3,
      responses: [{ type: 'put' }, { type: 'range', count: 1 }],
    });
    expect([store.show('c'), store.show('d')]).toEqual([['2', 3, 3, 1], undefined]);
  });

  it('a transaction that puts a key twice, or puts and deletes it, is refused, also when nested', () => {
    const store = new TestStore();
    const put = (key: string): Operation => ({ type: 'put', key, value: '' });
    const remove = (key: string, rangeEnd: string | Uint8Array = ''): Operation => ({
      type: 'deleteRange',
      key,
      rangeEnd,
    });
    const nest = (success: Operation[], failure: Operation[] = []): Operation => ({
      type: 'transaction',
      success,
      failure,
    });
    const duplicates: Operation[][] = [
      [put('a'), put('a')],
      [put('a'), remove('a')],
      [remove('a'), put('a')],
      [remove('a', 'c'), put('b')],
      [put('z'), remove('a', fromKey)],
      [put('a'), nest([put('a')])],
      [nest([], [put('a')]), put('a')],
      [nest([put('a')]), nest([remove('a')])],
      [nest([nest([put('a')])]), remove('a')],
      [remove('a', 'd'), nest([remove('b', 'z')], [put('c')])],
      [nest([remove('a', 'z')], [put('d')]), remove('b', 'e'), remove('c')],
      [remove('a', 'z'), remove('b'), put('c')],
      [remove('a'), remove('b', fromKey), put('c')],
      [nest([put('a'), put('a')])],
    ];
    for (const operations of duplicates) expect(isRefused(store, operations)).toBe('DUPLICATE_KEY');
    const allowed: Operation[][] = [
      [put('a'), put('b')],
      [remove('a', 'c'), put('c')],
      [remove('a', 'c'), remove('b', 'd'), remove('b')],
      [nest([put('a')], [put('a')])],
      [nest([put('a')], [remove('a')])],
      [nest([remove('a', 'z'), remove('b', 'y')], [put('c')]), put('z')],
      [remove('c', 'a'), put('b')],
    ];
    for (const operations of allowed) expect(isRefused(store, operations)).toBeUndefined();
    const either = store.transact({ success: [put('a')], failure: [put('a')] });
    expect(either.succeeded).toBe(true);
  });

  it('a list may have 4096 operations, minus the longest list of the outer transactions', () => {
    const store = new TestStore();
    const reads = (count: number): Operation[] =>
      new Array<Operation>(count).fill({ type: 'range', key: 'a' });
    expect(isRefused(store, reads(4096))).toBeUndefined();
    expect(isRefused(store, reads(4097))).toBe('TOO_MANY_OPERATIONS');
    const nested = (outer: number, inner: number): Operation[] => [
      ...reads(outer - 1),
      { type: 'transaction', success: reads(inner) },
    ];
    expect(isRefused(store, nested(4000, 96))).toBeUndefined();
    expect(isRefused(store, nested(4000, 97))).toBe('TOO_MANY_OPERATIONS');
  });

  it('a transaction is refused if its ranges require scanning more than scannedKeysMax keys', () => {
    const store = new TestStore({ scannedKeysMax: 10 });
    for (let number = 0; number < 6; number++) store.put(`k${number}`, '');
    const all = { key: 'k', rangeEnd: 'l' };
    const read: Operation = { type: 'range', ...all };
    expect(isRefused(store, [read])).toBeUndefined();
    expect(isRefused(store, [read, read])).toBe('TOO_MANY_KEYS');
    expect(isRefused(store, [read, { ...read, limit: 4 }])).toBeUndefined();
    expect(isRefused(store, [read, { ...read, limit: 4, sort: { target: 'value' } }])).toBe('TOO_MANY_KEYS');
    expect(isRefused(store, [read, { ...read, limit: 4, minModRevision: 1 }])).toBe('TOO_MANY_KEYS');
    expect(isRefused(store, [read, { ...read, countOnly: true }])).toBeUndefined();
    expect(isRefused(store, [read, { type: 'range', key: 'k1' }])).toBeUndefined();
    expect(isRefused(store, [{ type: 'transaction', success: [read] }, read])).toBe('TOO_MANY_KEYS');
    const compare: Compare = { ...all, target: 'version', result: 'equal', value: 1 };
    const compares = encodeTransaction({ compares: [compare, compare] });
    expect(store.apply(compares)).toMatchObject({ type: 'refused', code: 'TOO_MANY_KEYS' });
    expect(isRefused(store, [read, { type: 'deleteRange', ...all, prevKv: true }])).toBe('TOO_MANY_KEYS');
    expect(store.machine.stats().keys).toBe(6);
    expect(isRefused(store, [read, { type: 'deleteRange', ...all }])).toBeUndefined();
    expect(store.machine.range(all).count).toBe(0);
  });

  it('compare-and-set sets the key if it is as expected, and otherwise returns the current one', () => {
    const store = new TestStore();
    const set = (value: string, compare: Compare) => {
      const { key } = compare;
      const result = store.transact({
        compares: [compare],
        success: [{ type: 'put', key, value }],
        failure: [{ type: 'range', key }],
      });
      const { succeeded, revision } = result;
      return { succeeded, revision, current: succeeded ? undefined : readResponse(result, 'range').kvs[0] };
    };
    const absent = { key: 'a', target: 'modRevision', result: 'equal', value: 0 } as const;
    expect(set('1', absent)).toEqual({
      succeeded: true,
      revision: 2,
      current: undefined,
    });
    const late = set('2', absent);
    expect([late.succeeded, late.revision, late.current?.modRevision]).toEqual([false, 2, 2]);
    expect(set('2', { key: 'a', target: 'value', result: 'equal', value: '1' }).succeeded).toBe(true);
    expect(set('2', { key: 'b', target: 'value', result: 'equal', value: '' })).toMatchObject({
      succeeded: false,
      current: undefined,
    });
    expect(store.show('a')).toEqual(['2', 2, 3, 2]);
  });
});

describe('changes', () => {
  it('onChange is called once per revision, with the previous and the new state of each changed key', () => {
    const calls: [number, readonly Change[]][] = [];
    const store = new TestStore();
    store.machine.subscribe({ onChange: (revision, changes) => calls.push([revision, changes]) });
    store.put('a', '1');
    store.delete({ key: 'nothing' });
    store.transact({ success: [{ type: 'range', key: 'a' }] });
    isRefused(store, [
      { type: 'put', key: 'c', value: '' },
      { type: 'put', key: 'absent', ignoreValue: true },
    ]);
    store.transact({
      success: [
        { type: 'put', key: 'b', value: '2' },
        { type: 'deleteRange', key: 'a' },
      ],
    });
    const summary = calls.map(([revision, changes]) => [
      revision,
      changes.map((change) =>
        change.type === 'put'
          ? ['put', decodeUtf8(change.kv.key), change.kv.modRevision, change.prevKv?.modRevision]
          : ['delete', decodeUtf8(change.key), change.prevKv?.modRevision],
      ),
    ]);
    expect(summary).toEqual([
      [2, [['put', 'a', 2, undefined]]],
      [
        3,
        [
          ['put', 'b', 3, undefined],
          ['delete', 'a', 2],
        ],
      ],
    ]);
  });

  it('the state does not depend on whether onChange is set', () => {
    const calls: number[] = [];
    const listening = new TestStore();
    listening.machine.subscribe({ onChange: (revision) => calls.push(revision) });
    const notListening = new TestStore();
    for (const store of [listening, notListening]) {
      store.put('a', '1');
      store.delete({ key: 'a' });
      store.put('b', '2');
    }
    expect(calls).toEqual([2, 3, 4]);
    expect(listening.machine.hash()).toBe(notListening.machine.hash());
  });
});
