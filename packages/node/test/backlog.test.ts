/** A node that applies slowly keeps a bounded number of entries in memory. */
import type { Steps } from '@synod/core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Count, Counter } from './counter.js';
import { engineNames, engines } from './engines.js';
import { eventually, TestCluster } from './raft-cluster.js';

const command = new Uint8Array(1000).fill(1);

/** Does not finish its next command while it is held. */
class HeldCounter extends Counter {
  isHeld = false;
  hasBegun = false;

  *applyInSteps(index: number, data: Uint8Array): Steps<Count> {
    this.hasBegun = true;
    while (this.isHeld) yield;
    return this.apply(index, data);
  }
}

describe.each(engineNames)('with %s', (name) => {
  async function openCluster(size: number) {
    const cluster = new TestCluster(size, {
      engine: engines[name](),
      createCounter: () => new HeldCounter(),
      limits: { unappliedBytesMax: 10_000 },
      tickMs: 20,
    });
    onTestFinished(() => cluster.stopAll());
    const members = await cluster.startAll();
    const leader = await cluster.leader();
    const slow = members.find((member) => member !== leader) ?? leader;
    const counter = slow.counter as HeldCounter;
    onTestFinished(() => void Object.assign(counter, { isHeld: false }));
    counter.isHeld = true;
    return { leader: leader.node, slow: slow.node, counter };
  }

  it('a follower takes no more entries at the limit, and catches up later', async () => {
    const { leader, slow, counter } = await openCluster(3);
    for (let count = 0; count < 40; count++) await leader.propose(command);
    expect(slow.status().engine.lastIndex).toBeLessThan(20);
    counter.isHeld = false;
    await eventually(() => counter.commands === 40);
  });

  it('a leader refuses proposals at the limit, and applies those that it has accepted', async () => {
    const { leader, counter } = await openCluster(1);
    const accepted = Array.from({ length: 10 }, () => leader.propose(command));
    await eventually(() => counter.hasBegun && leader.status().engine.commitIndex >= 10);
    await expect(leader.propose(command)).rejects.toMatchObject({ code: 'OVERLOADED', effect: 'none' });
    counter.isHeld = false;
    await Promise.all(accepted);
    expect((await leader.propose(command)).result.commands).toBe(11);
  });
});
