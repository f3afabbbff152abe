/** Long histories, the space that compactions free, and loading existing versions. */

import { existsSync, statSync, writeFileSync } from 'node:fs';
import { DecodeError } from '@synod/core';
import { finishSteps } from '@synod/core/toolkit';
import * as lmdb from 'lmdb';
import { describe, expect, it } from 'vitest';
import { type BlockStore, type KvContents, KvStateMachine } from '../../src/kv/index.js';
import { LmdbBlocks } from '../../src/kv/lmdb.js';
import { blockStores, temporaryFile } from './support/block-stores.js';
import {
  encodeCompact,
  encodeDeleteRange,
  encodeGrantLease,
  encodePut,
  encodeSetHistoryLimit,
} from './support/encoders.js';
import { TestStore } from './support/machine.js';

const value = new Uint8Array(4000);

/** Counts the blocks and bytes that were written and not released. */
function counting(inner: BlockStore): BlockStore & { bytes: number; count: number } {
  return {
    bytes: 0,
    count: 0,
    write(bytes) {
      const block = inner.write(bytes);
      this.bytes += bytes.length;
      this.count++;
      const release = () => {
        this.bytes -= bytes.length;
        this.count--;
        block.release?.();
      };
      return { read: block.read, release };
    },
  };
}

describe.each(blockStores)('with blocks in %s', (_, open) => {
  it('a key with thousands of versions and tombstones can be read at old revisions', () => {
    const store = new TestStore({ blocks: open() });
    const isDeleted = (revision: number) => revision % 5 === 0;
    for (let revision = 2; revision <= 4000; revision++) {
      if (isDeleted(revision)) store.delete({ key: 'a' });
      else store.put('a', '');
    }
    store.apply(encodeCompact(1020));
    for (let revision = 1020; revision <= 4000; revision += revision < 1030 ? 1 : 31) {
      const [kv] = store.machine.range({ key: 'a', revision }).kvs;
      expect(kv?.modRevision).toBe(isDeleted(revision) ? undefined : revision);
    }
    const history = Array.from(store.machine.history('a'), (kv) => kv.modRevision);
    expect(history).toEqual(Array.from({ length: 2981 }, (_, back) => 4000 - back));
  });

  it('a large compaction frees its space in steps, which do not change the state', () => {
    const blocks = counting(open());
    const store = new TestStore({ blocks });
    for (let number = 0; number < 3000; number++) store.put(number % 2 === 0 ? 'hot' : `${number}`, value);
    const { machine } = store;
    store.apply(encodeCompact(machine.revision));
    const digest = machine.digest();
    expect(blocks.bytes).toBeGreaterThan(7_000_000);
    while (machine.reclaim());
    expect(blocks.bytes).toBeLessThan(6_100_000);
    expect([machine.digest(), machine.range({ key: '0', rangeEnd: 'z' }).kvs.length]).toEqual([digest, 1501]);
    store.delete({ key: '0', rangeEnd: 'z' });
    store.apply(encodeCompact(store.put('last', '').revision));
    expect(blocks.bytes).toBe(0);
    expect(machine.stats().totalBytes).toBeLessThan(100);
  });

  it('the history limit bounds the space, also if each block contains a key that is never changed', () => {
    const blocks = counting(open());
    const store = new TestStore({ blocks });
    store.apply(encodeSetHistoryLimit(200_000));
    for (let number = 0; number < 1000; number++) {
      store.put('hot', value);
      if (number % 10 === 0) store.put(`${number}`, '');
    }
    expect(store.machine.stats().totalBytes).toBeGreaterThan(90_000);
    expect(store.machine.stats().totalBytes).toBeLessThan(220_000);
    expect(blocks.count).toBeLessThan(8);
  });
});

it('the LMDB file replaces a damaged one, reuses freed space, and is removed at the end', async () => {
  const file = temporaryFile();
  writeFileSync(file, 'left by a crash');
  const blocks = new LmdbBlocks(lmdb, { file });
  for (let count = 0; count < 300; count++) blocks.write(new Uint8Array(65_000)).release?.();
  expect(statSync(file).size).toBeLessThan(2_000_000);
  await blocks.close();
  expect(existsSync(file)).toBe(false);
});

it('blocks that LMDB cannot write stay in memory, and the failure is reported once', async () => {
  const errors: unknown[] = [];
  const blocks = new LmdbBlocks(lmdb, { file: temporaryFile(), onWriteError: (error) => errors.push(error) });
  await blocks.close();
  for (const byte of [1, 2])
    expect(blocks.write(Uint8Array.of(0, byte)).read(1, 2)).toEqual(Uint8Array.of(byte));
  expect(errors).toHaveLength(1);
});

it('queries refuse revisions that the store does not have', () => {
  const store = new TestStore();
  for (const key of ['a', 'b', 'c']) store.put(key, '');
  store.apply(encodeCompact(3));
  const { machine } = store;
  for (const [revision, problem] of [
    [2, /compacted/],
    [5, /future/],
    [-1, /integer/],
  ] as const) {
    expect(() => machine.range({ key: 'a', revision })).toThrow(problem);
    expect(() =>
      finishSteps(machine.queryInSteps({ success: [{ type: 'range', key: 'a', revision }] })),
    ).toThrow(problem);
    expect(() => machine.hashAt(revision)).toThrow(problem);
  }
  expect(() => machine.changesSince(2)).toThrow(/compacted/);
  expect([...machine.changesSince(9)]).toEqual([]);
});

it('a sorted range with a limit returns the first keys of the whole order', () => {
  const store = new TestStore();
  for (let number = 0; number < 300; number++) store.put(`${number}`, `${number % 97}`);
  const request = { key: '0', rangeEnd: 'z', sort: { target: 'value', order: 'descending' } } as const;
  const kvs = store.machine.range(request).kvs.slice(0, 5);
  expect(store.machine.range({ ...request, limit: 5 })).toMatchObject({ kvs, more: true, count: 300 });
});

describe('load', () => {
  const source = new TestStore();
  const lease = { id: 7n, ttlSeconds: 5 };
  source.apply(encodeGrantLease(lease));
  source.put('a', '1');
  source.put('a', '2', { lease: 7n });
  source.put('b', '3');
  source.delete({ key: 'b' });
  const versions = [...source.machine.versions()];
  const contents: KvContents = { revision: 5, compactRevision: 3, versions, leases: [lease] };
  source.apply(encodeCompact(3));

  it('builds an equal store, without the versions before the compaction', () => {
    const machine = new KvStateMachine();
    machine.load(contents);
    expect(machine.digest()).toBe(source.machine.digest());
    expect([...machine.versions()]).toEqual(versions.slice(1));
    expect(machine.leaseKeys(7n)).toEqual([Uint8Array.of(97)]);
  });

  it.each<Partial<KvContents>>([
    { revision: 4 },
    { compactRevision: 6 },
    { leases: [] },
    { leases: [lease, lease] },
    { versions: versions.toReversed() },
    { versions: versions.map((kv) => ({ ...kv, version: -1 })) },
  ])('refuses inconsistent contents and keeps the old state (%#)', (wrong) => {
    const machine = new KvStateMachine();
    expect(() => machine.load({ ...contents, ...wrong })).toThrow(DecodeError);
    expect(machine.hash()).toBe(new KvStateMachine().hash());
  });
});

it('counts written and deleted keys, also after they are compacted', () => {
  const machine = new KvStateMachine();
  const puts = ['a', 'a', 'b'].map((key) => encodePut({ key, value }));
  for (const [position, command] of [
    ...puts,
    encodeDeleteRange({ key: 'a', rangeEnd: 'z' }),
    encodeCompact(5),
  ].entries())
    machine.apply(position + 1, command);
  expect(machine.changeCounts).toEqual({ put: 3, delete: 2 });
});
