/** Helpers for the engine conformance tests. They create clusters and make assertions about them. */
import {
  type EngineInput,
  type EngineMessage,
  encodeUtf8,
  type NodeId,
  type Refusal,
  type RefusalCode,
} from '@synod/core';
import { assert } from './contract-check.js';
import { EngineCluster, type EngineClusterOptions } from './engine-cluster.js';
import type { ConformanceLimits, EngineUnderTest } from './engine-under-test.js';

/** Creates a cluster, by default of three nodes, with given limits. */
export function clusterOf<Message extends EngineMessage>(
  { createEngine, codec }: EngineUnderTest<Message>,
  limits: ConformanceLimits = {},
  options: Omit<EngineClusterOptions<Message>, 'create' | 'codec'> = {},
): EngineCluster<Message> {
  return new EngineCluster({ ...options, codec, create: (start) => createEngine(start, limits) });
}

/** Creates a cluster whose leader is `n1`, and waits until the messages of the election are processed. */
export function clusterWithLeader<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
  limits: ConformanceLimits = {},
  options: Omit<EngineClusterOptions<Message>, 'create' | 'codec'> = {},
): EngineCluster<Message> {
  const cluster = clusterOf(engine, limits, options);
  cluster.elect('n1');
  cluster.tick(3);
  return cluster;
}

/** Advances the time until there is exactly one leader, and returns that leader. */
export function awaitLeader<Message extends EngineMessage>(cluster: EngineCluster<Message>): NodeId {
  for (let ticks = 0; ticks < 500; ticks++) {
    const [leader] = cluster.leaders();
    if (leader !== undefined && cluster.leaders().length === 1) return leader;
    cluster.tick();
  }
  assert(false, 'a connected majority elects a leader within 500 ticks');
}

/** Proposes one command under a given proposal number. */
export function proposeAs<Message extends EngineMessage>(
  cluster: EngineCluster<Message>,
  id: NodeId,
  proposal: number,
  text: string,
): void {
  cluster.step(id, { type: 'propose', commands: [{ proposal, data: encodeUtf8(text) }] });
}

/** The request that a refusal refers to. */
export type Subject = Refusal['subject'];

/** Returns a node's refusals of one request. */
export function refusalsOf<Message extends EngineMessage>(
  cluster: EngineCluster<Message>,
  id: NodeId,
  subject: Subject,
): readonly Refusal[] {
  return cluster.node(id).refused.filter((refusal) => sameSubject(refusal.subject, subject));
}

function sameSubject(left: Subject, right: Subject): boolean {
  if (left.type === 'proposal') return right.type === 'proposal' && left.proposal === right.proposal;
  if (left.type === 'read') return right.type === 'read' && left.context === right.context;
  return right.type === 'transfer';
}

/**
 * Asserts that an input is refused with one of these codes and is guaranteed to have no effect. Returns the refusal.
 */
export function assertRefused<Message extends EngineMessage>(
  cluster: EngineCluster<Message>,
  id: NodeId,
  input: EngineInput<Message>,
  subject: Subject,
  codes: readonly RefusalCode[],
): Refusal {
  cluster.step(id, input);
  const [refusal, ...more] = refusalsOf(cluster, id, subject);
  const what = `${input.type} at ${id}`;
  assert(refusal !== undefined, `${what} is refused immediately`);
  assert(more.length === 0, `${what} is refused once, not ${more.length + 1} times`);
  assert(codes.includes(refusal.code), `${what} is refused with ${codes.join(' or ')}, not ${refusal.code}`);
  assert(refusal.effect === 'none', `the refusal of ${what} has effect none`);
  assert(refusal.reason.length > 0, `the refusal of ${what} has a reason`);
  return refusal;
}

/** Asserts that all given nodes have applied exactly these commands, in this order, since their last start. */
export function assertCommands<Message extends EngineMessage>(
  cluster: EngineCluster<Message>,
  expected: readonly string[],
  ids: Iterable<NodeId> = cluster.nodes.keys(),
): void {
  for (const id of ids) {
    const found = cluster.node(id).commands.join(' ');
    assert(found === expected.join(' '), `${id} applies "${expected.join(' ')}", not "${found}"`);
  }
}
