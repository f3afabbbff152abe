/** The engines that the benchmarks compare, independent of their message types. */
import type { EngineMessage } from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import type { Replica, ReplicaHost } from '@synod/replica';
import { CommandCounter, type EngineUnderTest, InMemoryCluster } from './in-memory-cluster.js';

/** An engine to measure. */
export interface MeasuredEngine {
  /** Its name in the tables. */
  readonly name: string;
  /** Creates a group whose first node is the leader. */
  newCluster(): InMemoryCluster<EngineMessage>;
  /** Opens a group on a host. */
  openGroup(host: ReplicaHost): Replica<number>;
}

/** All measured engines. Raft is first, because the others are compared with it. */
export const measuredEngines: readonly [MeasuredEngine, ...MeasuredEngine[]] = [
  measured('Raft', { create: createRaftEngine, codec: raftMessageCodec }),
  measured('Multi-Paxos', { create: createMultiPaxosEngine, codec: multiPaxosMessageCodec }),
];

function measured<Message extends EngineMessage>(
  name: string,
  engine: EngineUnderTest<Message>,
): MeasuredEngine {
  return {
    name,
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
