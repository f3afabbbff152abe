/** Finds the nodes of a local cluster that are no longer its members. */
import type { EngineStatus, NodeId } from '@synod/core';

type LeaderStatus = Pick<EngineStatus, 'membership' | 'isMembershipPending'>;

/**
 * Returns those of `ids` that may be stopped, because their removal is complete. Until then the cluster may still need
 * their votes.
 *
 * @param leader - The status of the leader's engine, if there is a leader.
 */
export function removedNodes(ids: readonly NodeId[], leader: LeaderStatus | undefined): readonly NodeId[] {
  if (leader?.isMembershipPending !== false) return [];
  return ids.filter((id) => !leader.membership.members.some((member) => member.id === id));
}
