/**
 * The consensus engines that a node can run. They implement one interface; everything that differs between them is in
 * this file.
 */
import {
  type ConsensusEngine,
  type EngineKind,
  type EngineMessage,
  type EngineStart,
  InvalidArgumentError,
  type LogIndex,
  type MessageCodec,
} from '@synod/core';
import type { SharedLimits } from '@synod/core/engine-parts';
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

/** A function that works with any engine. */
export type EngineUse<Result> = <Message extends EngineMessage>(choice: EngineChoice<Message>) => Result;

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
 * @param use - The function.
 */
export function withEngine<Result>(kind: EngineKind, use: EngineUse<Result>): Result {
  return kind === 'raft' ? use(raft) : use(paxos);
}

/**
 * Parses the name of an engine.
 *
 * @param text - Text from the command line.
 * @throws InvalidArgumentError when there is no engine with this name.
 */
export function parseEngineKind(text: string): EngineKind {
  if (text === 'raft' || text === 'paxos') return text;
  throw new InvalidArgumentError(`--engine is ${JSON.stringify(text)}: it must be raft or paxos`);
}

/**
 * Formats a term with its noun: `term 5` for Raft, `ballot 3.1` for Paxos (round 3 of the first member).
 *
 * @param kind - The engine whose term it is.
 */
export function formatTerm(kind: string | undefined, term: number): string {
  return kind === 'paxos' ? `ballot ${formatBallot(term)}` : `term ${term}`;
}
