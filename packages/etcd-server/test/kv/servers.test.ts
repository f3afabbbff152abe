/** What servers need besides keys: tags, listeners and queries. */
import { finishSteps } from '@synod/node/internal/tasks';
import { expect, it } from 'vitest';
import { encodeTagged, type Transaction } from '../../src/kv/index.js';
import { KeyValueStore } from '../../src/kv/store/key-value-store.js';
import {
  encodeCompact,
  encodeGrantLease,
  encodePut,
  encodeRevokeLease,
  encodeSetAlarm,
  encodeSetHistoryLimit,
  encodeSetMetadata,
} from './support/encoders.js';
import { TestStore } from './support/machine.js';

it('control commands and tags have a stable encoding, because they are stored in logs', () => {
  const commands = {
    '010605': encodeCompact(5),
    '010700': encodeSetHistoryLimit(Number.POSITIVE_INFINITY),
    '0108ffffffffffffffffff013c': encodeGrantLease({ id: -1n, ttlSeconds: 60 }),
    '0109070103': encodeRevokeLease(7n, 3),
    '010a020101': encodeSetAlarm({ member: 2n, type: 'CORRUPT' }, true),
    '010b010161010162': encodeSetMetadata([['a', 'b']]),
    '010502030104010605': encodeTagged(encodeCompact(5), { origin: 2, request: 3, ifMetadataVersion: 4 }),
    '010502030207010605': encodeTagged(encodeCompact(5), { origin: 2, request: 3, quotaBytes: 7 }),
    '010502030801090201610162016300010605': encodeTagged(encodeCompact(5), {
      origin: 2,
      request: 3,
      ifLeases: {
        ids: [9n],
        keysIn: [
          { first: 'a', end: 'b' },
          { first: 'c', end: undefined },
        ],
      },
    }),
  };
  for (const [hex, command] of Object.entries(commands))
    expect(Buffer.from(command).toString('hex')).toBe(hex);
});

it('listeners get the effects of a tagged command, and then its result, also if it is refused', () => {
  const store = new TestStore();
  const calls: string[] = [];
  const unsubscribe = store.machine.subscribe({
    onChange: (revision) => calls.push(`change ${revision}`),
    onLease: (id, ttlSeconds) => calls.push(`lease ${id} ${ttlSeconds}`),
    onMetadata: () => calls.push('metadata'),
    onResult: (origin, request, result) =>
      calls.push(`${origin}/${request} ${result.type === 'refused' ? result.code : result.type}`),
  });
  const tag = { origin: 9, request: 1, ifMetadataVersion: 0 };
  const callsOf = (command: Uint8Array) => {
    store.apply(encodeTagged(command, tag));
    return calls.splice(0);
  };
  expect(callsOf(encodeGrantLease({ id: 7n, ttlSeconds: 5 }))).toEqual(['lease 7 5', '9/1 done']);
  expect(callsOf(encodePut({ key: 'a', value: '', lease: 7n }))).toEqual(['change 2', '9/1 transaction']);
  expect(callsOf(encodeRevokeLease(7n, 2))).toEqual(['9/1 LEASE_NOT_FOUND']);
  expect(callsOf(encodeRevokeLease(7n, 1))).toEqual(['lease 7 undefined', 'change 3', '9/1 done']);
  expect(() => callsOf(encodeTagged(encodeCompact(2), tag))).toThrow('command kind 5 is unknown');
  expect(callsOf(encodeSetMetadata([]))).toEqual(['metadata', '9/1 done']);
  expect(callsOf(encodePut({ key: 'a', value: '' }))).toEqual(['9/1 METADATA_CHANGED']);
  unsubscribe();
  expect(callsOf(encodeCompact(2))).toEqual([]);
});

it('query refuses writes and deep nesting, and limits the keys of past revisions', () => {
  const store = new TestStore({ scannedKeysMax: 1 });
  const query = (transaction: Transaction) => finishSteps(store.machine.queryInSteps(transaction));
  const read = (revision: number): Transaction => ({
    success: [{ type: 'range', key: 'a', rangeEnd: 'z', revision }],
  });
  for (const key of ['a', 'b']) store.put(key, '');
  store.delete({ key: 'a', rangeEnd: 'z' });
  expect(query(read(2))).toMatchObject({ revision: 4, responses: [{ count: 1 }] });
  expect(() => query(read(3))).toThrow(/too many keys/);
  let nested: Transaction = {
    failure: [{ type: 'transaction', failure: [{ type: 'deleteRange', key: 'a' }] }],
  };
  expect(() => query(nested)).toThrow(/put or a deletion/);
  for (let depth = 0; depth < 20_000; depth++) nested = { success: [{ type: 'transaction', ...nested }] };
  expect(() => query(nested)).toThrow(/nested 33 deep/);
});

it('the metadata changes in one step, so that no check of permissions sees a part of a change', () => {
  const entries = Array.from({ length: 10_000 }, (_, index) => [`user ${index}`, ''] as const);
  const steps = new KeyValueStore(1).control(1, { type: 'setMetadata', entries });
  expect(steps.next().done).toBe(true);
});
