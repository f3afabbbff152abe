/** Interface between a replica and quiescence: whether the replica gets ticks, and the position at which it is idle. */
import type { EngineStatus, GroupId, LogIndex, Membership, NodeId, Term } from '@synod/core';

/** Position of a replica that has nothing pending. */
export interface IdlePosition {
  /** The current leader. */
  readonly leader: NodeId;
  readonly term: Term;
  /**
   * Index of the last committed entry. The entry is durable and applied on this node. If this node is the leader, all
   * members have also acknowledged the entry.
   */
  readonly index: LogIndex;
  readonly membership: Membership;
}

/**
 * Quiescence state of a replica. An `active` replica gets ticks. An `offering` replica is a leader that gets no ticks
 * while it waits for the members to agree to quiesce. A `quiescent` replica gets no ticks until it is woken.
 */
export type QuiescenceState = 'active' | 'offering' | 'quiescent';

/** Replica methods that the quiescence protocol calls. */
export interface PausableReplica {
  readonly group: GroupId;
  /** Returns the position at which the replica is idle, or `undefined` when anything is pending. */
  idlePosition(): IdlePosition | undefined;
  /** Sets the quiescence state. After waking, leases are not trusted until a quorum has confirmed a read barrier. */
  setQuiescence(state: QuiescenceState): void;
}

/**
 * Returns the log position of an idle engine, otherwise `undefined`. An engine is idle if every committed entry is
 * durable and applied. A leader must also have committed its whole log, and every member must have acknowledged that
 * log.
 *
 * @remarks A follower may have entries that the leader does not know, such as a value that only this follower accepted
 * before a Paxos leader failed. Such entries do not keep the group from being idle: a later leader decides their
 * outcome.
 * @param status - Status of the engine.
 * @param appliedIndex - Index of the last entry that the state machine has applied.
 */
export function idlePositionOf(status: EngineStatus, appliedIndex: LogIndex): IdlePosition | undefined {
  const { id, role, leader, term, commitIndex: index, lastIndex, durableIndex, membership, peers } = status;
  const isApplied = status.appliedIndex === index && appliedIndex === index;
  if (!isApplied || durableIndex < index || leader === undefined || status.pendingReads > 0) return undefined;
  if (membership.outgoingVoters.length > 0 || status.transferTo !== undefined) return undefined;
  if (role === 'follower' || role === 'learner') return { leader, term, index, membership };
  if (role !== 'leader' || leader !== id || lastIndex !== index) return undefined;
  const isEverywhere = membership.members.every(({ id: member }) => {
    const progress = peers.find((peer) => peer.id === member);
    return member === id || (progress?.matchIndex === index && progress.inFlight === 0);
  });
  return isEverywhere ? { leader, term, index, membership } : undefined;
}
