/**
 * Generates the tables of the guide "Raft and Multi-Paxos compared" by running the engines. After a change of an
 * engine, update them with `vitest -u`.
 */
import type { EngineMessage } from '@synod/core';
import { describePaxosMessage, describeRaftMessage } from '@synod/dashboard/describe-message';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { describe, expect, it } from 'vitest';
import { expectGeneratedPart } from '../../.config/generated-part.js';
import { TracedCluster, type TracedEngine } from './traced-cluster.js';

const raft = { create: createRaftEngine, codec: raftMessageCodec, words: describeRaftMessage };
const paxos = { create: createMultiPaxosEngine, codec: multiPaxosMessageCodec, words: describePaxosMessage };

describe('the messages of the engines', () => {
  it('in a normal write', () => {
    expectTables('normal-write', normalWrite(raft), normalWrite(paxos));
  });

  it('when the leader fails and one other node has its last value', () => {
    expectTables('leader-loss', leaderLoss(raft), leaderLoss(paxos));
  });

  it('when a partitioned leader returns', () => {
    expectTables('healed-partition', healedPartition(raft), healedPartition(paxos));
  });
});

function expectTables(situation: string, ofRaft: string, ofPaxos: string): void {
  expectGeneratedPart('raft-and-paxos.md', `${situation}-raft`, ofRaft);
  expectGeneratedPart('raft-and-paxos.md', `${situation}-paxos`, ofPaxos);
}

function normalWrite<Message extends EngineMessage>(engine: TracedEngine<Message>): string {
  const traced = new TracedCluster(engine);
  traced.begin();
  traced.note('a client sends the command x to n1');
  traced.cluster.propose('n1', 'x');
  traced.settle();
  expect(traced.hasApplied('x', 'n1', 'n2', 'n3')).toBe(true);
  return traced.table();
}

function leaderLoss<Message extends EngineMessage>(engine: TracedEngine<Message>): string {
  const traced = new TracedCluster(engine);
  const { cluster } = traced;
  cluster.propose('n1', 'y');
  for (const message of cluster.network.splice(0)) if (message.to === 'n2') cluster.deliver(message);
  cluster.crash('n1');
  traced.begin();
  traced.note('n1 has sent y only to n2, and crashes');
  expect(traced.hasApplied('y', 'n2')).toBe(false);
  traced.tickUntil(() => traced.hasApplied('y', 'n2', 'n3'));
  return traced.table();
}

function healedPartition<Message extends EngineMessage>(engine: TracedEngine<Message>): string {
  const traced = new TracedCluster(engine);
  const { cluster } = traced;
  cluster.isolate('n1');
  cluster.propose('n1', 'a');
  cluster.tick(60);
  const [leader, ...others] = cluster.leaders();
  expect(others).toEqual([]);
  if (leader === undefined || leader === 'n1') throw new Error('the two connected nodes have no leader');
  cluster.propose(leader, 'b');
  cluster.deliverAll();
  expect(traced.hasApplied('b', 'n2', 'n3')).toBe(true);
  cluster.heal();
  traced.begin();
  traced.note(
    `n1 has a, which it could not replicate. ${leader} was elected and b is committed. The links are restored`,
  );
  traced.tickUntil(() => traced.hasApplied('b', 'n1'));
  expect(traced.hasApplied('a', 'n1')).toBe(false);
  return traced.table();
}
