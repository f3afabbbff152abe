/** Cases about restarts, snapshots and limits. */
import { createMembership, type EngineMessage } from '@synod/core';
import { assert } from './contract-check.js';
import type { EngineCluster } from './engine-cluster.js';
import type { ConformanceCase, EngineUnderTest } from './engine-under-test.js';
import {
  assertCommands,
  assertRefused,
  awaitLeader,
  clusterOf,
  clusterWithLeader,
  proposeAs,
} from './trial.js';

/** Returns the cases about recovery, snapshots and refused requests. */
export function logCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  return [
    { name: 'recovers from its disk and applies its log again', run: () => recovers(engine) },
    {
      name: 'keeps its term after a crash at any time during an election',
      run: () => remembersTerm(engine),
    },
    {
      name: 'loses no acknowledged entries when all nodes lose their unsaved data',
      run: () => survivesPowerLoss(engine),
    },
    {
      name: 'restores its state machine from its own snapshot after a restart',
      run: () => restoresOwnSnapshot(engine),
    },
    {
      name: 'sends a snapshot to a node that needs discarded entries',
      run: () => installsSnapshot(engine),
    },
    { name: 'offers an undelivered snapshot again', run: () => offersAgain(engine) },
    { name: 'refuses commands that are too large, and too many commands', run: () => refusesTooMuch(engine) },
  ];
}

/**
 * Checks that a restart would not lower a node's term. The check is repeated after every message of an election.
 */
function remembersTerm<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterOf(engine);
  cluster.step('n1', { type: 'campaign' });
  for (let messages = 0; messages < 1000; messages++) {
    const message = cluster.network.shift();
    if (message === undefined) break;
    cluster.deliver(message);
    for (const { id, disk, term } of cluster.nodes.values()) {
      const start = { id, group: 0, membership: createMembership(['n1', 'n2', 'n3']), seed: 1 };
      const recovered = engine.createEngine({ ...start, recovered: disk.recover() }, {}).status().term;
      assert(recovered >= term, `${id} still has term ${term} after a crash, not ${recovered}`);
    }
  }
  assert(cluster.leaders().join() === 'n1', 'n1 is elected within the time limit');
}

function recovers<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.tick(5);
  for (const id of cluster.nodes.keys()) {
    cluster.crash(id);
    cluster.restart(id);
    cluster.tick(50);
  }
  awaitLeader(cluster);
  cluster.tick(20);
  assertCommands(cluster, ['a', 'b', 'c']);
}

function survivesPowerLoss<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.propose('n1', 'saved');
  cluster.deliverAll();
  cluster.autoSave = false;
  cluster.propose('n1', 'not saved');
  cluster.deliverAll();
  for (const id of cluster.nodes.keys()) cluster.crash(id);
  cluster.autoSave = true;
  for (const id of cluster.nodes.keys()) cluster.restart(id);
  const leader = awaitLeader(cluster);
  proposeAs(cluster, leader, 9, 'after');
  cluster.tick(20);
  assertCommands(cluster, ['saved', 'after']);
}

function restoresOwnSnapshot<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine, { retainedEntries: 0 });
  cluster.propose('n1', 'a', 'b');
  cluster.tick(5);
  cluster.snapshot('n2');
  const { snapshot } = cluster.node('n2').disk;
  assert(snapshot !== undefined, 'the node has a snapshot of its state machine');
  cluster.propose('n1', 'c');
  cluster.tick(5);
  cluster.crash('n2');
  cluster.restart('n2');
  assert(
    cluster.node('n2').machineIndex >= snapshot.index,
    'an engine that recovers from a snapshot requests its installation in the first effects',
  );
  cluster.tick(20);
  assertCommands(cluster, ['c'], ['n2']);
}

/** Creates a cluster in which `n3` lacks entries that the others have already replaced by a snapshot. */
function clusterWithLaggard<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): EngineCluster<Message> {
  const cluster = clusterWithLeader(engine, { retainedEntries: 0 });
  cluster.isolate('n3');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.deliverAll();
  cluster.tick(3);
  for (const id of ['n1', 'n2']) cluster.snapshot(id);
  cluster.propose('n1', 'd');
  cluster.deliverAll();
  cluster.heal();
  return cluster;
}

function installsSnapshot<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLaggard(engine);
  cluster.tick(60);
  assertCommands(cluster, ['d'], ['n3']);
  assert(cluster.node('n3').disk.snapshot !== undefined, 'n3 received a snapshot');
  cluster.crash('n3');
  cluster.restart('n3');
  cluster.tick(60);
  assertCommands(cluster, ['d'], ['n3']);
}

function offersAgain<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLaggard(engine);
  let lost = 0;
  for (let ticks = 0; ticks < 60 && lost < 2; ticks++) {
    for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick' });
    for (let hops = 0; hops < 10; hops++)
      for (const message of cluster.network.splice(0)) {
        if (engine.codec.offeredSnapshot(message) === undefined) cluster.deliver(message);
        else if (lost++ >= 0) cluster.lose(message);
      }
  }
  assert(lost >= 2, 'an undelivered snapshot is offered again');
  cluster.tick(60);
  assertCommands(cluster, ['d'], ['n3']);
}

function refusesTooMuch<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine, {
    entryBytesMax: 100,
    uncommittedBytesMax: 400,
    pendingReadsMax: 2,
  });
  cluster.isolate('n1');
  const propose = (proposal: number, bytes: number) =>
    ({ type: 'propose', commands: [{ proposal, data: new Uint8Array(bytes) }] }) as const;
  assertRefused(cluster, 'n1', propose(1, 101), { type: 'proposal', proposal: 1 }, ['TOO_LARGE']);
  for (let proposal = 2; proposal < 12; proposal++) cluster.step('n1', propose(proposal, 100));
  assertRefused(cluster, 'n1', propose(12, 100), { type: 'proposal', proposal: 12 }, ['OVERLOADED']);
  for (let context = 1; context < 10; context++) cluster.step('n1', { type: 'read', context, mode: 'index' });
  const input = { type: 'read', context: 10, mode: 'index' } as const;
  assertRefused(cluster, 'n1', input, { type: 'read', context: 10 }, ['OVERLOADED']);
}
