/** Cases about progress on slow disks, during slow snapshot transfers, and while the members change. */
import type { EngineMessage, NodeId } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import {
  awaitLeader,
  type Cluster,
  type ConformanceLimits,
  clusterWithLeader,
  type Engine,
  type EngineCases,
  refusalsOf,
} from './engine-trial.js';

/** Ticks that a save takes, by node. The saves of other nodes are durable at once. */
type SaveTicks = Readonly<Record<NodeId, number>>;

/** A bound for the median failover on healthy disks, in ticks. */
const failoverTicksMax = 25;

/** Cases about progress under unfavourable timing. */
export const progressCases: EngineCases = {
  'elects a leader on disks that are fast enough to keep one': (engine) => {
    const disks: SaveTicks[] = [{ n2: 12, n3: 12 }, { n2: 35, n3: 35 }, { n2: 30 }, { n2: 60 }];
    for (const saveTicks of disks) {
      const cluster = clusterWithLeader(engine);
      cluster.crash('n1');
      electOnSlowDisks(cluster, saveTicks);
      assert(
        cluster.leaders().length > 0,
        `elects a leader if saves take ${JSON.stringify(saveTicks)} ticks`,
      );
    }
  },

  'fails over as fast as before once an election on slow disks has succeeded': (engine) =>
    assertFastElections(engine, (cluster) => {
      cluster.crash('n1');
      cluster.restart('n1');
      electOnSlowDisks(cluster, { n1: 30, n2: 30, n3: 30 });
      repairDisks(cluster);
      cluster.tick(40);
      cluster.crash(awaitLeader(cluster));
    }),

  'elects a leader soon after a long partition, even if elections had failed before it': (engine) =>
    assertFastElections(engine, (cluster) => {
      failElections(cluster, 400);
      cluster.cut('*', '*');
      repairDisks(cluster);
      cluster.tick(400);
      cluster.heal();
    }),

  'elects a leader soon after all disks have hung for a long time': (engine) =>
    assertFastElections(engine, (cluster) => {
      cluster.autoSave = false;
      cluster.propose('n1', 'a');
      cluster.tick(38);
      cluster.crash('n1');
      cluster.tick(400);
      repairDisks(cluster);
    }),

  'elects a leader soon after a voter returns to a node whose elections keep failing': (engine) =>
    assertFastElections(engine, (cluster) => {
      failElections(cluster, Number.POSITIVE_INFINITY);
      cluster.restart('n1');
    }),

  'keeps the entries that a node needs after its snapshot, although that node is silent meanwhile': (
    engine,
  ) => {
    const { cluster, offer } = clusterInTransfer(engine, {});
    writeAndCompact(cluster, 3);
    cluster.receive([offer]);
    const acknowledgements = cluster.network.splice(0);
    writeAndCompact(cluster, 1);
    // `n3` acknowledges the snapshot but still lacks the entries after it, so the leader must continue to keep them.
    cluster.receive([...acknowledgements, ...heartbeatAnswers(cluster)]);
    writeAndCompact(cluster, 2);
    cluster.heal();
    cluster.tick(30);
    const { machineIndex, disk } = cluster.node('n3');
    assert(machineIndex === cluster.node('n1').machineIndex, 'n3 catches up');
    assert(disk.snapshot?.index === engine.codec.offeredSnapshot(offer)?.index, 'n3 needs only one snapshot');
    cluster.isolate('n3');
    writeAndCompact(cluster, 1);
    assert(keptEntries(cluster) === 0, 'nothing is kept for a node that had caught up');
  },

  'keeps the entries after the oldest of several snapshots in transit': (engine) => {
    const cluster = clusterWithLeader(
      engine,
      { retainedEntries: 0 },
      { ids: ['n1', 'n2', 'n3', 'n4', 'n5'] },
    );
    const lagging = ['n4', 'n5'];
    for (const id of lagging) cluster.isolate(id);
    for (const id of lagging) {
      writeAndCompact(cluster, 1);
      cluster.heal();
      cluster.isolate(id === 'n4' ? 'n5' : 'n4');
      interceptOffer(engine, cluster, id);
    }
    writeAndCompact(cluster, 1);
    assert(keptEntries(cluster) === 2, 'both entries that n4 needs are kept');
  },

  'sends no second snapshot for an answer that was sent before the first one arrived': (engine) => {
    const { cluster, offer } = clusterInTransfer(engine, {});
    cluster.heal();
    const olderAnswers = heartbeatAnswers(cluster);
    cluster.receive([offer, ...olderAnswers]);
    assert(
      cluster.network.every((message) => engine.codec.offeredSnapshot(message) === undefined),
      'the snapshot is offered once',
    );
  },

  'keeps no more than retainedBytes for a node that gets a snapshot': (engine) => {
    const { cluster } = clusterInTransfer(engine, { retainedBytes: 3500 });
    for (let round = 0; round < 6; round++) {
      writeAndCompact(cluster, 1);
      assert(keptEntries(cluster) <= 3, 'at most three entries of 1000 bytes are kept');
    }
    assert(keptEntries(cluster) === 0, 'nothing is kept once the node needs another snapshot');
  },

  'keeps no entries for a node whose snapshot was not delivered': (engine) => {
    const { cluster, offer } = clusterInTransfer(engine, {});
    cluster.lose(offer);
    writeAndCompact(cluster, 1);
    assert(keptEntries(cluster) === 0, 'the log is discarded');
  },

  'ends a read that arrives at any moment of a membership change': (engine) => {
    for (const members of ['n1', 'n2', 'n1 (n2)', 'n1 n3'])
      for (let hopsBefore = 0; hopsBefore < 8; hopsBefore++) {
        const cluster = clusterWithLeader(engine, {}, { ids: ['n1', 'n2'], spare: ['n3'] });
        cluster.change('n1', members, 1, true);
        for (let hops = 0; hops < hopsBefore; hops++)
          for (const message of cluster.network.splice(0)) cluster.deliver(message);
        cluster.step('n1', { type: 'read', context: 1, mode: 'index' });
        cluster.tick(30);
        const isRefused = refusalsOf(cluster, 'n1', { type: 'read', context: 1 }).length > 0;
        assert(
          cluster.node('n1').reads.has(1) || isRefused,
          `a read ends if it arrives ${hopsBefore} message delays after the start of a change to ${members}`,
        );
      }
  },
};

/** Runs until there is a leader, but at most 1000 ticks. */
function electOnSlowDisks(cluster: Cluster, saveTicks: SaveTicks): void {
  const disks = Object.entries(saveTicks).map(([id, ticks]) => ({
    node: cluster.node(id),
    ticks,
    waited: 0,
  }));
  for (const { node } of disks) node.autoSave = false;
  for (let ticks = 0; ticks < 1000 && cluster.leaders().length === 0; ticks++) {
    for (const disk of disks) {
      if (disk.node.unsaved.length === 0 || ++disk.waited < disk.ticks) continue;
      disk.waited = 0;
      disk.node.saveOldest();
    }
    cluster.tick();
  }
}

function repairDisks(cluster: Cluster): void {
  cluster.autoSave = true;
  for (const { id, up } of cluster.nodes.values()) if (up) cluster.save(id);
}

/**
 * Makes elections fail repeatedly. `n1` is down, so `n2` needs the vote of `n3`, whose disk is far too slow. `n1` also
 * lacks an entry that the others have committed.
 */
function failElections(cluster: Cluster, saveTicks: number): void {
  cluster.crash('n1');
  cluster.propose(awaitLeader(cluster), 'a');
  cluster.tick(3);
  for (const id of ['n2', 'n3']) {
    cluster.crash(id);
    cluster.restart(id);
  }
  electOnSlowDisks(cluster, { n3: saveTicks });
}

/** Asserts that the median time to an election is short, in clusters that `prepare` leaves without a leader. */
function assertFastElections(engine: Engine, prepare: (cluster: Cluster) => void): void {
  const fastSeeds = [1, 2, 3, 4, 5].filter((seed) => {
    const cluster = clusterWithLeader(engine, {}, { seed });
    prepare(cluster);
    cluster.tick(failoverTicksMax);
    return cluster.leaders().length > 0;
  });
  assert(fastSeeds.length >= 3, `most elections end within ${failoverTicksMax} ticks`);
}

/** Returns a cluster whose leader has offered a snapshot to `n3`, which is then isolated. The offer is still in transit. */
function clusterInTransfer(
  engine: Engine,
  limits: ConformanceLimits,
): { cluster: Cluster; offer: EngineMessage } {
  const cluster = clusterWithLeader(engine, { retainedEntries: 0, ...limits });
  cluster.isolate('n3');
  writeAndCompact(cluster, 1);
  cluster.heal();
  return { cluster, offer: interceptOffer(engine, cluster, 'n3') };
}

/** Runs until the leader offers a snapshot to `id`. Then isolates that node, and returns the undelivered offer. */
function interceptOffer(engine: Engine, cluster: Cluster, id: NodeId): EngineMessage {
  // Cut the links from the other followers, so that the snapshot can come only from the leader.
  for (const peer of cluster.nodes.keys()) if (peer !== 'n1') cluster.cut(peer, id);
  for (let steps = 0; steps < 1000; steps++) {
    const message = cluster.network.shift();
    if (message === undefined) cluster.step('n1', { type: 'tick' });
    else if (engine.codec.offeredSnapshot(message) === undefined) cluster.deliver(message);
    else {
      cluster.isolate(id);
      return message;
    }
  }
  assert(false, 'the leader offers a snapshot to a node that needs discarded entries');
}

/** Passes heartbeats of the leader to all nodes, and returns the answers without delivering them. */
function heartbeatAnswers(cluster: Cluster): EngineMessage[] {
  for (let ticks = 0; ticks < 4; ticks++) cluster.step('n1', { type: 'tick' });
  cluster.receive(cluster.network.splice(0));
  return cluster.network.splice(0);
}

/** In each round, commits a command of 1000 bytes and takes a snapshot on the leader. */
function writeAndCompact(cluster: Cluster, rounds: number): void {
  for (let round = 0; round < rounds; round++) {
    cluster.propose('n1', 'x'.repeat(1000));
    cluster.tick(6);
    cluster.snapshot('n1');
  }
}

/** Returns the number of entries in the leader's log that its snapshot covers. */
function keptEntries(cluster: Cluster): number {
  const { snapshot, firstIndex } = cluster.node('n1').engine.status();
  return snapshot.index + 1 - firstIndex;
}
