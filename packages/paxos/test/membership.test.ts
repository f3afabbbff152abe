/** Membership changes during which leaders fail. `reconfiguration.ts` explains the rules. */
import type { NodeId } from '@synod/core';
import { SteppedCluster } from '@synod/testing';
import { expect, it } from 'vitest';
import { createMultiPaxosEngine, type MultiPaxosMessage, multiPaxosMessageCodec } from '../src/index.js';

type Cluster = SteppedCluster<MultiPaxosMessage>;

/** Returns a cluster of the voters `n1 n2 n3`, led by `n1`. */
function clusterWith(learners: readonly NodeId[], priorities: Record<NodeId, number> = {}): Cluster {
  const cluster = new SteppedCluster({
    create: (start) => createMultiPaxosEngine({ ...start, priority: priorities[start.id] }),
    codec: multiPaxosMessageCodec,
    learners,
  });
  cluster.elect('n1');
  cluster.tick(4);
  return cluster;
}

function awaitLeaderAmong(cluster: Cluster, ids: readonly NodeId[]): NodeId {
  for (let ticks = 0; ticks < 500; ticks++) {
    const leader = cluster.leaders().find((id) => ids.includes(id));
    if (leader !== undefined) return leader;
    cluster.tick();
  }
  return expect.unreachable(`none of ${ids} is elected`);
}

it('a vote of a leader that missed the change does not displace a write of the new voters', () => {
  const cluster = clusterWith(['n4', 'n5']);
  // Only n1 votes for the change in slot 1. In a higher ballot, only n2 votes in slots 1 and 2.
  cluster.partition();
  cluster.change('n1', 'n2 n4 n5', 1);
  cluster.tick(25);
  for (let elections = 0; elections < 3; elections++) {
    cluster.partition(['n2', 'n3']);
    cluster.elect('n2');
    cluster.partition();
    if (elections === 2) cluster.propose('n2', 'stale 1', 'stale 2');
    cluster.tick(25);
  }
  // The other old voters find the change, and reach the new voters only later.
  cluster.partition(['n1', 'n3']);
  cluster.tick(100);
  cluster.partition(['n1', 'n3', 'n4', 'n5']);
  const writer = awaitLeaderAmong(cluster, ['n4', 'n5']);
  cluster.tick(4);
  // The writer fails after one round trip, before it announces the decision.
  cluster.propose(writer, 'acknowledged');
  for (let hops = 0; hops < 2; hops++)
    for (const message of cluster.network.splice(0)) cluster.deliver(message);
  expect(cluster.node(writer).commands).toEqual(['acknowledged']);
  cluster.crash(writer);
  cluster.partition(['n2', 'n4', 'n5']);
  cluster.tick(200);
  expect(cluster.node('n2').commands).toEqual(['acknowledged']);
});

it('a change that an isolated leader accepted after a command does not undo a newer change', () => {
  const cluster = clusterWith(['n4']);
  cluster.isolate('n1');
  cluster.propose('n1', 'never decided');
  cluster.change('n1', 'n1 n2 (n3) (n4)', 2);
  const successor = awaitLeaderAmong(cluster, ['n2', 'n3']);
  cluster.change(successor, 'n1 n2 n3', 3);
  cluster.tick(10);
  cluster.heal();
  cluster.tick(20);
  cluster.step(successor, { type: 'transferLeadership', to: 'n1' });
  cluster.tick(20);
  expect(cluster.leaders()).toEqual(['n1']);
  expect(cluster.node('n1').members).toBe('n1 n2 n3');
});

it('former voters announce a change until a quorum of the new voters knows it', () => {
  const cluster = clusterWith([]);
  for (const id of ['n4', 'n5', 'n6']) cluster.add(id);
  cluster.partition(['n1', 'n2', 'n3', 'n4']);
  cluster.change('n1', 'n4 n5 n6', 1, true);
  cluster.tick(200);
  cluster.crash('n4');
  cluster.heal();
  expect(cluster.node(awaitLeaderAmong(cluster, ['n5', 'n6'])).members).toBe('n4 n5 n6');
});

it('a preferred candidate that cannot reach the new voters lets another node win', () => {
  const cluster = clusterWith(['n4', 'n5'], { n3: 5 });
  cluster.cut('*', 'n1');
  cluster.change('n1', 'n1 n2 n3 n4 n5', 1);
  cluster.deliverAll();
  cluster.partition(['n2', 'n3'], ['n3', 'n4', 'n5']);
  expect(awaitLeaderAmong(cluster, ['n2', 'n3'])).toBe('n3');
});
