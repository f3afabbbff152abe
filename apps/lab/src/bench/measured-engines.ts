/** The engines that the benchmarks compare, independent of their message types. */
import type { EngineKind, EngineMessage } from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import type { Replica, ReplicaHost } from '@synod/replica';
import { CommandCounter } from './command-counter.js';
import { type EngineUnderTest, InMemoryCluster } from './in-memory-cluster.js';

/** A group of three nodes in one thread. */
export type DrivenCluster = Pick<
  InMemoryCluster<EngineMessage>,
  | 'committed'
  | 'committedEverywhere'
  | 'propose'
  | 'settle'
  | 'compact'
  | 'messages'
  | 'messageBytes'
  | 'saves'
  | 'savedEntries'
>;

/** An engine to measure. */
export interface MeasuredEngine {
  /** Its name in the tables. */
  readonly name: string;
  /** Its name in options. */
  readonly kind: EngineKind;
  /** Creates a group whose first node is the leader. */
  newCluster(): DrivenCluster;
  /**
   * Opens a group on a host.
   *
   * @param host - The host.
   */
  openGroup(host: ReplicaHost): Replica<number>;
}

/** All measured engines. Raft is first, because the others are compared with it. */
export const measuredEngines: readonly [MeasuredEngine, ...MeasuredEngine[]] = [
  measured('Raft', 'raft', { create: createRaftEngine, codec: raftMessageCodec }),
  measured('Multi-Paxos', 'paxos', { create: createMultiPaxosEngine, codec: multiPaxosMessageCodec }),
];

function measured<Message extends EngineMessage>(
  name: string,
  kind: EngineKind,
  engine: EngineUnderTest<Message>,
): MeasuredEngine {
  return {
    name,
    kind,
    newCluster: () => new InMemoryCluster(engine),
    openGroup: (host) =>
      host.openGroup({
        createEngine: (start) => engine.create(start),
        codec: engine.codec,
        stateMachine: new CommandCounter(),
        snapshotEveryEntries: 100_000,
      }),
  };
}
