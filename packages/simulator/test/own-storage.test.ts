/** Simulations with storages that do not meet the contract. */
import { MemoryNodeStorage } from '@synod/core/memory';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { registerWorkload } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { type OpenStorage, simulate } from '../src/index.js';

async function findingWith(storage: OpenStorage) {
  const engine = { create: createRaftEngine, codec: raftMessageCodec };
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
