/**
 * Transfers the leadership before a node shuts down (Raft dissertation §3.10), so that clients need not wait for an
 * election timeout. The engines select the new leader; this module decides whether and how long to try.
 */
import { majority, type NodeId } from '@synod/core';
import type { Replica } from '@synod/replica';

/** Pause after a failed transfer, in milliseconds. */
const pauseMs = 20;

/**
 * Transfers the leadership to another node, provided that this replica is the leader and the other connected voters
 * form a majority.
 *
 * @param replica - The replica.
 * @param connected - Returns the peers that are connected now.
 * @param timeoutMs - Maximum time to wait for another leader.
 * @returns `false` when this node still leads, otherwise `true`.
 */
export async function transferLeadership(
  replica: Replica<unknown>,
  connected: () => readonly NodeId[],
  timeoutMs: number,
): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (replica.isLeader && canElectWithout(replica, connected())) {
    const remainingMs = deadline - performance.now();
    if (remainingMs <= 0) break;
    try {
      await replica.transferLeadership(undefined, { timeoutMs: remainingMs });
    } catch {
      // The target disconnected or an election intervened. The loop checks again who leads.
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
  return !replica.isLeader;
}

/** Whether the connected voters are a majority without this node. */
function canElectWithout(replica: Replica<unknown>, connected: readonly NodeId[]): boolean {
  const voters = replica.status().engine.membership.members.filter(({ role }) => role === 'voter');
  const others = voters.filter(({ id }) => id !== replica.id && connected.includes(id));
  return others.length >= majority(voters.length);
}
