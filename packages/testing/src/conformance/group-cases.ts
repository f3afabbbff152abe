/** Cases about nodes that disagree about the founding members or the lease terms. Such nodes must never form a quorum. */
import { createMembership, type EngineStart, type NodeId } from '@synod/core';
import { isRefused } from '../refused-start.js';
import { assert } from '../stepped/contract-check.js';
import { SteppedCluster } from '../stepped/stepped-cluster.js';
import {
  assertCommands,
  awaitLeader,
  type Cluster,
  type ConformanceLimits,
  clusterOf,
  clusterWithLeader,
  type Engine,
  type EngineCases,
} from './engine-trial.js';

const longerList = createMembership(['n1', 'n2', 'n3', 'n4', 'n5']);

/** Cases about restarts with edited options, and about messages of other groups. */
export const groupCases: EngineCases = {
  'refuses a restart with other founders, with a log or only a snapshot': (engine) => {
    const cluster = clusterWithLeader(engine, { retainedEntries: 0 });
    cluster.propose('n1', 'x');
    cluster.tick(3);
    cluster.snapshot('n2');
    const swapped = createMembership(['n2', 'n1', 'n3']);
    for (const id of ['n1', 'n2'])
      for (const membership of [longerList, createMembership([id]), swapped])
        assert(
          refuses(engine, { id, membership, recovered: cluster.node(id).disk.recover(), seed: 1 }),
          `${id} refuses a restart with the founders ${membership.members.map((member) => member.id)}`,
        );
  },

  'restarts with other addresses of its founders': (engine) => {
    const { engine: node, disk } = clusterWithLeader(engine).node('n1');
    const members = node.status().membership.members.map((member) => ({ ...member, address: 'ws://moved' }));
    const membership = { members, outgoingVoters: [] };
    assert(!refuses(engine, { id: 'n1', membership, recovered: disk.recover(), seed: 1 }), 'it starts');
  },

  'lets a node correct its founders before it has voted or stored an entry': (engine) => {
    const recovered = clusterOf(engine).node('n1').disk.recover();
    assert(!refuses(engine, { id: 'n1', membership: longerList, recovered, seed: 1 }), 'it starts');
  },

  'ignores a node with other founders, says so, and accepts it after a correction': (engine) => {
    const cluster = clusterWithEditedNode(engine, { retainedEntries: 0 }, (start, limits) => [
      { ...start, membership: createMembership(['n1', 'n3']) },
      limits,
    ]);
    assertIgnoredUntilRestart(cluster);
  },

  'ignores a node with other lease terms, says so, and accepts it after a correction': (engine) => {
    const cluster = clusterWithEditedNode(engine, { retainedEntries: 0 }, (start, limits) => [
      start,
      { ...limits, lease: { driftTicks: 2 } },
    ]);
    assertIgnoredUntilRestart(cluster);
  },

  'does not adopt the term of another group': (engine) => {
    const other = clusterWithLeader(engine, {}, { ids: ['n1', 'n2'] });
    for (const id of ['n2', 'n1']) {
      other.step(awaitLeader(other), { type: 'transferLeadership', to: id });
      other.tick(3);
    }
    other.propose('n1', 'foreign');
    const cluster = clusterWithLeader(engine);
    const { term } = cluster.node('n2');
    cluster.receive(other.network);
    assert(other.network.length > 0 && other.node('n1').term > term, 'the other group has a higher term');
    assert(cluster.node('n2').term === term, 'the node keeps its term');
  },
};

function refuses({ createEngine }: Engine, start: EngineStart): boolean {
  return isRefused(() => createEngine(start, {}));
}

/** Creates a cluster in which the first start of `n3` has edited options. */
function clusterWithEditedNode(
  { createEngine, codec }: Engine,
  limits: ConformanceLimits,
  edit: (start: EngineStart, limits: ConformanceLimits) => [EngineStart, ConformanceLimits],
): Cluster {
  return new SteppedCluster({
    codec,
    create: (start, restarts) =>
      start.id === 'n3' && restarts === 0
        ? createEngine(...edit(start, limits))
        : createEngine(start, limits),
  });
}

function assertIgnoredUntilRestart(cluster: Cluster): void {
  const ignoredBy = (id: NodeId) =>
    (cluster.node(id).engine.status().foreignPeers ?? []).map((peer) => peer.id);
  const leader = awaitLeader(cluster);
  cluster.propose(leader, 'x');
  cluster.tick(3);
  cluster.snapshot(leader);
  cluster.tick(60);
  const { disk, term } = cluster.node('n3');
  assert(term === 0 && disk.entries.size === 0, 'n3 adopts no term and stores no entry');
  assert(disk.snapshot === undefined, 'n3 gets no snapshot');
  assert(ignoredBy('n3').includes(leader), 'the status of n3 names the leader in foreignPeers');
  assert(ignoredBy(leader).join() === 'n3', 'the status of the leader names n3 in foreignPeers');

  cluster.restart('n3');
  cluster.tick(60);
  cluster.propose(leader, 'y');
  cluster.tick(3);
  assertCommands(cluster, ['y'], ['n3']);
  assert(ignoredBy(leader).length === 0, 'the status of the leader no longer names n3');
}
