/** Simulations with storages that do not meet the contract. */
import { type NodeStorage, StorageFullError } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { registerWorkload } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { drawnWal, type OpenStorage, type RuntimeFault, simulate } from '../src/index.js';

const engine = { create: createRaftEngine, codec: raftMessageCodec };

async function findingWith(storage: OpenStorage) {
  const options = { engine, workload: registerWorkload(), storage, seconds: 5, shrinks: false };
  // All nodes restart together, so that they reuse the indexes of the lost log. Other faults violate other rules first.
  return (await simulate({ ...options, faults: ['powerLosses'] })).failure?.finding;
}

it('detects a storage that loses its data at a restart', async () => {
  expect(
    await findingWith(async () => new MemoryNodeStorage('00112233445566778899aabbccddeeff')),
  ).toMatchObject({ rule: 'equal commands' });
});

it('detects a storage that refuses an intact disk', async () => {
  const finding = await findingWith(() => Promise.reject(new Error('no')));
  expect(finding).toMatchObject({ rule: 'nodes start', message: expect.stringContaining('Error: no') });
});

/** Runs one node with one fault. `change` gets the write-ahead log at each start, and the number of that start. */
async function findingAfter(
  fault: Pick<RuntimeFault, 'kind' | 'durationMs'>,
  change?: (wal: NodeStorage, start: number) => void,
) {
  let starts = 0;
  const storage: OpenStorage = async (opening) => {
    const wal = await drawnWal()(opening);
    change?.(wal, ++starts);
    return wal;
  };
  const faults = [{ atMs: 500, node: 0, seed: 1, ...fault }];
  const script = { seed: 1, nodes: 1, durationMs: 1500, startsAlone: false, faults };
  return (await simulate({ engine, workload: registerWorkload(), storage, script })).failure?.finding;
}

const kill = { kind: 'kill', durationMs: 10 } as const;
const diskError = { kind: 'diskError', durationMs: 250 } as const;
const unnoticedDiskError = { kind: 'diskError', durationMs: 0 } as const;

it.each([kill, diskError, unnoticedDiskError])('accepts the write-ahead log after %o', async (fault) => {
  expect(await findingAfter(fault)).toBeUndefined();
});

it('detects a storage that loses its last command, whose index an empty entry then takes', async () => {
  const finding = await findingAfter(kill, (wal, start) => {
    if (start !== 2) return;
    const state = wal.recover();
    wal.recover = () => ({ ...state, entries: state.entries.slice(0, -1) });
  });
  expect(finding?.message).toMatch(/n1 lacks the command at index \d+/);
});

it.each([
  ['stopped an earlier process', diskError, 2],
  ['hit no sync', unnoticedDiskError, 1],
])('does not excuse a failure by a disk error that %s', async (_, fault, failingStart) => {
  const finding = await findingAfter(fault, (wal, start) => {
    if (start !== failingStart) return;
    const save = wal.save.bind(wal);
    const lateIndex = 20;
    wal.save = (write) =>
      write.entries.some(({ index }) => index >= lateIndex)
        ? Promise.reject(new TypeError('a bug'))
        : save(write);
  });
  expect(finding).toMatchObject({ rule: 'hosts keep running', message: expect.stringContaining('a bug') });
  expect(finding?.atMs).toBeGreaterThan(500 + fault.durationMs);
});

it('detects a storage that reports a full disk although there is space', async () => {
  const finding = await findingAfter(kill, (_, start) => {
    if (start === 2) throw new StorageFullError('opening the storage');
  });
  expect(finding?.rule).toBe('nodes start');
});

it('reports a start that hangs outside the phase with faults', async () => {
  const storage: OpenStorage = () => new Promise(() => {});
  const script = { seed: 1, nodes: 3, durationMs: 100, startsAlone: true, faults: [] };
  const { failure } = await simulate({ engine, workload: registerWorkload(), storage, script });
  expect(failure?.finding?.rule).toBe('nodes start');
});
