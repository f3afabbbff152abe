/** Both engines, for tests of the node that are independent of the engine. */
import type { ConsensusEngine, EngineMessage, EngineStart, MessageCodec } from '@synod/core';
import { createMultiPaxosEngine, type MultiPaxosLimits, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, type RaftLimits, raftMessageCodec } from '@synod/raft';

/** Options of the engines. */
export type EngineLimits = RaftLimits & MultiPaxosLimits;

/** An engine with its codec. */
export interface TestEngine {
  createEngine(start: EngineStart): ConsensusEngine<EngineMessage>;
  readonly codec: MessageCodec<EngineMessage>;
}

/** The engines by name. */
export const engines = {
  raft: (limits: RaftLimits = {}): TestEngine => ({
    createEngine: (start) => createRaftEngine({ ...start, ...limits }),
    codec: raftMessageCodec,
  }),
  paxos: (limits: MultiPaxosLimits = {}): TestEngine => ({
    createEngine: (start) => createMultiPaxosEngine({ ...start, ...limits }),
    codec: multiPaxosMessageCodec,
  }),
} as const;

/** Names of the engines. */
export const engineNames = ['raft', 'paxos'] as const;
