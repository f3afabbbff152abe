/**
 * Decides what the digests of one comparison mean. Only voters decide, and a voter that is marked as diverged counts
 * only towards a majority that also has an unmarked voter. So neither a learner, an outvoted node nor silence can take
 * a state out of service, and outvoted nodes cannot confirm each other after a change of members.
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
export function verdictOf(reports: Reports, voters: readonly NodeId[]): Verdict {
  const { digests, standings } = reports;
  const ofMajority = majorityDigest(reports, voters);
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

/** Returns the digest that a majority of the voters report, unless all of them are marked as diverged. */
export function majorityDigest(
  { digests, standings }: Reports,
  voters: readonly NodeId[],
): string | undefined {
  const hasMajority = (digest: string) =>
    voters.filter((voter) => digests.get(voter) === digest).length * 2 > voters.length;
  return voters
    .filter((voter) => standings.get(voter) !== 'diverged')
    .flatMap((voter) => digests.get(voter) ?? [])
    .find(hasMajority);
}
