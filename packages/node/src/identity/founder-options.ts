/**
 * A founder that restarts on an empty disk founds a new cluster if all nodes that its options list are empty too. If
 * the list has at least a majority of the voters, the data is lost by then anyway. But a cluster that grows through
 * `members.promote` can outgrow the list, so the leader first asks the founders for their lists.
 */
import { type Membership, majority, type NodeId, votersOf } from '@synod/core';
import type { InternalNodeOptions } from '../node-options.js';

/**
 * Returns the number of empty disks with which the options of a node found a cluster. Returns `undefined` if they never
 * do, or if they state the founders outright, as etcd's `--initial-cluster-state new` does.
 */
export function foundingSizeOf(options: InternalNodeOptions<unknown>): number | undefined {
  const { join, founders, joinNeedsAdd, wantedVoters, platform } = options;
  if (platform.network === undefined || join !== undefined || founders !== undefined || joinNeedsAdd)
    return undefined;
  return wantedVoters?.length ?? 1;
}

/** Returns what a founder must change before the cluster has `voters` voters; `undefined` if its options suffice. */
export function founderProblem(
  id: NodeId,
  foundingSize: number | undefined,
  voters: number,
): string | undefined {
  if (foundingSize === undefined || foundingSize >= majority(voters)) return undefined;
  const listed = foundingSize === 1 ? 'no other node' : `only ${foundingSize} nodes`;
  return (
    `the options of the founder ${id} name ${listed}, so on an empty disk it could found a second cluster beside ` +
    `${voters} voters: restart ${id} with join (--join) set to the address of another member, or with all voters in peers (--peers)`
  );
}

/** Returns the number of voters that a cluster has once its next learner, if any, is promoted. */
export function nextVoterCount(membership: Membership): number {
  return Math.min(votersOf(membership).length + 1, membership.members.length);
}
