/** The engines that the viewer can run, with their codecs and the names that their papers use. */
import type { ConsensusEngine, EngineKind, MessageCodec, Term } from '@synod/core';
import { createMultiPaxosEngine, formatBallot, type MultiPaxosMessage, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, type RaftMessage, type RaftOptions, raftMessageCodec } from '@synod/raft';
import { describePaxosMessage, describeRaftMessage } from './describe-message.js';

/** A message of either engine. A trace contains those of only one. */
export type Message = RaftMessage | MultiPaxosMessage;

interface Protocol {
  readonly name: string;
  readonly termNoun: string;
  readonly codec: MessageCodec<Message>;
  createEngine(options: RaftOptions): ConsensusEngine<Message>;
  describe(message: Message): string;
  termNumber(term: Term): string;
}

/** The protocol of each engine. */
export const protocols: Readonly<Record<EngineKind, Protocol>> = {
  raft: {
    name: 'Raft', termNoun: 'term', codec: raftMessageCodec, createEngine: createRaftEngine, describe: describeRaftMessage, termNumber: String },
  paxos: {
    name: 'Multi-Paxos', termNoun: 'ballot', codec: multiPaxosMessageCodec, createEngine: createMultiPaxosEngine, describe: describePaxosMessage, termNumber: formatBallot },
};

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
