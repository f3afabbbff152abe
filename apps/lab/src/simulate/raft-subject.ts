/**
 * Raft for fault injection runs. Creates the engine with random limits, and specifies the state that must be durable
 * before each message is sent.
 */
import type { ConsensusEngine, EngineStart, Random } from '@synod/core';
import {
  createRaftEngine,
  decodeHardState,
  type RaftLimits,
  type RaftMessage,
  raftMessageCodec,
} from '@synod/raft';
import { type Claim, type ClockGuarantee, pick } from '@synod/simulator';
import { leaseWithin, memoize, registerSubject, type SimulationSubject } from './simulation-subject.js';

/** Creates an engine like `createRaftEngine`, with or without a planted bug. */
export type MakeRaftEngine = (options: EngineStart & RaftLimits) => ConsensusEngine<RaftMessage>;

/** The system under test in fault injection runs with Raft. */
export type RaftSubject = SimulationSubject<RaftMessage>;

/**
 * Returns Raft with the register state machine.
 *
 * @param make - Creates the engines.
 */
export function raftSubject(make: MakeRaftEngine = createRaftEngine): RaftSubject {
  return registerSubject({
    create: (start, settings, clocks) => make({ ...drawLimits(settings, clocks), ...start }),
    codec: raftMessageCodec,
    electsByLog: true,
    claim: claimOf,
    readHardState: memoize(decodeHardState),
  });
}

function drawLimits(random: Random, { clockDriftMax }: ClockGuarantee): RaftLimits {
  const heartbeatTicks = random.integer(1, 4);
  // A lease lasts for an election timeout minus a margin for clock drift. With leases enabled, the timeout must be
  // longer than this margin.
  const leastTicks = pick(random, clockDriftMax === undefined ? [3, 3, 10] : [5, 5, 10]);
  const electionTicks = Math.max(leastTicks, heartbeatTicks * random.integer(3, 8));
  return {
    heartbeatTicks,
    electionTicks,
    ...leaseWithin(electionTicks, clockDriftMax),
    promotionLagEntriesMax: 20,
    retainedEntries: pick(random, [0, 0, 3, 20]),
    appendsInFlightMax: pick(random, [1, 2, 8, 64]),
    // The choices allow one entry per append, several entries, or all of them.
    appendBytesMax: pick(random, [1, 1, 400, 1_000_000]),
    // The choices allow one append or command at a time (regardless of its size), a few, or practically any number.
    bytesInFlightMax: pick(random, [1, 400, 1_000_000]),
    uncommittedBytesMax: pick(random, [1, 400, 1_000_000, 1_000_000]),
    // The choices allow one entry per save, a few entries, or all of them.
    saveBytesMax: pick(random, [1, 400, 1_000_000, 1_000_000]),
  };
}

/**
 * Returns the state that must be durable before a message is sent (Raft, figure 2: updated on stable storage "before
 * responding to RPCs").
 */
function claimOf(message: RaftMessage): Claim | undefined {
  switch (message.type) {
    case 'requestVote':
      return message.preVote ? undefined : { type: 'candidacy', term: message.term };
    case 'vote':
      return message.granted && !message.preVote
        ? { type: 'vote', term: message.term, candidate: message.to }
        : undefined;
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
      return { type: 'leads', term: message.term };
    case 'appendAccepted':
      return { type: 'holds', term: message.term, through: message.matchIndex };
    case 'appendRefused':
    case 'heartbeatAnswer':
    case 'readRequest':
    case 'readAnswer':
    case 'timeoutNow':
      return undefined;
  }
}
