/** Adapter for scenarios of Raft: parses options and describes messages. */
import type { LeaseBound } from '@synod/core/toolkit';
import { formatEntries, formatPosition, type ScenarioEngine } from '@synod/testing/scenarios';
import {
  createRaftEngine,
  decodeHardState,
  encodeHardState,
  type RaftMessage,
  raftMessageCodec,
} from '../src/index.js';

/** The adapter for {@link runScenario}. */
export const raftScenarioEngine: ScenarioEngine<RaftMessage> = {
  create: (start, options) => {
    const limits = [...options].filter(([name]) => name !== 'seed');
    // Entries before a snapshot are retained only if the scenario sets `retainedEntries`.
    return createRaftEngine({
      retainedEntries: 0,
      ...Object.fromEntries(limits.map(optionOf)),
      ...start,
    });
  },
  codec: raftMessageCodec,
  describeMessage: (message) => {
    const [name, ...rest] = describeFields(message);
    return [`${name} term ${message.term}`, ...rest].join(', ');
  },
  describeHardState: (bytes) => {
    const { term, votedFor, commitIndex } = decodeHardState(bytes);
    return `term ${term}, vote ${votedFor ?? 'none'}, commit ${commitIndex}`;
  },
  encodeHardState: (state) => encodeHardState({ ...state, startNumber: 1 }),
};

/**
 * Parses an option. All are numbers, except `true` and `false`, and `lease=2`, which turns leases on with this drift.
 */
function optionOf([name, value]: readonly [string, string]): [string, number | boolean | LeaseBound] {
  if (name === 'lease') return [name, { driftTicks: Number(value) }];
  return [name, value === 'true' || value === 'false' ? value === 'true' : Number(value)];
}

/** Returns the name of a message, then its fields except the term. */
function describeFields(message: RaftMessage): readonly string[] {
  switch (message.type) {
    case 'requestVote':
      return [
        message.preVote ? 'requestPreVote' : 'requestVote',
        `log ends at ${formatPosition({ index: message.lastLogIndex, term: message.lastLogTerm })}`,
        ...(message.transfer === true ? ['the leader wishes it'] : []),
      ];
    case 'vote':
      return [message.preVote ? 'preVote' : 'vote', message.granted ? 'granted' : 'refused'];
    case 'appendEntries': {
      const previous = formatPosition({ index: message.prevLogIndex, term: message.prevLogTerm });
      return [
        'appendEntries',
        `after ${previous}: ${formatEntries(message.entries)}`,
        `commit ${message.commitIndex}`,
        ...sessionOf(message),
      ];
    }
    case 'appendAccepted':
      return ['appendAccepted', `through ${message.matchIndex}`, ...sessionOf(message)];
    case 'appendRefused': {
      const hint = formatPosition({ index: message.hintIndex, term: message.hintTerm });
      return [
        'appendRefused',
        `after ${message.refusedIndex}`,
        `may agree at ${hint}`,
        ...sessionOf(message),
      ];
    }
    case 'heartbeat':
      return ['heartbeat', `commit ${message.commitIndex}`, ...roundOf(message.round), ...sessionOf(message)];
    case 'heartbeatAnswer':
      return [
        'heartbeatAnswer',
        ...roundOf(message.round),
        ...(message.snapshotWanted === undefined
          ? []
          : [`wants a snapshot through ${message.snapshotWanted}`]),
        ...sessionOf(message),
      ];
    case 'installSnapshot':
      return ['installSnapshot', `covers ${formatPosition(message.meta)}`, ...sessionOf(message)];
    case 'readRequest':
      return ['readRequest', `request ${message.request} of start ${message.startNumber}`];
    case 'readAnswer': {
      const answer = message.index === undefined ? 'cannot be confirmed' : `read at ${message.index}`;
      return ['readAnswer', `request ${message.request} of start ${message.startNumber}: ${answer}`];
    }
    default:
      return [plainName(message)];
  }
}

/** Read rounds are shown only after the first read. */
function roundOf(round: number): readonly string[] {
  return round === 0 ? [] : [`read round ${round}`];
}

/** Sessions are shown only for followers that were added during the leader's term. */
function sessionOf({ session }: { readonly session?: number | undefined }): readonly string[] {
  return session === undefined ? [] : [`session ${session}`];
}

function plainName(message: { readonly type: string }): string {
  return message.type;
}
