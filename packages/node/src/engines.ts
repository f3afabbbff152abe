/**
 * The consensus engines that a node can run. They implement one interface; everything that differs between them is in
 * this file.
 */
import type {
  ConsensusEngine,
  EngineKind,
  EngineMessage,
  EngineStart,
  LogIndex,
  MessageCodec,
} from '@synod/core';
import type { SharedLimits } from '@synod/core/engine-parts';
import { parseChoice } from '@synod/core/toolkit';
import {
  createMultiPaxosEngine,
  formatBallot,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
  restoreMultiPaxosEngine,
} from '@synod/paxos';
import { createRaftEngine, type RaftMessage, raftMessageCodec, restoreRaftEngine } from '@synod/raft';

/** An engine's factory and message codec. */
export interface EngineChoice<Message extends EngineMessage> {
  /** Encodes and decodes the engine's messages. */
  readonly codec: MessageCodec<Message>;
  /**
   * Creates an engine.
   *
   * @param options - Start state, and limits that every engine supports.
   */
  create(options: EngineStart & SharedLimits): ConsensusEngine<Message>;
  /** Creates an engine from a checkpoint of a recording. */
  readonly restore: (checkpoint: Uint8Array) => ConsensusEngine<Message>;
  /** Returns the sender's commit index if a message can carry log entries, and otherwise 0. */
  commitIndexOf(message: Message): LogIndex;
}

const raft = {
  codec: raftMessageCodec,
  create: createRaftEngine,
  restore: restoreRaftEngine,
  commitIndexOf: (message: RaftMessage) => ('entries' in message ? message.commitIndex : 0),
};
const paxos = {
  codec: multiPaxosMessageCodec,
  create: createMultiPaxosEngine,
  restore: restoreMultiPaxosEngine,
  commitIndexOf: (message: MultiPaxosMessage) =>
    'entries' in message || 'votes' in message ? message.decided : 0,
};

/**
 * Calls a function with the engine of the given kind.
 *
 * @throws InvalidArgumentError when there is no such engine.
 */
export function withEngine<Result>(
  kind: EngineKind,
  use: <Message extends EngineMessage>(choice: EngineChoice<Message>) => Result,
): Result {
  return parseChoice(kind, 'engine', ['raft', 'paxos']) === 'raft' ? use(raft) : use(paxos);
}

/**
 * Formats a term with its noun: `term 5` for Raft, `ballot 3.1` for Paxos (round 3 of the first member).
 *
 * @param kind - The engine whose term it is.
 */
export function formatTerm(kind: string | undefined, term: number): string {
  return kind === 'paxos' ? `ballot ${formatBallot(term)}` : `term ${term}`;
}
