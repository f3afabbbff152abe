/**
 * Leader leases (Raft dissertation §6.4.1): voters that hear from a leader elect no other node for an election timeout.
 * So after a quorum has acknowledged its heartbeats, a leader may serve reads locally for nearly an election timeout.
 * The lease starts when those heartbeats were sent, not when the answers arrived. Leases work in Paxos too:
 * every phase-1 quorum intersects the phase-2 quorum that has just answered.
 *
 * Rules that make leases safe here, beyond the dissertation:
 * - for `electionTicks` after a leader's last message, and after a restart, a voter grants no vote or promise in any
 *   term and does not campaign. The exceptions are a leadership transfer, and a Paxos leader that raises its ballot;
 * - that time is in the hard state, so it also holds after a restart with shorter leases or none;
 * - the lease is shorter than `electionTicks` by `driftTicks`, which covers clock drift and the rounding to whole
 *   ticks;
 * - once a leader has told another node to take over, that node may be elected at any time, so the leader has no lease
 *   for the rest of its term;
 * - ticks that the leader missed while it was suspended also use up its lease (the field `missed` of a tick input).
 */

import type { EngineStatus, LeaseTerms } from '@synod/core';
import type { FieldVisitor, LeaseBound } from '@synod/core/toolkit';

/** The part of an engine's state on which leases depend. */
export interface LeaseHolder {
  /** The leader's lease; `undefined` on other nodes and when leases are off. */
  readonly lease: Lease | undefined;
  /** Ticks since the engine was started, including missed ones. */
  readonly ticks: number;
  /** Ticks since the last message from a leader of any term, capped at `electionTicks`. */
  readonly ticksSinceLeader: number;
  /** Remaining ticks of a longer lease that this node may have granted before its restart. */
  readonly formerLeaseTicks: number;
  readonly settings: { readonly electionTicks: number; readonly lease: LeaseBound | undefined };
}

interface SentRounds {
  /** Each broadcast of heartbeats is a numbered round. This is the first round that was sent at `tick`. */
  readonly round: number;
  readonly tick: number;
}

/** The lease of a leader in one term. */
export class Lease {
  /** Start of the lease: the tick at which the leader sent the latest heartbeats that a quorum has acknowledged. */
  since: number | undefined;
  /** Whether another node was asked to take over in this term. */
  ended = false;
  #sent: SentRounds[] = [];

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#sent = visit(this.#sent);
  }

  /** Records the tick at which the heartbeats of a round were sent. */
  sent(round: number, tick: number): void {
    const last = this.#sent[this.#sent.length - 1];
    if (last?.tick !== tick) this.#sent.push({ round, tick });
  }

  /** Records that a quorum has answered a round. */
  confirmed(round: number): void {
    for (let next = this.#sent[1]; next !== undefined && next.round <= round; next = this.#sent[1])
      this.#sent.shift();
    const newest = this.#sent[0];
    if (newest !== undefined && newest.round <= round) this.since = newest.tick;
  }

  /**
   * Suspends the lease after a membership change. It resumes when a quorum of the new members answers a later round.
   * Earlier answers do not count, because they could not keep the old voters from electing another leader.
   */
  restart(): void {
    this.since = undefined;
    this.#sent = [];
  }
}

/**
 * Returns the number of ticks for which this leader may still serve reads without asking a quorum, or 0 without a
 * lease.
 */
export function leaseTicksLeft({ lease, settings, ticks }: LeaseHolder): number {
  if (lease === undefined || settings.lease === undefined || lease.since === undefined) return 0;
  if (lease.ended) return 0;
  return Math.max(0, lease.since + settings.electionTicks - settings.lease.driftTicks - ticks);
}

/** Whether this node must not vote or promise yet, because a leader's lease may still rely on that. */
export function isBoundByLease({ settings, ticksSinceLeader, formerLeaseTicks }: LeaseHolder): boolean {
  if (formerLeaseTicks > 0) return true;
  return settings.lease !== undefined && ticksSinceLeader < settings.electionTicks;
}

/** Returns the ticks for which this node must not vote or promise after a restart, for the hard state. */
export function leaseTicksToSave({ settings, formerLeaseTicks }: LeaseHolder): number {
  return Math.max(formerLeaseTicks, settings.lease === undefined ? 0 : settings.electionTicks);
}

/** Returns the lease fields of the status; empty when leases are off. */
export function leaseStatus(state: LeaseHolder): Pick<EngineStatus, 'leaseTerms' | 'leaseTicksLeft'> {
  const leaseTerms = leaseTermsOf(state.settings);
  return leaseTerms === undefined ? {} : { leaseTerms, leaseTicksLeft: leaseTicksLeft(state) };
}

/** Returns the settings on which all nodes with leases must agree; `undefined` when leases are off. */
export function leaseTermsOf({ lease, electionTicks }: LeaseHolder['settings']): LeaseTerms | undefined {
  return lease && { electionTicks, driftTicks: lease.driftTicks };
}
