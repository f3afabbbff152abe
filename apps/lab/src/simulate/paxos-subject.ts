/**
 * Multi-Paxos for fault injection runs. Creates the engine with random limits, and specifies the state that must be
 * durable before each message is sent.
 */
import type { ConsensusEngine, EngineStart, Entry, Random, Term } from '@synod/core';
import {
  createMultiPaxosEngine,
  decodeHardState,
  type MultiPaxosLimits,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
} from '@synod/paxos';
import { type Claim, type ClockGuarantee, pick } from '@synod/simulator';
import { leaseWithin, memoize, registerSubject, type SimulationSubject } from './simulation-subject.js';

/** Creates an engine like `createMultiPaxosEngine`, with or without a planted bug. */
export type MakePaxosEngine = (options: EngineStart & MultiPaxosLimits) => ConsensusEngine<MultiPaxosMessage>;

/**
 * Returns Multi-Paxos with the register state machine.
 *
 * @param make - Creates the engines.
 */
export function paxosSubject(
  make: MakePaxosEngine = createMultiPaxosEngine,
): SimulationSubject<MultiPaxosMessage> {
  return registerSubject({
    create: (start, settings, clocks) => make({ ...drawLimits(settings, clocks), ...start }),
    codec: multiPaxosMessageCodec,
    claim: claimOf,
    readHardState: (bytes) => ({ term: hardStateIn(bytes).promised, votedFor: undefined }),
    voteBallot,
  });
}

function drawLimits(random: Random, { clockDriftMax }: ClockGuarantee): MultiPaxosLimits {
  const heartbeatTicks = random.integer(1, 4);
  const electionTicks = Math.max(pick(random, [3, 3, 10]), heartbeatTicks * random.integer(3, 8));
  return {
    heartbeatTicks,
    electionTicks,
    ...leaseWithin(electionTicks, clockDriftMax),
    promotionLagEntriesMax: 20,
    retainedEntries: pick(random, [0, 0, 3, 20]),
    acceptsInFlightMax: pick(random, [1, 2, 8, 64]),
    // The choices allow one value per message, several values, or all of them.
    acceptBytesMax: pick(random, [1, 1, 400, 1_000_000]),
    windowSlotsMax: pick(random, [1, 3, 20, 1000]),
    // The choices allow one value per save, a few values, or all of them.
    saveBytesMax: pick(random, [1, 400, 1_000_000, 1_000_000]),
  };
}

/**
 * Returns the state that must be durable before a message is sent (Paxos Made Simple §2.5: stable storage is written
 * "before sending the message").
 */
function claimOf(message: MultiPaxosMessage): Claim | undefined {
  switch (message.type) {
    case 'prepare':
      return { type: 'promise', term: message.ballot, proposer: message.from };
    case 'promise':
      return { type: 'promise', term: message.ballot, proposer: message.to };
    case 'accept':
    case 'heartbeat':
      return { type: 'leads', term: message.ballot };
    case 'accepted':
      return { type: 'accepted', term: message.ballot, ranges: message.ranges };
    case 'heartbeatAnswer':
      return message.accepted <= message.decided
        ? undefined
        : {
            type: 'accepted',
            term: message.ballot,
            ranges: [{ from: message.decided + 1, through: message.accepted }],
          };
    case 'probe':
    case 'probeAnswer':
    case 'nominate':
    case 'nack':
    case 'installSnapshot':
    case 'learn':
    case 'learned':
    case 'readRequest':
    case 'readAnswer':
    case 'votesRequest':
    case 'votesAnswer':
      return undefined;
  }
}

const hardStateIn = memoize(decodeHardState);

/**
 * Returns the ballot of the durable vote for an entry. This is usually the ballot that first proposed the value. If a
 * later leader proposed the value again, the hard state records that later ballot until the slot is decided.
 */
function voteBallot(bytes: Uint8Array | undefined, { index, term }: Entry): Term | undefined {
  if (bytes === undefined) return term;
  const { decided, votesAgain } = hardStateIn(bytes);
  if (index <= decided) return undefined;
  const again = votesAgain.find(({ from, through }) => from <= index && index <= through);
  return Math.max(term, again?.ballot ?? 0);
}
