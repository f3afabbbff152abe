/** An entry of the replicated log: one command, no-op or membership at one index. */
import type { Bytes } from '../encoding/bytes.js';
import type { LogIndex, Term } from '../ids.js';

/**
 * Type of an entry.
 *
 * - `command`: bytes for the state machine.
 * - `noop`: ignored by the state machine. The first entry of a new Raft leader (Raft §8), or the filler for a Paxos
 *   slot without a value.
 * - `membership`: an encoded {@link Membership} that is in effect from this entry on.
 */
export type EntryKind = 'command' | 'noop' | 'membership';

/** All entry kinds, ordered by their number in messages and on disk. */
export const entryKinds: readonly EntryKind[] = ['command', 'noop', 'membership'];

/** Number by which a caller identifies its proposal; chosen by the caller, unique among pending proposals. */
export type ProposalId = number;

/** One entry of the replicated log. Immutable. */
export interface Entry {
  /** Index (slot) of the entry; the first is 1. */
  readonly index: LogIndex;
  /** Term or ballot in which it was proposed. */
  readonly term: Term;
  /** Type of the entry. */
  readonly kind: EntryKind;
  /** The command or encoded membership; empty for a no-op. */
  readonly data: Bytes;
  /**
   * Id of the proposal that created the entry. It exists only in the proposing node's memory and is never stored or
   * sent. When the entry is committed, the id tells the caller which pending proposal has succeeded.
   */
  readonly proposal?: ProposalId;
}

/**
 * Maximum number of bytes that an entry takes in addition to its data, in any message or log record: index, terms,
 * kind, length.
 */
const entryOverheadBytes = 32;

/**
 * Returns the size of an entry for the purpose of size limits. It is an upper bound for the size in messages and on
 * disk, so an entry within the limits can be sent and stored. Even an empty command has a size above 0.
 */
export function entryBytes(dataBytes: number): number {
  return dataBytes + entryOverheadBytes;
}
