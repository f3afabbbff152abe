/** Shortens the time without a leader: by early elections, and by a transfer of the leadership before a shutdown. */
import { majority, type NodeId, votersOf } from '@synod/core';
import type { HostEvent, Replica } from '@synod/replica';

// Starts an election without waiting for the election timeout when there is evidence that no leader exists: the node is
// the only voter, or its connection to the leader was closed, which happens when the leader's process dies. If only
// this one connection failed, the other voters refuse the pre-vote (Raft dissertation §9.6), and the leader stays.

/** Time for the other voters to notice the same failure, in milliseconds. */
const firstDelayMs = 10;
/** Delay between the campaigns of successive voters, in milliseconds. Voters campaign in turn to avoid a split vote. */
const turnMs = 60;

/**
 * Starts an election immediately if this node is the only voter.
 *
 * @param replica - The replica of an admitted node.
 */
export function leadIfAlone(replica: Replica<unknown>): void {
  if (votersOf(replica.status().engine.membership).every((id) => id === replica.id)) replica.campaign();
}

/**
 * Schedules a campaign if an event reports the loss of the connection to the leader.
 *
 * @param event - Any event from the replica's host.
 */
export function campaignIfLeaderLost(replica: Replica<unknown>, event: HostEvent['event']): void {
  if (event.type !== 'peerDown' || event.peer !== replica.leader) return;
  const { term, membership } = replica.status().engine;
  const turn = votersOf(membership)
    .filter((id) => id !== event.peer)
    .indexOf(replica.id);
  if (turn < 0) return;
  const isUnchanged = (): boolean => {
    const { state, engine } = replica.status();
    return state === 'running' && engine.term === term;
  };
  // Deferred, because the replica reports events in the middle of a step.
  setImmediate(() => {
    if (isUnchanged()) replica.forgetLeader();
  });
  setTimeout(
    () => {
      if (isUnchanged() && replica.leader === undefined) replica.campaign();
    },
    firstDelayMs + turn * turnMs,
  ).unref();
}

// Transfers the leadership before a node shuts down (Raft dissertation §3.10), so that clients need not wait for an
// election timeout. The engines select the new leader; `transferLeadership` decides whether and how long to try.

/** Pause after a failed transfer, in milliseconds. */
const pauseMs = 20;

/**
 * Transfers the leadership to another node, provided that this replica is the leader and the other connected voters
 * form a majority.
 *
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
