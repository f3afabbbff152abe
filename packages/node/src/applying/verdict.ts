/**
 * Decides what the digests of one comparison mean. Only voters decide, and a voter that is marked as diverged counts
 * only towards a majority. So neither a learner, an outvoted node nor silence can take a state out of service.
 */
import type { NodeId } from '@synod/core';

/** What a member says about its own state: it was outvoted (`diverged`), or an operator has `chosen` it. */
export type Standing = 'unmarked' | 'diverged' | 'chosen';

/** What the members have reported for one index. */
export interface Reports {
  readonly digests: ReadonlyMap<NodeId, string>;
  readonly standings: ReadonlyMap<NodeId, Standing>;
}

/** The outcome of a comparison. */
export type Verdict =
  /** A majority of the voters has this digest. Or there is no majority, and an operator has chosen it. */
  | { readonly type: 'majority' | 'chosen'; readonly digest: string }
  /** There is no majority, and the unmarked voters that have answered, if any, have this digest. */
  | { readonly type: 'unconfirmed'; readonly digest: string | undefined }
  /** There is no majority, and unmarked voters differ. */
  | { readonly type: 'disputed' };

/** Returns the outcome of a comparison. */
export function verdictOf({ digests, standings }: Reports, voters: readonly NodeId[]): Verdict {
  const ofMajority = majorityDigest(digests, voters);
  if (ofMajority !== undefined) return { type: 'majority', digest: ofMajority };
  const digestsOf = (standing: Standing) =>
    voters.flatMap((voter) => (standings.get(voter) === standing ? (digests.get(voter) ?? []) : []));
  const [chosen] = digestsOf('chosen');
  const candidates = digestsOf(chosen === undefined ? 'unmarked' : 'chosen');
  if (new Set(candidates).size > 1) return { type: 'disputed' };
  return chosen === undefined
    ? { type: 'unconfirmed', digest: candidates[0] }
    : { type: 'chosen', digest: chosen };
}

/** Returns the digest that a majority of the voters report, if there is one. */
export function majorityDigest(digests: Reports['digests'], voters: readonly NodeId[]): string | undefined {
  const ofVoters = voters.flatMap((voter) => digests.get(voter) ?? []);
  return ofVoters.find((digest) => ofVoters.filter((other) => other === digest).length * 2 > voters.length);
}
