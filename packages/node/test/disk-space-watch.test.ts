/** Timing of the leadership transfers and snapshots that a full disk causes. */
import { SynodError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { DiskSpaceWatch } from '../src/replica/host/disk-space-watch.js';
import { add } from './counter.js';
import { settled } from './scripted-engine.js';
import { openSolo } from './single-node.js';

const fullSpace = () => ({ isFull: true, retry: () => Promise.resolve() });

/** Returns the seconds at which each group attempts a transfer. Each argument says when one group leads. */
async function transferTimes(...groups: readonly ((second: number) => boolean)[]): Promise<number[][]> {
  const { host, storage } = await openSolo();
  await host.close();
  let second = 0;
  const users = groups.map((leadsAt, group) => ({
    group,
    times: [] as number[],
    get isLeader() {
      return leadsAt(second);
    },
    async transferLeadership() {
      this.times.push(second);
      return 'n2';
    },
    snapshotBytesNeeded: 0,
    shortenLog: () => undefined,
    spaceAvailable: () => undefined,
  }));
  Object.assign(storage, { space: fullSpace() });
  const watch = new DiskSpaceWatch(
    storage,
    new Map(users.entries()),
    1000,
    () => undefined,
    () => undefined,
  );
  for (; second < 100; second++) watch.tick();
  return users.map(({ times }) => times);
}

describe('a node with a full disk', () => {
  it('backs off only after its own transfer attempts in the same group', async () => {
    const times = await transferTimes(
      () => true,
      (second) => second === 0 || second === 15,
    );
    expect(times).toEqual([
      [0, 11, 32, 73],
      [0, 15],
    ]);
  });

  it('keeps backing off if the leadership keeps returning, as when all disks are full', async () => {
    expect(await transferTimes((second) => second % 3 === 0)).toEqual([[0, 12, 33, 75]]);
  });

  it('forgets a snapshot that was not due and fails after there is space again', async () => {
    const { host, replica, storage, events, tick } = await openSolo();
    await replica.propose(add(1));
    let fail: (error: Error) => void = () => undefined;
    storage.beginSnapshot = () =>
      new Promise((_, reject) => {
        fail = reject;
      });
    const space = fullSpace();
    Object.assign(storage, { space });
    await tick(1);
    space.isFull = false;
    await tick(1);
    fail(new SynodError({ code: 'SNAPSHOT_FAILED', message: 'no space' }));
    await settled();
    expect(events.slice(-2).map(({ event }) => event.type)).toEqual(['storageHasSpace', 'snapshotFailed']);
    expect(replica.status().snapshotFailure).toBeUndefined();
    await host.close();
  });
});
