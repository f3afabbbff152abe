/** Long histories, the space that compactions free, and loading existing versions. */

import { DecodeError } from '@synod/core';
import { finishSteps } from '@synod/node/internal/tasks';
import { describe, expect, it, vi } from 'vitest';
import { type KvContents, KvStateMachine } from '../../src/kv/index.js';
import { columns } from '../../src/kv/versions/segment.js';
import { VersionLog } from '../../src/kv/versions/version-log.js';
import {
  encodeCompact,
  encodeDeleteRange,
  encodeGrantLease,
  encodePut,
  encodeSetHistoryLimit,
} from './support/encoders.js';
import { TestStore } from './support/machine.js';

const value = new Uint8Array(4000);

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0);

/** Returns a store, and a function that lists the sizes of the sealed blocks that it holds. */
function measuredStore() {
  const append = vi.spyOn(VersionLog.prototype, 'append');
  const store = new TestStore();
  store.put('hot', '');
  const log = append.mock.contexts[0] as VersionLog;
  append.mockRestore();
  const blockSizes = () => {
    const positions = Array.from({ length: log.lastId }, (_, at) => log.locate(at + 1));
    const segments = new Set(positions.flatMap((position) => position?.segment ?? []));
    return [...segments].slice(0, -1).map((segment) => segment.get(segment.length - 1, columns.end));
  };
  return { store, blockSizes };
}

describe('the version log', () => {
  it('a key with thousands of versions and tombstones can be read at old revisions', () => {
    const store = new TestStore();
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
    const { store, blockSizes } = measuredStore();
    for (let number = 0; number < 3000; number++) store.put(number % 2 === 0 ? 'hot' : `${number}`, value);
    const { machine } = store;
    store.apply(encodeCompact(machine.revision));
    const digest = machine.digest();
    expect(sum(blockSizes())).toBeGreaterThan(7_000_000);
    while (machine.reclaim());
    expect(sum(blockSizes())).toBeLessThan(6_100_000);
    expect([machine.digest(), machine.range({ key: '0', rangeEnd: 'z' }).kvs.length]).toEqual([digest, 1501]);
    store.delete({ key: '0', rangeEnd: 'z' });
    store.apply(encodeCompact(store.put('last', '').revision));
    expect(sum(blockSizes())).toBe(0);
    expect(machine.stats().totalBytes).toBeLessThan(100);
  });

  it('the history limit bounds the space, also if each block contains a key that is never changed', () => {
    const { store, blockSizes } = measuredStore();
    store.apply(encodeSetHistoryLimit(200_000));
    for (let number = 0; number < 1000; number++) {
      store.put('hot', value);
      if (number % 10 === 0) store.put(`${number}`, '');
    }
    expect(store.machine.stats().totalBytes).toBeGreaterThan(90_000);
    expect(store.machine.stats().totalBytes).toBeLessThan(220_000);
    expect(blockSizes().length).toBeLessThan(8);
  });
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
