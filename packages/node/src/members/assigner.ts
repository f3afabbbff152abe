/**
 * The leader assigns each member's id to one incarnation (storage id), in a membership entry. A node that is not a
 * founder takes part only after its assignment is committed (see `identity/admission.ts`). The idea is from Kafka's
 * KIP-853.
 */
import type { Assignments, LogIndex, Membership, NodeId } from '@synod/core';
import type { Incarnations } from '../identity/incarnations.js';
import type { WriteCounts } from '../identity/write-counts.js';
import type { LocalCalls } from '../loop/local-calls.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';

interface Dependencies {
  readonly driver: EngineDriver;
  readonly calls: LocalCalls;
  readonly incarnations: Incarnations;
  readonly writeCounts: WriteCounts;
}

/** Adds assignments to each change of members, and proposes those that become possible between two changes. */
export class Assigner {
  /** Whether an entry that only adds assignments is in progress. A change of members must wait for it. */
  isPending = false;
  readonly #deps: Dependencies;
  /** The index of each such entry that this node has committed, by the index of the membership before it. */
  readonly #successors = new Map<LogIndex, LogIndex>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** On the leader, proposes the missing assignments, if any. Call it periodically, because a proposal can fail. */
  propose(): void {
    const { driver, calls, incarnations } = this.#deps;
    if (!driver.isLeader || this.isPending) return;
    // The founders need no entry as long as they are the only members.
    const { founders } = incarnations.identity;
    if (driver.members.membership.members.every(({ id }) => founders.includes(id))) return;
    const { membership, membershipIndex = 0, isMembershipPending } = driver.status();
    const target = this.complete(membership);
    if (isMembershipPending || target.assignments.length === (membership.assignments?.length ?? 0)) return;
    this.isPending = true;
    calls
      .changeMembership(target, { ifMembershipIndex: membershipIndex })
      .then(({ index }) => this.#successors.set(membershipIndex, index))
      .finally(() => (this.isPending = false))
      .catch(() => undefined);
  }

  /** Returns `target` with the current assignments, plus one for each member that this leader may assign now. */
  complete(target: Membership): Membership & { readonly assignments: Assignments } {
    const { driver, incarnations } = this.#deps;
    const { members, assignments: present = [] } = driver.status().membership;
    const unassigned = new Set([...members, ...target.members].map(({ id }) => id));
    for (const { id } of present) unassigned.delete(id);
    const added = [...unassigned].flatMap((id) => {
      const incarnation = incarnations.known(id);
      return incarnation !== undefined && this.#mayAssign(id) ? [{ id, incarnation }] : [];
    });
    return { ...target, assignments: [...present, ...added] };
  }

  /**
   * Advances the index of a membership past the entries of {@link Assigner.propose} that directly follow it. These
   * entries change no member, so a change that is conditional on `index` does not conflict with them.
   */
  skip(index: LogIndex): LogIndex {
    const next = this.#successors.get(index);
    return next === undefined ? index : this.skip(next);
  }

  /** A founder's id may go only to an admitted incarnation, because the founders may have admitted another one. */
  #mayAssign(id: NodeId): boolean {
    const { driver, incarnations, writeCounts } = this.#deps;
    if (id === incarnations.identity.id || !incarnations.identity.founders.includes(id)) return true;
    // Only admitted nodes report their writes and acknowledge entries.
    const { peers, membership } = driver.status();
    if (peers.some((peer) => peer.id === id && peer.matchIndex > 0)) return true;
    // Counts are kept by incarnation, so a directory that was reused under another id has reported its count as that id.
    const recorded = incarnations.known(id);
    const isReused = membership.assignments?.some(({ incarnation }) => incarnation === recorded);
    return !isReused && writeCounts.of(id).writes > 0;
  }
}
