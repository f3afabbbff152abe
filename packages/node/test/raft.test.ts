import { afterEach, describe, expect, it } from 'vitest';
import { IncarnationLostError } from '../src/index.js';
import { add } from './counter.js';
import { eventually, TestCluster, type TestClusterOptions } from './raft-cluster.js';

let cluster: TestCluster;

async function startCluster(size: number, options?: TestClusterOptions): Promise<TestCluster> {
  cluster = new TestCluster(size, options);
  await cluster.startAll();
  return cluster;
}

afterEach(() => cluster.stopAll());

describe('three raft replicas in one process', () => {
  it('return the result of a write, and every node reads it linearizably', async () => {
    const { ids } = await startCluster(3);
    const leader = await cluster.leader();
    const { index, result } = await leader.node.propose(add(3));
    expect(result).toEqual({ total: 3, commands: 1 });
    expect(index).toBeGreaterThan(0);
    for (const id of ids) {
      const { node, counter } = cluster.member(id);
      await node.waitForLeader();
      expect(await node.read(() => counter.total)).toBe(3);
    }
  });

  it("refuse a write on a follower, with the leader's id", async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    const follower = cluster.ids.find((id) => id !== leader.id) ?? '';
    const { node } = cluster.member(follower);
    await node.waitForLeader();
    await expect(node.propose(add(1))).rejects.toMatchObject({
      code: 'NOT_LEADER',
      effect: 'none',
      leader: leader.id,
    });
  });

  it('combine a thousand proposals of one turn in one save and one payload per peer', async () => {
    await startCluster(3);
    const { node } = await cluster.leader();
    await node.propose(add(0));
    const before = node.metrics();
    const results = await Promise.all(Array.from({ length: 1000 }, () => node.propose(add(1))));
    const after = node.metrics();
    expect(results.at(-1)?.result.total).toBe(1000);
    expect(after.proposalBatches - before.proposalBatches).toBe(1);
    expect(after.entriesSaved - before.entriesSaved).toBe(1000);
    expect(after.saves - before.saves).toBeLessThanOrEqual(2);
  });

  it('continue after the leader closes, and keep acknowledged writes', async () => {
    await startCluster(3);
    const old = await cluster.leader();
    await old.node.propose(add(5));
    await cluster.stop(old.id);
    const next = await cluster.leader();
    expect(next.id).not.toBe(old.id);
    const { result } = await next.node.propose(add(6));
    expect(result.total).toBe(11);
  });

  it('restore a restarted node from its own storage and the leader', async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    await leader.node.propose(add(5));
    const absent = cluster.ids.find((id) => id !== leader.id) ?? '';
    await cluster.stop(absent);
    await leader.node.propose(add(6));
    const { node, counter } = await cluster.start(absent);
    await node.waitForLeader();
    expect(await node.read(() => counter.total)).toBe(11);
  });

  it('repair a damaged state machine with a snapshot that the leader takes for it', async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    await leader.node.propose(add(5));
    const damaged = cluster.member(cluster.ids.find((id) => id !== leader.id) ?? '');
    await eventually(() => damaged.counter.total === 5);
    damaged.counter.total = 99;
    await damaged.node.requestSnapshot();
    await leader.node.propose(add(6));
    await eventually(() => damaged.node.metrics().snapshotsReceived === 1);
    await eventually(() => damaged.node.divergence === undefined);
    expect(await damaged.node.read(() => damaged.counter.total)).toBe(11);
    expect(leader.node.metrics()).toMatchObject({ snapshotsSaved: 1, snapshotsSent: 1 });
    await leader.node.propose(add(7));
    expect(await damaged.node.read(() => damaged.counter.total)).toBe(18);
    expect(leader.node.status().engine.leader).toBe(leader.id);
  });

  it('repair a damaged state machine in an idle group, with one no-op entry', async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    const { index } = await leader.node.propose(add(5));
    const damaged = cluster.member(cluster.ids.find((id) => id !== leader.id) ?? '');
    await eventually(() => damaged.counter.total === 5);
    damaged.counter.total = 99;
    await damaged.node.requestSnapshot();
    await eventually(() => damaged.counter.total === 5);
    expect(leader.node.status().engine.lastIndex).toBe(index + 1);
  });

  it('recover everything after all of them stopped', async () => {
    await startCluster(3, { snapshotEntries: 10, raft: { retainedEntries: 2 } });
    const leader = await cluster.leader();
    for (let count = 0; count < 35; count++) await leader.node.propose(add(1));
    await cluster.stopAll();
    await cluster.startAll();
    const next = await cluster.leader();
    expect(await next.node.read(() => next.counter.total)).toBe(35);
  });

  it('send a snapshot in several chunks to a follower that needs discarded entries', async () => {
    await startCluster(3, {
      snapshotEntries: 20,
      padding: 100_000,
      raft: { retainedEntries: 5 },
      limits: { snapshotChunkBytes: 4096 },
    });
    const leader = await cluster.leader();
    const absent = cluster.ids.find((id) => id !== leader.id) ?? '';
    await cluster.stop(absent);
    for (let count = 0; count < 200; count++) await leader.node.propose(add(1));
    await eventually(() => leader.node.metrics().snapshotsSaved > 0);
    const { node, counter } = await cluster.start(absent);
    await node.waitForLeader();
    expect(await node.read(() => counter.total)).toBe(200);
    expect(counter.commands).toBe(200);
    expect(node.metrics().snapshotsReceived).toBe(1);
    expect(cluster.eventsOf(absent)).toContain('snapshotRestored');
  });

  it('refuse a voter whose disk was wiped, with the remedy', async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    await leader.node.propose(add(1));
    const wiped = cluster.ids.find((id) => id !== leader.id) ?? '';
    await cluster.stop(wiped);
    cluster.wipe(wiped);
    const { node } = await cluster.start(wiped);
    const failure: unknown = await node.failed.catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(IncarnationLostError);
    expect(failure).toMatchObject({
      code: 'INCARNATION_LOST',
      message: expect.stringContaining('must not vote'),
    });
    await expect(node.propose(add(1))).rejects.toMatchObject({ code: 'REPLICA_FAILED', effect: 'none' });
    await expect(leader.node.propose(add(1))).resolves.toMatchObject({ result: { total: 2 } });
  });

  it('end a proposal on a partitioned leader with an unknown outcome', async () => {
    await startCluster(3);
    const leader = await cluster.leader();
    await leader.node.propose(add(1));
    cluster.network.partition([leader.id]);
    const outcome = leader.node.propose(add(10), { timeoutMs: 30 });
    await expect(outcome).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', effect: 'unknown' });
    cluster.network.heal();
  });

  it('answer no read on a partitioned leader, which cannot know later commits', async () => {
    await startCluster(3);
    const old = await cluster.leader();
    await old.node.propose(add(1));
    cluster.network.partition([old.id]);
    const stale = old.node.read(() => old.counter.total, { timeoutMs: 150 }).catch((error: unknown) => error);
    const next = await cluster.leaderAmong(cluster.ids.filter((id) => id !== old.id));
    await next.node.propose(add(1));
    expect(await stale).toMatchObject({ effect: 'none' });
    cluster.network.heal();
    await eventually(() => old.node.leader === next.id);
    expect(await old.node.read(() => old.counter.total)).toBe(2);
  });
});
