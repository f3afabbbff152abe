/** Cases about the incarnation register. */
import { isIncarnation, type NodeIdentity } from '@synod/core';
import { assert } from './contract-check.js';
import { reopen, type StorageCase, type StorageUnderTest } from './storage-trial.js';

/** Returns the cases about the storage's own incarnation, its identity and its peers. */
export function storageRegisterCases(storage: StorageUnderTest): readonly StorageCase[] {
  return [
    {
      name: 'has a unique incarnation that does not change when it is reopened',
      run: () => keepsIncarnation(storage),
    },
    {
      name: 'records its admission and the incarnations of peers durably',
      run: () => remembers(storage),
    },
    {
      name: 'replaces the incarnation of a peer durably',
      run: () => replacesRecord(storage),
    },
  ];
}

const someIdentity: NodeIdentity = { id: 'n1', founders: ['n1', 'n2', 'n3'], clusterId: 'orders' };

function assertIdentity(found: NodeIdentity | undefined, when: string): void {
  const isSame =
    found?.id === someIdentity.id &&
    found.founders.join() === someIdentity.founders.join() &&
    found.clusterId === someIdentity.clusterId;
  assert(isSame, `it has the recorded identity ${when}, not ${JSON.stringify(found)}`);
}

async function keepsIncarnation({ newDisk }: StorageUnderTest): Promise<void> {
  const owns = new Set<string>();
  for (let count = 0; count < 2; count++) {
    const disk = await newDisk();
    let storage = await disk.open();
    const { own } = storage.incarnations;
    assert(isIncarnation(own), `an incarnation is 32 lower-case hexadecimal digits, not ${own}`);
    for (const end of ['closed', 'crashed'] as const) {
      storage = await reopen(disk, storage, end);
      assert(
        storage.incarnations.own === own,
        `the incarnation is still ${own} after reopening, not ${storage.incarnations.own}`,
      );
    }
    await storage.close();
    owns.add(own);
  }
  assert(owns.size === 2, 'storages on different disks have different incarnations');
}

async function remembers({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  let storage = await disk.open();
  const peers = ['n2', 'n3', 'a-third.node'];
  const incarnationOf = (position: number) => String(position + 1).repeat(32);
  assert(!storage.incarnations.admitted, 'a new storage is not admitted');
  await Promise.all(peers.map((peer, at) => storage.incarnations.record(peer, incarnationOf(at))));
  storage = await reopen(disk, storage, 'crashed');
  assert(!storage.incarnations.admitted, 'recording peers does not admit the node');
  assert(storage.incarnations.identity === undefined, 'it has no identity before it is admitted');
  await storage.incarnations.admit(someIdentity);
  assert(storage.incarnations.admitted, 'it is admitted after admit()');
  assertIdentity(storage.incarnations.identity, 'immediately');
  storage = await reopen(disk, storage, 'crashed');
  assert(storage.incarnations.admitted, 'it is still admitted after a crash');
  assertIdentity(storage.incarnations.identity, 'after a crash');
  for (const [at, peer] of peers.entries())
    assert(
      storage.incarnations.known(peer) === incarnationOf(at),
      `the incarnation of ${peer} is still recorded after a crash`,
    );
  assert(storage.incarnations.known('n9') === undefined, 'it has no incarnation of an unrecorded peer');
  await storage.close();
}

async function replacesRecord({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  let storage = await disk.open();
  const [first, second] = ['1'.repeat(32), '2'.repeat(32)];
  await storage.incarnations.record('n2', first);
  await storage.incarnations.record('n2', second, first);
  storage = await reopen(disk, storage, 'crashed');
  assert(storage.incarnations.known('n2') === second, 'the second incarnation is recorded after a crash');
  await storage.close();
}
