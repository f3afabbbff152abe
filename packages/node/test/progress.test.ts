/** Readiness and leadership of nodes that answer their peers, but make no progress. */
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it, onTestFinished } from 'vitest';
import { add, Counter } from './counter.js';
import { engines } from './engines.js';
import { openTestNode } from './open-node.js';
import { settled } from './scripted-engine.js';

describe.each(['raft', 'paxos'] as const)('with %s', (engine) => {
  /** Returns three idle nodes in virtual time, the leader first. */
  async function openCluster() {
    const clock = new ManualClock();
    const network = new MemoryNetwork();
    const founders = ['n1', 'n2', 'n3'];
    const open = async (id: string) => {
      const disk = { hangs: false, held: [] as (() => void)[] };
      const defer = (sync: () => void) => void (disk.hangs ? disk.held.push(sync) : queueMicrotask(sync));
      const storage = new MemoryNodeStorage(id.slice(1).padStart(32, '0'), { defer });
      const parts = { id, founders, clock, storage, transport: network.transport(id) };
      const node = await openTestNode({ ...parts, machine: new Counter(), engine: engines[engine]() });
      const recover = () =>
        Object.assign(disk, { hangs: false })
          .held.splice(0)
          .forEach((sync) => void sync());
      onTestFinished(async () => void (await Promise.all([recover(), node.stop()])));
      return { node, disk, recover };
    };
    const pass = async (ms: number) => {
      for (let left = ms; left > 0; left -= 50) await settled(3).then(() => clock.advance(50));
    };
    const nodes = await Promise.all(founders.map(open));
    await pass(8000);
    const [leader, follower, other] = nodes.sort((left, right) => +right.node.isLeader - +left.node.isLeader);
    if (!leader || !follower || !other) throw new Error('a node is missing');
    const ready = () => nodes.map(({ node }) => node.status().isReady);
    expect(ready()).toEqual([true, true, true]);
    return { leader, follower, other, network, pass, ready };
  }

  it('a follower is not ready while its disk hangs', async () => {
    const { leader, follower, pass, ready } = await openCluster();
    follower.disk.hangs = true;
    await Promise.all([leader.node.propose(add(1)), pass(4500)]);
    expect(ready()).toEqual([true, false, true]);
    expect(follower.node.status().reason).toMatch(/the log of n. has completed no write/);
    follower.recover();
    await pass(500);
    expect(ready()).toEqual([true, true, true]);
  });

  it('a follower whose disk hangs under load notices that it loses and regains its leader', async () => {
    const { leader, follower, other, network, pass, ready } = await openCluster();
    follower.disk.hangs = true;
    for (let write = 0; write < 30; write++) await Promise.all([leader.node.propose(add(1)), pass(50)]);
    const { savesInFlight } = follower.node.status();
    network.partition([follower.node.id], [leader.node.id, other.node.id]);
    await pass(6000);
    expect(follower.node.leader).toBeUndefined();
    network.heal();
    await pass(2000);
    expect(follower.node.leader).toBe(leader.node.id);
    expect(follower.node.status().savesInFlight).toBe(savesInFlight);
    follower.recover();
    await pass(2000);
    expect(ready()).toEqual([true, true, true]);
  });

  it('a follower is not ready while the leader does not hear it', async () => {
    const { leader, follower, network, pass, ready } = await openCluster();
    network.mute(follower.node.id, leader.node.id);
    await pass(4500);
    expect([ready(), follower.node.isBehind]).toEqual([[true, false, true], true]);
    network.heal();
    await pass(500);
    expect([ready(), follower.node.isBehind]).toEqual([[true, true, true], false]);
  });

  it('a leader whose disk hangs is replaced, although only one write waits', async () => {
    const { leader, follower, other, pass, ready } = await openCluster();
    leader.disk.hangs = true;
    leader.node.propose(add(1)).catch(() => {});
    await pass(6000);
    expect([follower.node.isLeader || other.node.isLeader, ready()]).toEqual([true, [false, true, true]]);
  });
});
