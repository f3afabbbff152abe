/** The engines that the viewer can run, with their codecs and the names that their papers use. */
import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  type EngineKind,
  type MessageCodec,
  type Term,
} from '@synod/core';
import {
  createMultiPaxosEngine,
  formatBallot,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
  restoreMultiPaxosEngine,
} from '@synod/paxos';
import {
  createRaftEngine,
  type RaftMessage,
  type RaftOptions,
  raftMessageCodec,
  restoreRaftEngine,
} from '@synod/raft';
import { describePaxosMessage, describeRaftMessage } from './describe-message.js';

/** A message of either engine. All messages in a trace come from the same engine. */
export type Message = RaftMessage | MultiPaxosMessage;

interface Protocol {
  readonly name: string;
  readonly termNoun: string;
  readonly codec: MessageCodec<Message>;
  createEngine(options: RaftOptions): ConsensusEngine<Message>;
  readonly restore: (checkpoint: Uint8Array) => ConsensusEngine<Message>;
  describe(message: Message): string;
  termNumber(term: Term): string;
}

/** The protocol of each engine. */
export const protocols: Readonly<Record<EngineKind, Protocol>> = {
  raft: {
    name: 'Raft',
    termNoun: 'term',
    codec: raftMessageCodec,
    createEngine: createRaftEngine,
    restore: restoreRaftEngine,
    describe: describeRaftMessage,
    termNumber: String,
  },
  paxos: {
    name: 'Multi-Paxos',
    termNoun: 'ballot',
    codec: multiPaxosMessageCodec,
    createEngine: createMultiPaxosEngine,
    restore: restoreMultiPaxosEngine,
    describe: describePaxosMessage,
    termNumber: formatBallot,
  },
};

/** Encodes and decodes a message, as the network would. This drops fields that are not sent, such as proposal ids. */
export function throughCodec(engine: EngineKind, message: Message): Message {
  const { codec } = protocols[engine];
  const writer = new ByteWriter();
  codec.encode(message, writer);
  return codec.decode(new ByteReader(writer.copy()), message.from, message.to);
}

/** Returns whether a message is a heartbeat or its answer. */
export function isHeartbeat({ type }: Message): boolean {
  return type === 'heartbeat' || type === 'heartbeatAnswer';
}

/** Returns the type of a message in words, such as `append entries`. */
export function messageName(message: Message): string {
  const name = inWords(message.type);
  return 'preVote' in message && message.preVote ? name.replace('vote', 'pre-vote') : name;
}

/** Converts a name in camel case to words. */
export function inWords(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}
