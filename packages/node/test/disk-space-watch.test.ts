/** Timing of the leadership transfers and snapshots that a full disk causes. */
import { SynodError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { add } from './counter.js';
import { settled } from './scripted-engine.js';
import { openSolo } from './single-node.js';

const fullSpace = () => ({ isFull: true, retry: () => Promise.resolve() });

/** Returns the seconds at which a node attempts a transfer. The argument says when it leads. */
async function transferTimes(leadsAt: (second: number) => boolean): Promise<number[]> {
  const { node, engine, storage, clock } = await openSolo({ tickMs: 1000, actsAlone: false });
  Object.assign(storage, { space: fullSpace() });
  const times: number[] = [];
  for (let second = 0; second < 100; second++) {
    engine.emit({
      events: [{ type: 'leaderChanged', term: 1, leader: leadsAt(second) ? 'n1' : 'n2' }],
    });
    node.forceSnapshotRequest(); // Any input makes the node take the effects.
    await settled();
    clock.advance(1000);
    if (engine.inputsOf('transferLeadership').length > times.length) times.push(second);
  }
  await node.stop();
  return times;
}

describe('a node with a full disk', () => {
  it('backs off only after its own transfer attempts', async () => {
    expect(await transferTimes(() => true)).toEqual([0, 11, 32, 73]);
    expect(await transferTimes((second) => second === 0 || second === 15)).toEqual([0, 15]);
  });

  it('keeps backing off if the leadership keeps returning, as when all disks are full', async () => {
    expect(await transferTimes((second) => second % 3 === 0)).toEqual([0, 12, 33, 75]);
  });

  it('forgets a snapshot that was not due and fails after there is space again', async () => {
    const { node, storage, events, tick } = await openSolo();
    await node.propose(add(1));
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
    expect(node.status().snapshotFailure).toBeUndefined();
    await node.stop();
  });
});
