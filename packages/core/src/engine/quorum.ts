/**
 * Vote counting. Kept separate and small so that tests can compare it with a simple reference implementation. A
 * decision needs a majority of the voters and, during joint consensus, also a majority of the outgoing voters (Raft
 * §6).
 */
import type { LogIndex, NodeId } from '../ids.js';
import { type Membership, votersOf } from '../log/membership.js';

/** Result of a vote so far. */
export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Returns the smallest number of votes that is more than half.
 *
 * @param voters - Number of voters, at least 1.
 */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * The majorities that a decision needs, precomputed for one membership.
 *
 * @example
 * ```ts
 * const quorum = new MajorityQuorum(createMembership(['n1', 'n2', 'n3']));
 * quorum.voteResult((id) => (id === 'n3' ? undefined : true)); // 'won'
 * ```
 */
export class MajorityQuorum {
  /** The sets of voters in which a majority is needed. There are two sets during joint consensus, otherwise one. */
  readonly configurations: readonly (readonly NodeId[])[];
  readonly #sorted: number[] = [];

  /** @param membership - The membership in effect. */
  constructor(membership: Membership) {
    const incoming = votersOf(membership);
    this.configurations =
      membership.outgoingVoters.length === 0 ? [incoming] : [incoming, membership.outgoingVoters];
  }

  /**
   * Tallies the votes received so far.
   *
   * @param voteOf - Returns the vote of a node: granted, refused, or `undefined` while unknown.
   * @returns `won` when every configuration has a majority of granted votes, `lost` when some configuration can no
   * longer reach one.
   */
  voteResult(voteOf: (id: NodeId) => boolean | undefined): VoteResult {
    let result: VoteResult = 'won';
    for (const voters of this.configurations) {
      const needed = majority(voters.length);
      let granted = 0;
      let refused = 0;
      for (const id of voters) {
        const vote = voteOf(id);
        if (vote === true) granted++;
        else if (vote === false) refused++;
      }
      if (voters.length - refused < needed) return 'lost';
      if (granted < needed) result = 'pending';
    }
    return result;
  }

  /**
   * Returns the highest value that a majority of every configuration has reached. For match indexes, this is the index
   * up to which the log is safely replicated.
   *
   * @param progressOf - Returns the value that a node has reached, such as its match index; 0 when unknown.
   */
  reachedByMajority(progressOf: (id: NodeId) => LogIndex): LogIndex {
    let reached = Number.POSITIVE_INFINITY;
    for (const voters of this.configurations) {
      const value = this.#reachedByMajorityOf(voters, progressOf);
      if (value < reached) reached = value;
    }
    return reached === Number.POSITIVE_INFINITY ? 0 : reached;
  }

  /** Uses an in-place insertion sort, because there are few voters and this runs for every acknowledgement. */
  #reachedByMajorityOf(voters: readonly NodeId[], progressOf: (id: NodeId) => LogIndex): LogIndex {
    const sorted = this.#sorted;
    let count = 0;
    for (const id of voters) {
      const value = progressOf(id);
      let at = count++;
      for (; at > 0; at--) {
        const before = sorted[at - 1] ?? 0;
        if (before <= value) break;
        sorted[at] = before;
      }
      sorted[at] = value;
    }
    return sorted[voters.length - majority(voters.length)] ?? 0;
  }

  /** Returns whether a node's vote counts. */
  isVoter(id: NodeId): boolean {
    return this.configurations.some((voters) => voters.includes(id));
  }
}
