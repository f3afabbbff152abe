/** The first start of a node takes effect completely or not at all, wherever a crash interrupts it. */
import { type NodeIdentity, Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import type { WalStorage } from '../src/index.js';
import { entryOf, newDrive, openOn, rejectionOf, writeOf } from './test-storage.js';

const node: NodeIdentity = { id: 'n1', founders: ['n1', 'n2', 'n3'], cluster: 'orders' };
const identity = { engine: 'raft', promisedMs: 500, settings: 'limit=5' } as const;

/** The steps of a host at the first start of a node, in order. */
async function startFirstTime(storage: WalStorage): Promise<void> {
  await storage.incarnations.record('n2', 'ab'.repeat(16));
  await storage.incarnations.admit(node);
  await storage.save(writeOf([], { identity, hardState: Uint8Array.of(1) }));
  await storage.save(writeOf([entryOf(1)]));
}

describe('the first start of a node', () => {
  it('survives a crash at every operation: an admitted node always has its founders recorded', async () => {
    let isComplete = false;
    let admittedCount = 0;
    for (let operations = 0; !isComplete; operations++) {
      const disk = newDrive();
      disk.crashAfter(operations);
      const failure = await rejectionOf(openOn(disk).then(startFirstTime));
      isComplete = failure === undefined;
      disk.crash(new Random(operations));
      const storage = await openOn(disk);
      const { admitted, identity: recorded } = storage.incarnations;
      const state = storage.recover();
      // Until a node is admitted, it may start again with other members.
      expect(recorded).toEqual(admitted ? node : undefined);
      const hasWritten = state.hardState !== undefined || state.entries.length > 0;
      expect(state.identity).toEqual(hasWritten ? identity : undefined);
      if (hasWritten) expect(admitted).toBe(true);
      if (admitted) admittedCount++;
      await storage.close();
    }
    expect(admittedCount).toBeGreaterThan(1);
  });

  it('stays recorded after its segment was removed', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, { segmentBytesMax: 4096 });
    await startFirstTime(storage);
    for (let index = 2; index < 60; index++) {
      const discardThrough = { index: index - 1, term: 1 };
      const writer = await storage.beginSnapshot({
        ...discardThrough,
        membership: { members: [{ id: 'n1', ordinal: 1, role: 'voter' }], outgoingVoters: [] },
      });
      await writer.commit();
      await storage.save(writeOf([entryOf(index, 1, 300)], { discardThrough }));
    }
    expect(disk.files().some((file) => file.includes('00000001.log'))).toBe(false);
    disk.crash(new Random(1));
    const again = await openOn(disk);
    expect(again.recover().identity).toEqual(identity);
    await again.close();
  });
});
