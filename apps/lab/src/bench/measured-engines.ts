/** The engines that the benchmarks compare, independent of their message types. */
import type { EngineMessage, StateMachine, StateMachineRestore } from '@synod/core';
import type { Replica, ReplicaHost } from '@synod/node';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { type EngineUnderTest, InMemoryCluster } from './in-memory-cluster.js';

/** An engine to measure. */
export interface MeasuredEngine {
  /** Its name in the tables. */
  readonly name: string;
  /** Creates a group whose first node is the leader. */
  newCluster(): InMemoryCluster;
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

/** A state machine that only counts commands, so that only the replication is measured. */
class CommandCounter implements StateMachine<number> {
  #commands = 0;

  apply(): number {
    return ++this.#commands;
  }

  snapshot(): Iterable<Uint8Array> {
    return [new Uint8Array(new Float64Array([this.#commands]).buffer)];
  }

  restore(): StateMachineRestore {
    const bytes: number[] = [];
    return {
      write: (chunk) => {
        bytes.push(...chunk);
      },
      finish: () => {
        this.#commands = new Float64Array(new Uint8Array(bytes).buffer)[0] ?? 0;
      },
    };
  }
}
