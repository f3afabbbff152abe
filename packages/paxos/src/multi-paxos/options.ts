/** Engine options: the options shared by all engines, plus the limits and quorums of Multi-Paxos. */
import type { SharedLimits, StartOptions } from '@synod/core/toolkit';
import type { QuorumRule } from '../quorum-system.js';

/** Protocol timing and limits. The defaults suit a cluster on one site with ticks of 50 ms. */
export interface MultiPaxosLimits extends SharedLimits {
  /** Maximum bytes of values in one message; a longer single value is sent alone. Default 1 MiB. */
  readonly acceptBytesMax?: number | undefined;
  /** Maximum number of unanswered accept messages to one acceptor. Default 64. */
  readonly acceptsInFlightMax?: number | undefined;
  /** Maximum number of proposed slots that are not decided yet; further commands wait. Default 10 000. */
  readonly windowSlotsMax?: number | undefined;
  /**
   * The quorum rule. Nodes with different rules ignore each other. It can never change: once a node has voted, a
   * restart with another rule is refused, and so is a membership change that does not fit the rule.
   * Default: majorities in both phases.
   */
  readonly quorums?: QuorumRule | undefined;
}

/** Options of `createMultiPaxosEngine`. Only `id` and `members` are required. */
export type MultiPaxosOptions = StartOptions & MultiPaxosLimits;
