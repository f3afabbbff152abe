/** Copies memberships that callers pass or receive, so that a caller who sorts or extends one cannot change the group. */
import type { Membership } from '@synod/core';

/** Returns a deep copy. */
export function copyMembership(membership: Membership): Membership {
  const members = membership.members.map((member) => ({ ...member }));
  return { ...membership, members, outgoingVoters: [...membership.outgoingVoters] };
}
