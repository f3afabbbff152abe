/** Both engines, for tests of the runtime that are independent of the engine. */
import type { ConsensusEngine, EngineMessage, EngineStart, MessageCodec } from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import type { GroupOptions, Replica, ReplicaHost } from '../src/replica/index.js';
import { type Count, Counter } from './counter.js';

/** Options that both engines have. */
export interface EngineLimits {
  readonly electionTicks?: number;
  readonly retainedEntries?: number;
  readonly lease?: { readonly driftTicks: number };
}

/** Options of a group that tests change. */
export type GroupSettings = Pick<GroupOptions<never, never>, 'snapshotEveryEntries' | 'skipCommands'>;

/** An engine with its codec. */
export interface EngineUnderTest {
  /** Opens a replica with this engine. */
  open(
    host: ReplicaHost,
    limits?: EngineLimits,
    counter?: Counter,
    group?: GroupSettings,
  ): { readonly replica: Replica<Count>; readonly counter: Counter };
}

function engineUnderTest<Message extends EngineMessage>(
  create: (options: EngineStart & EngineLimits) => ConsensusEngine<Message>,
  codec: MessageCodec<Message>,
): EngineUnderTest {
  return {
    open(host, limits = {}, counter = new Counter(), group = {}) {
      const createEngine = (start: EngineStart) => create({ ...start, ...limits });
      return { counter, replica: host.openGroup({ createEngine, codec, stateMachine: counter, ...group }) };
    },
  };
}

/** The engines by name. */
export const engines = {
  raft: engineUnderTest(createRaftEngine, raftMessageCodec),
  paxos: engineUnderTest(createMultiPaxosEngine, multiPaxosMessageCodec),
} as const;

/** Names of the engines. */
export const engineNames = ['raft', 'paxos'] as const;
