/** Raft with the register state machine, for the tests of this package. */
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import {
  type EngineUnderTest,
  type RegisterAnswer,
  type RegisterMachine,
  type RegisterRequest,
  registerWorkload,
  type Subject,
} from '@synod/testing/simulation';

export const raft: EngineUnderTest<RaftMessage> = {
  create: (start) => createRaftEngine({ ...start, retainedEntries: 100 }),
  codec: raftMessageCodec,
  electsByLog: true,
};

export const registersOnRaft: Subject<RaftMessage, RegisterMachine, RegisterRequest, RegisterAnswer> = {
  engine: raft,
  workload: registerWorkload(),
};
