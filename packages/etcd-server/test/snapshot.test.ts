/** Snapshots in etcd's format. apps/cluster/test/migration.test.ts exchanges them with a real etcd. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { status } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { afterAll, expect, test } from 'vitest';
import { accountChanges, lockedHash } from '../src/auth/accounts.js';
import {
  copyFromEtcd,
  createEtcdSnapshot,
  readEtcdSnapshot,
  readRestoredEtcdDirectory,
} from '../src/internal.js';
import { KvStateMachine } from '../src/kv/index.js';
import { snapshotHandler } from '../src/services/maintenance-service.js';
import { type Buckets, bboltFile, branch, header, pageTypes } from '../src/snapshot/bbolt.js';
import { bucketsOf, loadDatabase } from '../src/snapshot/etcd-snapshot.js';
import {
  encodeCompact,
  encodeDeleteRange,
  encodeGrantLease,
  encodePut,
  encodeSetMetadata,
} from './kv/support/encoders.js';
import { framed, rawClient, serve } from './wire/stub-server.js';

const directory = await fs.mkdtemp(path.join(tmpdir(), 'synod-snapshot-'));
const file = path.join(directory, 'snapshot.db');
afterAll(() => fs.rm(directory, { recursive: true }));

function storeWith(puts: number): KvStateMachine {
  const machine = new KvStateMachine();
  const commands = [
    encodeGrantLease({ id: 7n, ttlSeconds: 60 }),
    encodeGrantLease({ id: -1n, ttlSeconds: 5 }),
    encodeSetMetadata([
      accountChanges.enabled(true),
      accountChanges.user('root', { password: 'hash', roles: ['root'] }),
      accountChanges.user('ä', { password: '', roles: [] }),
      accountChanges.user('locked', { password: lockedHash, roles: [] }),
      accountChanges.role('reader', [{ type: 0, key: 'YQ==', rangeEnd: 'AA==' }]),
    ]),
    ...Array.from({ length: puts }, (_, n) =>
      encodePut({ key: `k${n % 50}`, value: 'v'.repeat(n * 23), lease: n % 3 === 0 ? -1n : 0n }),
    ),
    encodeDeleteRange({ key: 'k1', rangeEnd: 'k2' }),
    encodeCompact(puts >> 2),
  ];
  for (const [index, command] of commands.entries()) machine.apply(index + 1, command);
  return machine;
}

function summaryOf(machine: KvStateMachine) {
  return {
    hash: [machine.hashAt(), machine.revision, machine.compactRevision],
    versions: [...machine.versions()].map(
      ({ key, value, ...rest }) => `${key} ${value.length} ${Object.values(rest)}`,
    ),
    leases: [...machine.leaseIds()].map((id) => [id, machine.leaseTtl(id), machine.leaseKeys(id).length]),
    metadata: new Map(machine.metadata),
  };
}

async function databaseOf(buckets: Buckets): Promise<Buffer> {
  return await buffer((await bboltFile(buckets)).chunks);
}

function load(bytes: Buffer): KvStateMachine {
  return loadDatabase({
    size: bytes.length,
    read: (offset, length) => bytes.subarray(offset, offset + length),
  });
}

test.each([0, 1, 400])('a snapshot after %i puts has the state of its start', async (puts) => {
  const machine = storeWith(puts);
  const before = summaryOf(machine);
  const started = createEtcdSnapshot(machine);
  machine.apply(1000, encodeDeleteRange({ key: 'k', rangeEnd: 'l' }));
  machine.apply(1001, encodeCompact(machine.revision));
  const { bytes, chunks } = await started;
  await fs.writeFile(file, chunks);
  expect((await fs.stat(file)).size).toBe(bytes + 32);
  expect(summaryOf(await readEtcdSnapshot(file))).toEqual(before);
});

test('damaged, truncated and missing files are refused', async () => {
  const good = await buffer((await createEtcdSnapshot(storeWith(5))).chunks);
  for (const bytes of [
    Buffer.from(good).fill(1, 15_000, 15_001),
    good.subarray(0, -32),
    good.subarray(0, -512),
    '',
  ]) {
    await fs.writeFile(file, bytes);
    await expect(readEtcdSnapshot(file)).rejects.toThrow('checksum');
  }
  await expect(readEtcdSnapshot(`${file}.missing`)).rejects.toMatchObject({ code: 'ETCD_DATA_UNUSABLE' });
});

test('a cycle of pages and the database of another program are refused', async () => {
  const bytes = await databaseOf(await bucketsOf(storeWith(50)));
  let page = bytes;
  while (page.readUInt16LE(header.type) !== pageTypes.branch) page = page.subarray(4096);
  page.writeBigUInt64LE(page.readBigUInt64LE(header.id), header.bytes + branch.child);
  expect(() => load(bytes)).toThrow('do not form a tree');
  await expect(databaseOf({ other: () => [] }).then(load)).rejects.toThrow('not an etcd database');
});

test('a user whose password was emptied in etcd is imported as locked, so it can get a new one', async () => {
  const original = storeWith(0);
  // A message `User` that has only a name.
  const user = [Buffer.from('locked'), Buffer.from('\x0a\x06locked')] as const;
  const machine = load(await databaseOf({ ...(await bucketsOf(original)), authUsers: () => [user] }));
  const entriesOf = ({ metadata }: KvStateMachine) => [...metadata].filter(([key]) => key.endsWith('locked'));
  expect(entriesOf(machine)).toHaveLength(1);
  expect(entriesOf(machine)).toEqual(entriesOf(original));
});

test('a key whose lease is missing is kept without a lease', async () => {
  const machine = load(await databaseOf({ ...(await bucketsOf(storeWith(5))), lease: () => [] }));
  expect(machine.get('k3')).toMatchObject({ lease: 0n });
});

test('a directory with a database but no log is not taken for empty', async () => {
  expect(await readRestoredEtcdDirectory(directory)).toBeUndefined();
  await fs.mkdir(path.join(directory, 'member', 'snap'), { recursive: true });
  await expect(readRestoredEtcdDirectory(directory)).rejects.toMatchObject({ code: 'ETCD_DATA_UNUSABLE' });
});

test('few snapshots stream at once, and abandoned ones make room', async () => {
  const machine = storeWith(200);
  const { url } = await serve({ Maintenance: { Snapshot: snapshotHandler(machine, () => {}) } });
  const stalled = rawClient(url, { settings: { initialWindowSize: 0 } });
  for (let n = 0; n < 4; n++) await once(stalled.open('Maintenance/Snapshot').end(framed()), 'response');
  expect(await stalled.call('Maintenance/Snapshot', framed())).toBe(status.resourceExhausted);
  await expect(copyFromEtcd({ url }, directory)).rejects.toMatchObject({ code: 'ETCD_CALL_FAILED' });
  stalled.session.destroy();
  await eventually(async () =>
    expect(summaryOf(await copyFromEtcd({ url }, directory))).toEqual(summaryOf(machine)),
  );
});
