import { expect, it } from 'vitest';
import { encodeControl, encodeTransaction, KvStateMachine } from '../kv/index.js';
import { changesOf, historyOf, leasesOf, rangeOf } from './store-browsing.js';

function machineAfter(...commands: readonly Uint8Array[]): KvStateMachine {
  const machine = new KvStateMachine();
  for (const [at, command] of commands.entries()) machine.apply(at + 1, command);
  return machine;
}

it.each([
  ['', ['b1', 'b2'], true],
  ['a', ['b1', 'b2'], true],
  ['b2', ['b3'], false],
  ['d', [], false],
])('the page after "%s" has only keys with the prefix', (after, keys, more) => {
  const success = ['a1', 'b1', 'b2', 'b3', 'c', 'e'].map((key) => ({ type: 'put', key, value: '' }) as const);
  const query = { prefix: Buffer.from('b'), after: Buffer.from(after), limit: 2, keysOnly: true };
  const page = rangeOf(machineAfter(encodeTransaction({ success })), query);
  expect(page).toMatchObject({ keys: keys.map((key) => ({ key })), more });
  expect(page.count).toBe(more ? 3 : keys.length);
});

it('changes come in whole revisions, unless one revision alone exceeds the limit', () => {
  const puts = ['a1', 'b', 'a2', 'a3'].map((key) =>
    encodeTransaction({ success: [{ type: 'put', key, value: '' }] }),
  );
  const machine = machineAfter(
    ...puts,
    encodeTransaction({ success: [{ type: 'deleteRange', key: 'a', rangeEnd: 'z' }] }),
    encodeControl({ type: 'compact', revision: 2 }),
  );
  const pageAt = (since: number) => {
    const { changes, next, truncated } = changesOf(machine, { prefix: Buffer.from('a'), since, limit: 2 });
    return [changes.map(({ type, key }) => `${type} ${key}`).join(', '), next, truncated];
  };
  expect([2, 5, 6, 0, 9].map(pageAt)).toEqual([
    ['put a1, put a2', 5, false],
    ['put a3', 6, false],
    ['delete a1, delete a2', 7, true],
    ['', 7, false],
    ['', 9, false],
  ]);
  expect(() => pageAt(1)).toThrow(/compacted/);
});

it('the history of a key ends at 4 MiB', () => {
  const put = encodeTransaction({ success: [{ type: 'put', key: 'a', value: 'x'.repeat(1_000_000) }] });
  const machine = machineAfter(
    put,
    put,
    put,
    put,
    put,
    encodeTransaction({ success: [{ type: 'deleteRange', key: 'a' }] }),
  );
  const { changes, more } = historyOf(machine, Buffer.from('a'), 100);
  expect([changes.map((change) => change.modRevision), changes[0]?.type, more]).toEqual([
    [7, 6, 5, 4, 3],
    'delete',
    true,
  ]);
});

it('the oldest leases are listed with their keys', () => {
  const machine = machineAfter(
    ...[10n, 11n].map((id) => encodeControl({ type: 'grantLease', lease: { id, ttlSeconds: 5 } })),
    encodeTransaction({ success: [{ type: 'put', key: 'job/b', value: '', lease: 11n }] }),
    ...['job/a', 'plain'].map((key) =>
      encodeTransaction({ success: [{ type: 'put', key, value: '', lease: 10n }] }),
    ),
  );
  expect(leasesOf(machine, 1)).toMatchObject({
    leases: [{ id: 'a', ttlSeconds: 5, keys: [{ key: 'job/a' }, { key: 'plain' }], moreKeys: false }],
    more: true,
  });
});
