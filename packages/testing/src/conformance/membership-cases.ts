/** Cases about membership changes. */
import type { EngineMessage, MembershipChange } from '@synod/core';
import { assert } from './contract-check.js';
import { membersOf } from './engine-node.js';
import type { ConformanceCase, EngineUnderTest } from './engine-under-test.js';
import {
  assertCommands,
  assertRefused,
  awaitLeader,
  clusterOf,
  clusterWithLeader,
  proposeAs,
} from './trial.js';

/** Returns the cases about adding, promoting and removing members. */
export function membershipCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  if (engine.lacks?.includes('changeMembership') === true)
    return [{ name: 'refuses membership changes as UNSUPPORTED', run: () => refusesAll(engine) }];
  return [
    { name: 'adds a node as a learner, then makes it a voter', run: () => addsMember(engine) },
    { name: 'removes a node, and does not need it in quorums any more', run: () => removesVoter(engine) },
    { name: 'continues after the leader is removed', run: () => removesLeader(engine) },
    { name: 'refuses changes that are invalid or too early', run: () => refusesUnsafe(engine) },
    { name: 'does not let a learner vote or lead', run: () => learnersDecideNothing(engine) },
  ];
}

function asking(change: MembershipChange, proposal: number) {
  return { type: 'changeMembership', change, proposal } as const;
}

function refusesAll<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const input = asking({ target: membersOf('n1 n2') }, 1);
  assertRefused(cluster, 'n1', input, { type: 'proposal', proposal: 1 }, ['UNSUPPORTED']);
}

function addsMember<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine, {}, { spare: ['n4'] });
  cluster.propose('n1', 'x');
  cluster.deliverAll();
  cluster.change('n1', 'n1 n2 n3 (n4)', 11);
  cluster.tick(20);
  assert(cluster.node('n1').answered(11) !== undefined, 'a change is answered after it is complete');
  assertCommands(cluster, ['x']);
  cluster.change('n1', 'n1 n2 n3 n4', 12);
  cluster.tick(20);
  assert(cluster.node('n1').answered(12) !== undefined, 'a learner that has caught up can become a voter');
  for (const { id, members } of cluster.nodes.values())
    assert(members === 'n1 n2 n3 n4', `the members on ${id} are n1 n2 n3 n4, not ${members}`);
}

function removesVoter<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.change('n1', 'n1 n2', 11);
  cluster.tick(20);
  assert(cluster.node('n1').answered(11) !== undefined, 'a voter can be removed');
  cluster.crash('n3');
  cluster.propose('n1', 'x');
  cluster.tick(20);
  assertCommands(cluster, ['x'], ['n1', 'n2']);
  cluster.crash('n2');
  cluster.propose('n1', 'y');
  cluster.tick(3);
  assertCommands(cluster, ['x'], ['n1']);
}

function removesLeader<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.change('n1', 'n2 n3', 11);
  cluster.tick(100);
  const leader = awaitLeader(cluster);
  assert(leader !== 'n1', 'a removed node is not the leader');
  cluster.crash('n1');
  proposeAs(cluster, leader, 1, 'x');
  cluster.tick(20);
  assertCommands(cluster, ['x'], ['n2', 'n3']);
}

function refusesUnsafe<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine, {}, { spare: ['n4'] });
  const refuse = (
    change: MembershipChange,
    proposal: number,
    ...codes: Parameters<typeof assertRefused>[4]
  ) => assertRefused(cluster, 'n1', asking(change, proposal), { type: 'proposal', proposal }, codes);
  refuse({ target: membersOf('(n1) (n2)') }, 1, 'INVALID');
  refuse({ target: { ...membersOf('n1 n2'), outgoingVoters: ['n3'] } }, 2, 'INVALID');
  refuse({ target: membersOf('n1 n2 n3 n4') }, 3, 'NOT_READY');
  refuse({ target: membersOf('n1 n2'), ifMembershipIndex: 1_000_000 }, 4, 'CONFLICT');
  const follower = asking({ target: membersOf('n1 n2') }, 5);
  assertRefused(cluster, 'n2', follower, { type: 'proposal', proposal: 5 }, ['NOT_LEADER']);
  cluster.isolate('n1');
  cluster.change('n1', 'n1 n2 n3 (n4)', 6);
  refuse({ target: membersOf('n1 n2') }, 7, 'NOT_READY');
}

function learnersDecideNothing<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterOf(engine, {}, { spare: ['n4'] });
  cluster.elect('n1');
  cluster.tick(3);
  cluster.change('n1', 'n1 n2 n3 (n4)', 11);
  cluster.tick(20);
  for (const id of ['n2', 'n3']) cluster.crash(id);
  cluster.propose('n1', 'x');
  cluster.deliverAll();
  assertCommands(cluster, [], ['n1']);
  cluster.crash('n1');
  cluster.step('n4', { type: 'campaign' });
  cluster.tick(100);
  assert(
    cluster.leaders().length === 0,
    'a learner does not become leader, even if it is requested to campaign',
  );
}
