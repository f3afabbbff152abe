/** The types of Raft's messages, and the fields of each. */
import { createMessageFormat, field, type MessageFields, wire } from '@synod/engine-parts';
import type { RaftMessage } from './messages.js';

/** Wire numbers of the message types. Never reused. */
export const typeNumbers = {
  requestVote: 1,
  vote: 2,
  appendEntries: 3,
  appendAccepted: 4,
  appendRefused: 5,
  heartbeat: 6,
  heartbeatAnswer: 7,
  installSnapshot: 8,
  readRequest: 9,
  readAnswer: 10,
  timeoutNow: 11,
} as const satisfies Record<RaftMessage['type'], number>;

const { boolean, integer, optionalInteger, snapshot } = wire;
/** An optional integer that is encoded as a numbered field. */
const numbered = { check: field.optionalInteger };

/** The fields of each message. */
export const messageFields: MessageFields<RaftMessage> = {
  requestVote: {
    term: integer,
    preVote: boolean,
    lastLogIndex: integer,
    lastLogTerm: integer,
    transfer: { check: field.optionalBoolean },
  },
  vote: { term: integer, preVote: boolean, granted: boolean, notMemberAt: numbered },
  appendEntries: {
    term: integer,
    prevLogIndex: integer,
    prevLogTerm: integer,
    commitIndex: integer,
    entries: wire.entries,
    session: numbered,
  },
  appendAccepted: { term: integer, matchIndex: integer, session: numbered },
  appendRefused: {
    term: integer,
    refusedIndex: integer,
    hintIndex: integer,
    hintTerm: integer,
    session: numbered,
  },
  heartbeat: { term: integer, commitIndex: integer, round: integer, session: numbered },
  heartbeatAnswer: { term: integer, round: integer, snapshotWanted: numbered, session: numbered },
  installSnapshot: { term: integer, meta: snapshot, session: numbered },
  readRequest: { term: integer, startNumber: integer, request: integer },
  readAnswer: { term: integer, startNumber: integer, request: integer, index: optionalInteger },
  timeoutNow: { term: integer },
};

/** Checks messages, and encodes the fields that are not numbered. */
export const messageFormat = createMessageFormat<RaftMessage>(
  { protocol: 'raft', codec: 'raftMessageCodec' },
  typeNumbers,
  messageFields,
  isFrequent,
);

function isFrequent(message: RaftMessage): boolean {
  if (message.type !== 'appendEntries' && message.type !== 'appendAccepted') return false;
  field.optionalInteger(message.session, 'session');
  if (message.type === 'appendAccepted')
    return Number.isInteger(message.term) && Number.isInteger(message.matchIndex);
  field.entries(message.entries, 'entries');
  const { term, prevLogIndex, prevLogTerm, commitIndex } = message;
  return (
    Number.isInteger(term) &&
    Number.isInteger(prevLogIndex) &&
    Number.isInteger(prevLogTerm) &&
    Number.isInteger(commitIndex)
  );
}
