/**
 * The systems under test ("subjects") in simulations of the engine alone. Each creates an engine with random limits, and
 * specifies the state that must be durable before each message is sent.
 */
import type { ConsensusEngine, Effects, EngineMessage, Entry, Random, Term } from '@synod/core';
import {
  createMultiPaxosEngine,
  decodeHardState as decodePaxosState,
  type MultiPaxosLimits,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
} from '@synod/paxos';
import {
  createRaftEngine,
  decodeHardState,
  type RaftLimits,
  type RaftMessage,
  raftMessageCodec,
} from '@synod/raft';
import {
  type Claim,
  type ClockGuarantee,
  type EngineUnderTest,
  pick,
  type RegisterAnswer,
  type RegisterMachine,
  type RegisterRequest,
  registerWorkload,
  type Subject,
} from '@synod/testing/simulation';
import { cached } from './cached.js';
import { HistoryChecker } from './history-checker.js';
import type { Parts } from './simulation.js';

/** An engine with the register state machine, a small test store of named string values. */
export interface SimulationSubject<Message extends EngineMessage = EngineMessage>
  extends Subject<Message, RegisterMachine, RegisterRequest, RegisterAnswer> {
  /** Checks the history of every run. */
  readonly historyChecker: HistoryChecker;
}

/** Returns Raft with random limits and the register state machine. */
export function raftSubject(parts: Parts = {}): SimulationSubject<RaftMessage> {
  const { createRaft = createRaftEngine } = parts;
  return registerSubject(
    {
      create: (start, settings, clocks) => createRaft({ ...drawRaftLimits(settings, clocks), ...start }),
      codec: raftMessageCodec,
      electsByLog: true,
      claim: raftClaim,
      readHardState: memoize(decodeHardState),
    },
    parts,
  );
}

function drawRaftLimits(random: Random, { clockDriftMax }: ClockGuarantee): RaftLimits {
  // A lease lasts for an election timeout minus a margin for clock drift. With leases enabled, the timeout must be
  // longer than this margin.
  const leastTicks = clockDriftMax === undefined ? 3 : 5;
  return {
    ...drawCommonLimits(random, leastTicks, clockDriftMax),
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
function raftClaim(message: RaftMessage): Claim | undefined {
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

/** Returns Multi-Paxos with random limits and the register state machine. */
export function paxosSubject(parts: Parts = {}): SimulationSubject<MultiPaxosMessage> {
  const { createPaxos = createMultiPaxosEngine } = parts;
  return registerSubject(
    {
      create: (start, settings, clocks) => createPaxos({ ...drawPaxosLimits(settings, clocks), ...start }),
      // With this rule, the node is a quorum by itself.
      createWithOtherRule: (start, settings, clocks) =>
        createPaxos({
          ...drawPaxosLimits(settings, clocks),
          ...start,
          quorums: { type: 'weighted', weights: { [start.id]: 100 }, phase1: 100, phase2: 100 },
        }),
      codec: multiPaxosMessageCodec,
      claim: paxosClaim,
      readHardState: (bytes) => ({ term: hardStateIn(bytes).promised, votedFor: undefined }),
      voteBallot,
    },
    parts,
  );
}

function drawPaxosLimits(random: Random, { clockDriftMax }: ClockGuarantee): MultiPaxosLimits {
  return {
    ...drawCommonLimits(random, 3, clockDriftMax),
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
function paxosClaim(message: MultiPaxosMessage): Claim | undefined {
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

const hardStateIn = memoize(decodePaxosState);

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

/**
 * Picks random values for the limits that both engines have. Leases are enabled only if the margin for clock drift
 * (`driftTicks`) is shorter than the election timeout. The margin has two extra ticks, because leader and follower each
 * count only whole ticks.
 *
 * @param leastTicks - The shortest election timeout.
 * @param clockDriftMax - Maximum clock drift as a fraction of the time. Default: unlimited.
 */
function drawCommonLimits(random: Random, leastTicks: number, clockDriftMax = Number.POSITIVE_INFINITY) {
  const heartbeatTicks = random.integer(1, 4);
  const drawnLeast = pick(random, [leastTicks, leastTicks, 10]);
  const electionTicks = Math.max(drawnLeast, heartbeatTicks * random.integer(3, 8));
  const driftTicks = Math.ceil(electionTicks * clockDriftMax) + 2;
  return {
    heartbeatTicks,
    electionTicks,
    ...(driftTicks < electionTicks && { lease: { driftTicks } }),
    promotionLagEntriesMax: 20,
    retainedEntries: pick(random, [0, 0, 3, 20]),
  };
}

/** Returns an engine together with the register state machine and a checker for its histories. */
function registerSubject<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
  { createRegisters }: Parts,
): SimulationSubject<Message> {
  const workload = registerWorkload();
  const historyChecker = new HistoryChecker();
  return {
    engine,
    workload: {
      ...workload,
      createMachine: createRegisters ?? workload.createMachine,
      checkHistory: (history) => historyChecker.check(history),
    },
    historyChecker,
  };
}

/** Wraps a decoder so that it decodes each byte array only once. */
function memoize<Value>(decode: (bytes: Uint8Array) => Value): (bytes: Uint8Array) => Value {
  const values = new WeakMap<Uint8Array, Value>();
  return (bytes) => cached(values, bytes, decode);
}

/**
 * Wraps `engine.takeEffects`, so that a callback sees the engine's output, such as messages to send and state to save.
 *
 * @param engine - The engine. It is modified and returned.
 * @param onEffects - Called with the effects. Must not change them.
 */
export function observeEffects<Message extends EngineMessage>(
  engine: ConsensusEngine<Message>,
  onEffects: (effects: Effects<Message>) => void,
): ConsensusEngine<Message> {
  const take = engine.takeEffects.bind(engine);
  engine.takeEffects = () => {
    const effects = take();
    if (effects !== undefined) onEffects(effects);
    return effects;
  };
  return engine;
}
