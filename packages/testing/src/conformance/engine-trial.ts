/** Types of the engine conformance suite, and functions that create its clusters and make assertions about them. */
import {
  type ConsensusEngine,
  type EngineInput,
  type EngineKind,
  type EngineMessage,
  type EngineStart,
  encodeUtf8,
  type MessageCodec,
  type NodeId,
  type Refusal,
  type RefusalCode,
} from '@synod/core';
import type { LeaseBound } from '@synod/core/toolkit';
import { assert } from '../stepped/contract-check.js';
import { SteppedCluster, type SteppedClusterOptions } from '../stepped/stepped-cluster.js';

/** Engine limits that some test cases set to small values. Omitted limits have the engine's default. */
export interface ConformanceLimits {
  /** Maximum length of a command in bytes. */
  readonly entryBytesMax?: number | undefined;
  /** Maximum total size of uncommitted commands in bytes. */
  readonly uncommittedBytesMax?: number | undefined;
  /** Maximum number of linearizable reads that wait to be answered. */
  readonly pendingReadsMax?: number | undefined;
  /** Maximum number of saves that the engine requests before it waits for one to be confirmed as durable. */
  readonly savesInFlightMax?: number | undefined;
  /** Number of entries that are kept in the log after a snapshot covers them. */
  readonly retainedEntries?: number | undefined;
  /** Maximum bytes of the entries that are kept after a snapshot covers them. */
  readonly retainedBytes?: number | undefined;
  /** Maximum bytes of entries in one save; a longer single entry is saved alone. */
  readonly saveBytesMax?: number | undefined;
  /** Maximum bytes of entries in flight to one node; the latest message may exceed it. */
  readonly bytesInFlightMax?: number | undefined;
  /** Maximum number of entries that a learner may lack when it becomes a voter. */
  readonly promotionLagEntriesMax?: number | undefined;
  /** Turns leader leases on. */
  readonly lease?: LeaseBound | undefined;
}

/** The engine under test. */
export interface EngineUnderTest<Message extends EngineMessage> {
  readonly kind: EngineKind;
  /**
   * Makes an engine.
   *
   * @param limits - Limits; all others have their default.
   */
  createEngine(start: EngineStart, limits: ConformanceLimits): ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
}

/** One test case of a suite. `Result` is a promise for storages and transports. */
export interface ConformanceCase<Result = void> {
  /** The tested requirement, as a phrase that completes a sentence such as "The engine ...". */
  readonly name: string;
  /** Runs the case; fails with a {@link ConformanceError} that describes the failure. Closes what it opened. */
  readonly run: () => Result;
}

/** An engine with any message type. The type does not matter, because the cases do not inspect messages. */
export type Engine = EngineUnderTest<EngineMessage>;
/** A cluster that a test case drives step by step. Like {@link Engine}, it allows any message type. */
export type Cluster = SteppedCluster<EngineMessage>;

/** Test functions by case name. */
export type EngineCases = Readonly<Record<string, (engine: Engine) => void>>;

type ClusterOptions = Omit<SteppedClusterOptions<EngineMessage>, 'create' | 'codec'>;

/** Creates a cluster, by default of three nodes, with given limits. */
export function clusterOf(
  { createEngine, codec }: Engine,
  limits: ConformanceLimits = {},
  options: ClusterOptions = {},
): Cluster {
  return new SteppedCluster({ ...options, codec, create: (start) => createEngine(start, limits) });
}

/** Creates a cluster whose leader is `n1`, and waits until the messages of the election are processed. */
export function clusterWithLeader(
  engine: Engine,
  limits: ConformanceLimits = {},
  options: ClusterOptions = {},
): Cluster {
  const cluster = clusterOf(engine, limits, options);
  cluster.elect('n1');
  cluster.tick(3);
  return cluster;
}

/** Advances the time until there is exactly one leader, and returns that leader. */
export function awaitLeader(cluster: Cluster): NodeId {
  for (let ticks = 0; ticks < 500; ticks++) {
    const [leader] = cluster.leaders();
    if (leader !== undefined && cluster.leaders().length === 1) return leader;
    cluster.tick();
  }
  assert(false, 'a connected majority elects a leader within 500 ticks');
}

/** Proposes one command under a given proposal number. */
export function proposeAs(cluster: Cluster, id: NodeId, proposal: number, text: string): void {
  cluster.step(id, { type: 'propose', commands: [{ proposal, data: encodeUtf8(text) }] });
}

/** Delivers the messages in flight, but not the answers to them. */
export function deliverOnce(cluster: Cluster): void {
  for (const message of cluster.network.splice(0)) cluster.deliver(message);
}

/** Elects a node without advancing the time, so that an isolated old leader still considers itself leader. */
export function electUnnoticed(cluster: Cluster, id: NodeId): void {
  for (const each of cluster.nodes.keys()) cluster.step(each, { type: 'forgetLeader' });
  cluster.elect(id);
}

/** Returns the codes of all refusals of a node, in order and separated by commas. */
export function refusalCodes(cluster: Cluster, id: NodeId): string {
  const codes = cluster.node(id).refused.map(({ code }) => code);
  return codes.join();
}

/** The request that a refusal refers to. */
type Subject = Refusal['subject'];

/** Returns a node's refusals of one request. */
export function refusalsOf(cluster: Cluster, id: NodeId, subject: Subject): readonly Refusal[] {
  return cluster.node(id).refused.filter((refusal) => nameOf(refusal.subject) === nameOf(subject));
}

function nameOf(subject: Subject): string {
  if (subject.type === 'proposal') return `proposal ${subject.proposal}`;
  return subject.type === 'read' ? `read ${subject.context}` : 'transfer';
}

/**
 * Asserts that an input is refused with one of these codes and is guaranteed to have no effect. Returns the refusal.
 */
export function assertRefused(
  cluster: Cluster,
  id: NodeId,
  input: EngineInput<EngineMessage>,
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
export function assertCommands(
  cluster: Cluster,
  expected: readonly string[],
  ids: Iterable<NodeId> = cluster.nodes.keys(),
): void {
  for (const id of ids) {
    const found = cluster.node(id).commands.join(' ');
    assert(found === expected.join(' '), `${id} applies "${expected.join(' ')}", not "${found}"`);
  }
}
