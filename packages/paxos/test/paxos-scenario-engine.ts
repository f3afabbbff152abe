/** Adapter for scenarios of Multi-Paxos: parses options and describes messages. */
import type { Term } from '@synod/core';
import type { LeaseBound } from '@synod/core/toolkit';
import { formatEntries, formatPosition, type ScenarioEngine } from '@synod/testing/scenarios';
import {
  createMultiPaxosEngine,
  decodeHardState,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
  type QuorumRule,
  type SlotRange,
  type Vote,
} from '../src/index.js';
import { encodeHardState } from '../src/multi-paxos/hard-state.js';

/** The adapter for {@link runScenario}. */
export const paxosScenarioEngine: ScenarioEngine<MultiPaxosMessage> = {
  create: (start, options) => {
    const limits = [...options].filter(([name]) => name !== 'seed');
    // Slots before a snapshot are retained only if the scenario sets `retainedEntries`.
    return createMultiPaxosEngine({
      retainedEntries: 0,
      ...Object.fromEntries(limits.map(optionOf)),
      ...start,
    });
  },
  codec: multiPaxosMessageCodec,
  describeMessage: (message) => {
    const [name, ...rest] = describeFields(message);
    return [`${name} ballot ${message.ballot}`, ...rest].join(', ');
  },
  describeHardState: (bytes) => {
    const { promised, decided, votesAgain } = decodeHardState(bytes);
    const again = votesAgain.map(({ from, through, ballot }) => `${slots(from, through)} in ${ballot}`);
    return [
      `promise ${promised}`,
      `decided ${decided}`,
      ...(again.length === 0 ? [] : [`votes again for ${again.join(', ')}`]),
    ].join(', ');
  },
  encodeHardState: ({ term, commitIndex }) =>
    encodeHardState({ promised: term, decided: commitIndex, startNumber: 1, votesAgain: [] }),
};

/**
 * Parses an option. All are numbers, except `lease=2`, which turns leases on with this drift, and `quorums=4+2`, the
 * sizes of the quorums of both phases.
 */
function optionOf([name, value]: readonly [string, string]): [string, number | LeaseBound | QuorumRule] {
  if (name === 'lease') return [name, { driftTicks: Number(value) }];
  if (name !== 'quorums') return [name, Number(value)];
  const [phase1 = 0, phase2 = 0] = value.split('+').map(Number);
  return [name, { type: 'sizes', phase1, phase2 }];
}

/** Returns the name of a message, then its fields except the ballot. */
function describeFields(message: MultiPaxosMessage): readonly string[] {
  switch (message.type) {
    case 'probe':
      return ['probe', `decided ${message.decided}`];
    case 'probeAnswer':
      return [
        'probeAnswer',
        message.willing ? 'would promise' : 'would not promise',
        `decided ${message.decided}`,
        `last slot ${message.last}`,
      ];
    case 'nominate':
      return ['nominate', ...(message.transfer ? ['the leader wishes it'] : [])];
    case 'prepare':
      return ['prepare', `from slot ${message.slot}`, ...describeTransfer(message.transferBallot)];
    case 'promise':
      return [
        'promise',
        `from slot ${Math.max(message.slot, message.first)}: ${describeVotes(message.votes)}`,
        `decided ${message.decided}`,
        ...(message.next === undefined ? [] : [`more from slot ${message.next}`]),
      ];
    case 'nack':
      return ['nack', `refuses ballot ${message.refused}`];
    case 'accept':
      return ['accept', formatEntries(message.entries), `decided ${message.decided}`];
    case 'accepted':
      return ['accepted', describeRanges(message.ranges), `decided ${message.decided}`];
    case 'learned':
      return ['learned', formatEntries(message.entries), `decided ${message.decided}`];
    case 'learn':
      return ['learn', `from slot ${message.slot}`];
    default:
      return describeOtherFields(message);
  }
}

function describeOtherFields(message: MultiPaxosMessage): readonly string[] {
  switch (message.type) {
    case 'heartbeat':
      return [
        'heartbeat',
        `decided ${message.decided}`,
        `round ${message.round}`,
        ...(message.followsValues ? ['follows the values'] : []),
      ];
    case 'heartbeatAnswer':
      return [
        'heartbeatAnswer',
        `accepted ${message.accepted}`,
        `decided ${message.decided}`,
        `round ${message.round}`,
      ];
    case 'installSnapshot':
      return ['installSnapshot', `covers ${formatPosition(message.meta)}`];
    case 'readRequest':
      return ['readRequest', `request ${message.request} of start ${message.startNumber}`];
    case 'readAnswer': {
      const answer = message.index === undefined ? 'cannot be confirmed' : `read at ${message.index}`;
      return ['readAnswer', `request ${message.request} of start ${message.startNumber}: ${answer}`];
    }
    default:
      return [message.type];
  }
}

function describeTransfer(by: Term): readonly string[] {
  return by === 0 ? [] : [`transferred by the leader of ${by}`];
}

function describeVotes(votes: readonly Vote[]): string {
  if (votes.length === 0) return 'no votes';
  return votes
    .map(({ entry, ballot }) => `${formatEntries([entry])}${ballot === entry.term ? '' : ` in ${ballot}`}`)
    .join(', ');
}

function describeRanges(ranges: readonly SlotRange[]): string {
  return ranges.length === 0
    ? 'no slots'
    : ranges.map(({ from, through }) => slots(from, through)).join(', ');
}

function slots(from: number, through: number): string {
  return from === through ? `${from}` : `${from}..${through}`;
}
