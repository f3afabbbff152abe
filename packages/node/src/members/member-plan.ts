/** Computes the membership that results from a change request. Pure functions of the current members. */

import {
  InvalidArgumentError,
  type Member,
  type Membership,
  type NodeId,
  nextMembership,
  nextOrdinal,
  SynodError,
} from '@synod/core';

/** A request to add a member, to change a member's role or address, or to replace one member with another. */
interface MemberUpdate {
  /** The member. */
  readonly id: NodeId;
  /**
   * Its role. Default: `voter` if the member is already a voter or replaces a voter, and otherwise `learner`.
   */
  readonly role?: Member['role'] | undefined;
  /** Its address. Default: its current one. */
  readonly address?: string | undefined;
  /** Member that is removed in the same step. */
  readonly replaces?: NodeId | undefined;
}

/** A planned change of members. */
export interface MemberPlan {
  /**
   * Intermediate membership: the current members plus the new node as a learner. Absent if no node has to be added
   * first.
   */
  readonly first?: Membership;
  /** The requested members. */
  readonly last: Membership;
}

/**
 * Plans to add, change or replace a member. If the request is repeated after it was completed, the plan changes nothing.
 *
 * @throws InvalidArgumentError when a node would replace itself or no voter would remain, and a SynodError with the
 * code `NODE_NOT_FOUND` when the replaced node is not a member. Repeating a request that made a voter does not throw.
 */
export function planMember(current: Membership, update: MemberUpdate): MemberPlan {
  const { id, replaces } = update;
  const known = current.members.find((member) => member.id === id);
  const replaced = current.members.find((member) => member.id === replaces);
  if (replaces === id)
    throw new InvalidArgumentError(`${id} cannot replace itself: a node whose disk was lost needs a new id`);
  const isMissing = replaces !== undefined && replaced === undefined;
  if (isMissing && !hasRemovedAny(current)) throw notMember(replaces, current);
  // `replaces` is not a member, so this may be the repetition of a completed request. Accept that only if `id` is
  // already a voter. Otherwise the call could succeed and leave `id` a learner, although the caller expects a voter.
  if (isMissing && known?.role !== 'voter')
    throw notMember(replaces, current, `. If it was removed already and ${id} is to vote, promote ${id}`);
  const role = update.role ?? ([known?.role, replaced?.role].includes('voter') ? 'voter' : 'learner');
  const ordinal = known?.ordinal ?? nextOrdinal(current);
  const address = update.address ?? known?.address;
  const member = { id, ordinal, ...(address === undefined ? {} : { address }) };
  const others = current.members.filter((each) => each.id !== id);
  const first = nextMembership(current, [...others, { ...member, role: known?.role ?? 'learner' }]);
  const staying = others.filter((each) => each.id !== replaces);
  return { first, last: withVoter(first, [...staying, { ...member, role }]) };
}

/**
 * Plans the removal of a member. If the request is repeated after it was completed, the plan changes nothing.
 *
 * @param id - The member to remove.
 * @throws InvalidArgumentError when no voter would remain, and a SynodError with the code `NODE_NOT_FOUND` when the
 * node is not a member and no member has ever been removed.
 */
export function planRemoval(current: Membership, id: NodeId): MemberPlan {
  const isMember = current.members.some((member) => member.id === id);
  if (!isMember && !hasRemovedAny(current)) throw notMember(id, current);
  const staying = current.members.filter((member) => member.id !== id);
  return { last: withVoter(current, staying) };
}

/**
 * Plans to make the given members the voters, and to record them in `listedVoters`. Voters that are not listed are
 * removed. Learners that are not listed stay.
 *
 * @param voters - The list, sorted.
 */
export function planVoters(current: Membership, voters: readonly NodeId[]): MemberPlan {
  const absent = voters.find((id) => !current.members.some((member) => member.id === id));
  if (absent !== undefined) throw notMember(absent, current);
  const members = current.members.flatMap((member): readonly Member[] => {
    if (voters.includes(member.id)) return [{ ...member, role: 'voter' }];
    return member.role === 'learner' ? [member] : [];
  });
  return { last: { ...nextMembership(current, members), listedVoters: voters } };
}

/**
 * Returns whether any member was ever removed. Ordinals number the members from 1 and are never reused, so after a
 * removal the highest ordinal ever assigned exceeds the number of members.
 */
function hasRemovedAny({ members, ordinalMax = 0 }: Membership): boolean {
  return Math.max(ordinalMax, ...members.map(({ ordinal }) => ordinal)) > members.length;
}

function withVoter(current: Membership, members: readonly Member[]): Membership {
  if (members.some(({ role }) => role === 'voter')) return nextMembership(current, members);
  throw new InvalidArgumentError('no voter would remain: add another one first');
}

function notMember(id: NodeId, { members }: Membership, advice = ''): SynodError {
  const names = members.map((member) => member.id).join(', ');
  return new SynodError({
    code: 'NODE_NOT_FOUND',
    message: `${id} is not a member: the members are ${names}${advice}`,
  });
}
