/**
 * Copies the memberships that are exchanged with callers, so that a caller cannot change the group by modifying such an
 * object.
 */
import type { Membership } from '@synod/core';

/** Returns a deep copy. */
export function copyMembership(membership: Membership): Membership {
  const members = membership.members.map((member) => ({ ...member }));
  return { ...membership, members, outgoingVoters: [...membership.outgoingVoters] };
}
