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
import type { SharedLimits } from '@synod/core/toolkit';
import { parseChoice } from '@synod/core/toolkit';
import type { MultiPaxosMessage } from '@synod/paxos';
import type { RaftMessage } from '@synod/raft';
import { loadCode } from '../tasks/load-code.js';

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
  /** Creates an engine from a checkpoint: the engine's state as saved in a recording of a node. */
  readonly restore: (checkpoint: Uint8Array) => ConsensusEngine<Message>;
  /** Returns the sender's commit index if a message can carry log entries, and otherwise 0. */
  commitIndexOf(message: Message): LogIndex;
}

const loaded: { [Kind in EngineKind]?: EngineChoice<EngineMessage> } = {};

/**
 * Loads and caches the code of an engine. The first call for each engine waits for real I/O, so a simulation makes that
 * call before it starts its virtual clock.
 *
 * @throws InvalidArgumentError when there is no such engine.
 */
export async function loadEngine(kind: EngineKind): Promise<EngineChoice<EngineMessage>> {
  const load = parseChoice(kind, 'engine', ['raft', 'paxos']) === 'raft' ? loadRaft : loadPaxos;
  loaded[kind] ??= await loadCode<EngineChoice<EngineMessage>>(kind, load, 8);
  return loaded[kind];
}

async function loadRaft(): Promise<EngineChoice<RaftMessage>> {
  const { createRaftEngine, raftMessageCodec, restoreRaftEngine } = await import('@synod/raft');
  return {
    codec: raftMessageCodec,
    create: createRaftEngine,
    restore: restoreRaftEngine,
    commitIndexOf: (message) => ('entries' in message ? message.commitIndex : 0),
  };
}

async function loadPaxos(): Promise<EngineChoice<MultiPaxosMessage>> {
  const { createMultiPaxosEngine, multiPaxosMessageCodec, restoreMultiPaxosEngine } = await import(
    '@synod/paxos'
  );
  return {
    codec: multiPaxosMessageCodec,
    create: createMultiPaxosEngine,
    restore: restoreMultiPaxosEngine,
    commitIndexOf: (message) => ('entries' in message || 'votes' in message ? message.decided : 0),
  };
}
