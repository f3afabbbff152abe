/**
 * Starts an election without waiting for the election timeout when there is evidence that no leader exists: the node is
 * the only voter, or its connection to the leader was closed, which happens when the leader's process dies. If only
 * this one connection failed, the other voters refuse the pre-vote (Raft dissertation §9.6), and the leader stays.
 */
import { votersOf } from '@synod/core';
import type { HostEvent, Replica } from '@synod/replica';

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
 * @param replica - The replica.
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
