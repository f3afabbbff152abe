/** The last check of a run: a storage must not return wrong data from a disk with a flipped bit. */
import { FingerprintBuilder, isSynodError, type NodeStorage, Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { OpenStorage } from './runtime-subject.js';
import { describeError } from './world.js';

/**
 * Flips one bit on a copy of each node's disk, and reads the storage on it. The storage must either reject with
 * `STORAGE_CORRUPT` or `STORAGE_VERSION`, or return the same data as from the intact disk.
 *
 * @param cluster - The cluster, after all nodes were closed.
 * @param open - Opens a storage.
 */
export async function checkDamage(
  { nodes, options, world }: RuntimeCluster,
  open: OpenStorage,
): Promise<void> {
  for (const { id, machine } of nodes) {
    const read = async (drive: SimulatedDrive) => {
      const opening = { node: id, fileSystem: drive.boot(), settings: new Random(0), reach: () => undefined };
      return digestOf(await open(opening), options.groups);
    };
    const intact = machine.drive.copyAsIs();
    // The power losses empty the page cache, which may hold unsynced data, or the byte as it was before the flip.
    intact.crash();
    const damaged = intact.copyAsIs();
    const bit = damaged.corruptBit();
    if (bit === undefined) continue;
    damaged.crash();
    const expected = await read(intact);
    const where = `${id}, with a flipped bit at offset ${bit.offset} of ${bit.path},`;
    try {
      if ((await read(damaged)) !== expected) world.fail('damage detected', `${where} recovers other data`);
    } catch (error) {
      if (isSynodError(error) && ['STORAGE_CORRUPT', 'STORAGE_VERSION'].includes(error.code))
        world.reach('damaged storage refused');
      else world.fail('damage detected', `${where} fails with the wrong error: ${describeError(error)}`);
    }
  }
}

/** Returns a digest of the logs and snapshots of all groups, and closes the storage. */
async function digestOf(storage: NodeStorage, groups: number): Promise<string> {
  const digest = new FingerprintBuilder().text(storage.incarnations.own);
  for (let number = 0; number < groups; number++) {
    const group = storage.group(number);
    digest.plain(group.recover());
    const snapshot = await group.openSnapshot();
    if (snapshot === undefined) continue;
    for (let offset = 0; offset < snapshot.bytesTotal; ) {
      const chunk = await snapshot.read(offset, snapshot.bytesTotal - offset);
      digest.bytes(chunk);
      offset += chunk.length;
    }
    await snapshot.close();
  }
  await storage.close();
  return digest.digest();
}
