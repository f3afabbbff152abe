/** Engine options: the options shared by all engines, plus Raft's message limits. */
import type { SharedLimits, StartOptions } from '@synod/core/toolkit';

/** Protocol timing and limits. The defaults suit a cluster on one site with ticks of 50 ms. */
export interface RaftLimits extends SharedLimits {
  /**
   * Whether a node asks for pre-votes before it starts an election (dissertation §9.6). Without pre-votes, a node that
   * was partitioned raises the term of all others when it returns. Turn it off only to study the basic algorithm.
   * Default `true`.
   */
  readonly preVote?: boolean | undefined;
  /** Maximum bytes of entries in one append; a longer single entry is sent alone. Default 1 MiB. */
  readonly appendBytesMax?: number | undefined;
  /** Maximum number of unanswered appends to one follower. Default 64. */
  readonly appendsInFlightMax?: number | undefined;
}

/** Options of `createRaftEngine`. Only `id` and `members` are required. */
export type RaftOptions = StartOptions & RaftLimits;
