/**
 * Ids and numbers used by all packages: nodes and incarnations, terms (or ballots) and log indexes (or slots).
 * Numbers are safe integers, because bigint would be slow on hot paths; their range is checked wherever they are read
 * from outside.
 */
import { describeValue } from './describe-value.js';
import { InvalidArgumentError } from './errors.js';

/** The consensus protocol of an engine. */
export type EngineKind = 'raft' | 'paxos';

/** Id of a node: 1 to 64 of the characters `A-Z a-z 0-9 . _ -`, unique in its cluster and never reused. */
export type NodeId = string;

/**
 * A Raft term, or a Paxos ballot packed into one ordered number. 0 means "no term yet"; at most 2^53 - 1.
 *
 * @remarks A Paxos ballot is the pair (round, proposer) of Paxos Made Simple §2.2, compared by round first. It is
 * packed as `round * 1024 + ordinal`, where the ordinal is the proposer's member number ({@link Member.ordinal}). So
 * both engines compare, store and send a single number.
 */
export type Term = number;

/** Position in the replicated log: Raft's index or Multi-Paxos' slot. The first entry has index 1; 0 means "none". */
export type LogIndex = number;

/**
 * Random id that a storage directory gets when it is created: 32 lower-case hexadecimal digits. A node whose disk was
 * wiped returns with another incarnation, which shows its peers that it has lost its votes.
 */
export type Incarnation = string;

/**
 * Id that a cluster gets when it is founded, and that changes when it is restored from a backup or recovered from a
 * lost quorum. Nodes with different epochs never work together, because their logs have different histories. An epoch
 * consists of a recovery counter and a random part, such as `1-9f2c41d07be3a658`.
 */
export type Epoch = string;

/** Index of an entry together with its term or ballot. */
export interface LogPosition {
  /** Index of the entry; 0 for the start of the log. */
  readonly index: LogIndex;
  /** Term or ballot of that entry; 0 for the start of the log. */
  readonly term: Term;
}

/** Position before the first entry. */
export const logStart: LogPosition = { index: 0, term: 0 };

/** Maximum length of a {@link NodeId} in characters. */
const nodeIdCharactersMax = 64;

const nodeIdPattern = /^[A-Za-z0-9._-]{1,64}$/;
const incarnationPattern = /^[0-9a-f]{32}$/;

/** Returns whether a value is a well-formed {@link NodeId}. */
export function isNodeId(value: unknown): value is NodeId {
  return typeof value === 'string' && nodeIdPattern.test(value);
}

/**
 * Checks a node id.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same id.
 * @throws {@link InvalidArgumentError} when it is not 1 to 64 of the characters `A-Z a-z 0-9 . _ -`.
 */
export function parseNodeId(value: unknown, subject = 'node id'): NodeId {
  if (isNodeId(value)) return value;
  throw new InvalidArgumentError(
    `${subject} ${describeValue(value)} is not a node id: use 1 to ${nodeIdCharactersMax} of the characters A-Z a-z 0-9 . _ -`,
  );
}

/** Returns whether a value is a well-formed {@link Incarnation}. */
export function isIncarnation(value: unknown): value is Incarnation {
  return typeof value === 'string' && incarnationPattern.test(value);
}

/**
 * Returns the first half of an {@link Incarnation}, for messages and file names. Clients can read those, and must not
 * learn a whole incarnation, because the checksums of a log are salted with it.
 */
export function abbreviateIncarnation(incarnation: Incarnation): string {
  return incarnation.slice(0, 16);
}

/** Checks an {@link Incarnation}, or throws an {@link InvalidArgumentError}. */
export function parseIncarnation(value: unknown): Incarnation {
  if (isIncarnation(value)) return value;
  throw new InvalidArgumentError(
    `incarnation is ${describeValue(value)}: it must be 32 lower-case hexadecimal digits, such as those of 16 random bytes`,
  );
}
