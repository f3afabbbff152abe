/**
 * The Paxos family as pure, deterministic state machines: ballots, flexible quorums, and two protocols based on them:
 * single-decree Paxos, and Multi-Paxos behind the `ConsensusEngine` contract of `@synod/core`. Neither uses a clock,
 * socket, file, promise or random source; the runtime executes their effects.
 *
 * @packageDocumentation
 */

export type { Founders, LeaseBound, StartOptions } from '@synod/core/toolkit';
export { formatBallot, ordinalOf } from './ballot.js';
export { multiPaxosMessageCodec } from './multi-paxos/codec.js';
export {
  decodeHardState,
  encodeHardState,
  type HardState,
  type VotesAgain,
} from './multi-paxos/hard-state.js';
export type {
  Accept,
  Accepted,
  Heartbeat,
  HeartbeatAnswer,
  InstallSnapshot,
  Learn,
  Learned,
  MultiPaxosMessage,
  Nack,
  Nominate,
  Prepare,
  Probe,
  ProbeAnswer,
  PromiseGiven,
  ReadAnswer,
  ReadRequest,
  Vote,
  VotesAnswer,
  VotesRequest,
} from './multi-paxos/messages.js';
export { createMultiPaxosEngine, restoreMultiPaxosEngine } from './multi-paxos/multi-paxos-engine.js';
export type { MultiPaxosLimits, MultiPaxosOptions } from './multi-paxos/options.js';
export type { SlotRange } from './multi-paxos/slot-ranges.js';
export { DisjointQuorumsError, type QuorumRule, QuorumSystem, weightMax } from './quorum-system.js';
export type { SavedRule } from './saved-group.js';
export {
  decodeSingleDecreeRecord,
  type SingleDecreeRecord,
  singleDecreeMessageCodec,
} from './single-decree/codec.js';
export type * from './single-decree/messages.js';
export type {
  SingleDecreeEffects,
  SingleDecreeInput,
  SingleDecreeLimits,
  SingleDecreeOptions,
  SingleDecreeOutcome,
  SingleDecreeSave,
  SingleDecreeStart,
  SingleDecreeStatus,
} from './single-decree/single-decree-paxos.js';
export { SingleDecreePaxos } from './single-decree/single-decree-paxos.js';
