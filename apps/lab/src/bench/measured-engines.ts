/** The engines that the benchmarks compare, independent of their message types. */
import type { EngineKind, EngineMessage } from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { type EngineUnderTest, InMemoryCluster } from './in-memory-cluster.js';

/** An engine to measure. */
export interface MeasuredEngine {
  /** Its name in the tables. */
  readonly name: string;
  /** Creates a group whose first node is the leader. */
  newCluster(): InMemoryCluster;
  /** The option `engine` of a node. */
  readonly kind: EngineKind;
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
  return { name, kind, newCluster: () => new InMemoryCluster(engine) };
}
