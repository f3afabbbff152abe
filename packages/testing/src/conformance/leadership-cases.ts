/** Cases about elections, refusals by followers, reads, and leadership transfers. */
import type { EngineMessage, LogIndex } from '@synod/core';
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
  refusalsOf,
} from './trial.js';

/** Returns the cases about leadership. */
export function leadershipCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  return [
    { name: 'elects a leader and keeps it', run: () => electsStableLeader(engine) },
    { name: 'becomes leader when requested to campaign', run: () => campaigns(engine) },
    { name: 'elects another leader when the leader fails', run: () => replacesLeader(engine) },
    { name: 'answers each proposal once, even if its leader fails', run: () => settlesOnce(engine) },
    { name: 'names the leader when a follower refuses a proposal', run: () => namesLeader(engine) },
    { name: 'includes all earlier commits in reads on every node', run: () => readsOnEveryNode(engine) },
    { name: 'confirms no read on a leader that was replaced', run: () => readsNothingStale(engine) },
    { name: 'transfers the leadership on request', run: () => transfersLeadership(engine) },
    { name: 'continues to work after forgetLeader', run: () => forgetsLeader(engine) },
  ];
}

function electsStableLeader<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterOf(engine);
  const leader = awaitLeader(cluster);
  cluster.tick(5);
  const { term } = cluster.node(leader);
  cluster.tick(300);
  assert(cluster.leaders().join() === leader, `${leader} remains leader without faults`);
  assert(cluster.node(leader).term === term, 'the term does not change without faults');
  for (const id of cluster.nodes.keys())
    assert(cluster.node(id).engine.status().leader === leader, `${id} knows the leader ${leader}`);
}

function campaigns<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterOf(engine);
  cluster.step('n3', { type: 'campaign' });
  cluster.deliverAll();
  assert(
    cluster.leaders().join() === 'n3',
    'a node that is requested to campaign without a leader is elected',
  );
}

function replacesLeader<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  proposeAs(cluster, 'n1', 1, 'before');
  cluster.deliverAll();
  cluster.crash('n1');
  const next = awaitLeader(cluster);
  proposeAs(cluster, next, 2, 'after');
  cluster.tick(5);
  assertCommands(cluster, ['before', 'after'], ['n2', 'n3']);
  cluster.restart('n1');
  cluster.tick(100);
  assertCommands(cluster, ['before', 'after']);
}

function settlesOnce<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.isolate('n1');
  proposeAs(cluster, 'n1', 7, 'lost or not');
  cluster.tick(200);
  cluster.heal();
  cluster.tick(200);
  const leader = awaitLeader(cluster);
  proposeAs(cluster, leader, 8, 'goes on');
  cluster.tick(20);
  const applied = cluster.node('n1').answered(7) === undefined ? 0 : 1;
  const refused = refusalsOf(cluster, 'n1', { type: 'proposal', proposal: 7 });
  assert(
    applied + refused.length === 1,
    `a proposal has one result: it was applied ${applied} and refused ${refused.length} times`,
  );
  const isThere = cluster.node(leader).commands.includes('lost or not');
  const isDefinite = refused.some(({ effect }) => effect === 'none');
  assert(!(isThere && isDefinite), 'a proposal that was refused with effect none is never applied');
}

function namesLeader<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const input = { type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] } as const;
  const subject = { type: 'proposal', proposal: 1 } as const;
  const { leader } = assertRefused(cluster, 'n2', input, subject, ['NOT_LEADER']);
  assert(leader === 'n1', `a follower's refusal names n1 as the leader, not ${leader}`);
  const alone = clusterOf(engine);
  assertRefused(alone, 'n1', input, subject, ['NO_LEADER']);
}

function readsOnEveryNode<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  proposeAs(cluster, 'n1', 1, 'x');
  cluster.deliverAll();
  const index = cluster.node('n1').answered(1) ?? Number.POSITIVE_INFINITY;
  for (const mode of ['index', 'lease'] as const)
    for (const id of cluster.nodes.keys()) {
      const context = mode === 'index' ? 1 : 2;
      cluster.step(id, { type: 'read', context, mode });
      cluster.deliverAll();
      assertRead(cluster, id, context, index);
    }
}

function assertRead<Message extends EngineMessage>(
  cluster: EngineCluster<Message>,
  id: string,
  context: number,
  least: LogIndex,
): void {
  const index = cluster.node(id).reads.get(context);
  assert(index !== undefined, `a read on ${id} is confirmed while a quorum is reachable`);
  assert(
    index >= least,
    `a read on ${id} waits for index ${least}, which was committed before, not only for ${index}`,
  );
}

function readsNothingStale<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.isolate('n1');
  cluster.tick(100);
  const next = cluster.leaders().find((id) => id !== 'n1');
  assert(next !== undefined, 'the other nodes elect a leader when theirs is partitioned');
  proposeAs(cluster, next, 1, 'new');
  cluster.tick(5);
  cluster.step('n1', { type: 'read', context: 9, mode: 'index' });
  cluster.tick(200);
  assert(!cluster.node('n1').reads.has(9), 'a replaced leader confirms no read');
  const refused = refusalsOf(cluster, 'n1', { type: 'read', context: 9 });
  assert(
    refused.length === 1,
    `a read that cannot be confirmed is refused once, not ${refused.length} times`,
  );
}

function transfersLeadership<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const input = { type: 'transferLeadership', to: 'n3' } as const;
  const subject = { type: 'transfer' } as const;
  if (engine.lacks?.includes('transferLeadership') === true) {
    assertRefused(cluster, 'n1', input, subject, ['UNSUPPORTED']);
    return;
  }
  assertRefused(cluster, 'n2', input, subject, ['NOT_LEADER']);
  assertRefused(cluster, 'n1', { type: 'transferLeadership', to: 'n9' }, subject, ['INVALID']);
  cluster.step('n1', input);
  cluster.deliverAll();
  cluster.tick(2);
  assert(cluster.leaders().join() === 'n3', 'the leadership is transferred to the given node');
}

function forgetsLeader<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'forgetLeader' });
  cluster.tick(20);
  const leader = awaitLeader(cluster);
  proposeAs(cluster, leader, 1, 'x');
  cluster.tick(5);
  assertCommands(cluster, ['x']);
}
