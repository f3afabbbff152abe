/**
 * Checks the membership of a group: which membership is in effect at an index, and whether changes follow the rules
 * (Raft §6; dissertation §4). A membership is known here once any node has applied its entry.
 */
import {
  type Entry,
  type LogIndex,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type Term,
  votersOf,
} from '@synod/core';
import { formatMembership, membershipOf } from '../../format.js';
import type { Coverage } from '../coverage.js';
import { check } from './violation.js';

interface Governing {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** All committed memberships of a group. */
export class MembershipLedger {
  readonly #committed: [Governing, ...Governing[]];
  readonly #coverage: Coverage;
  /** The latest membership that is not joint. */
  #settled: Membership;
  /** The term in which each node was last removed. */
  readonly #removedIn = new Map<NodeId, Term>();

  /** @param founding - The initial members of the group. */
  constructor(founding: Membership, coverage: Coverage) {
    this.#committed = [{ index: 0, membership: founding }];
    this.#settled = founding;
    this.#coverage = coverage;
  }

  /** The latest membership that is known to be committed. */
  get latest(): Governing {
    return this.#committed.at(-1) ?? this.#committed[0];
  }

  /** All committed memberships, oldest first. */
  get all(): readonly Membership[] {
    return this.#committed.map(({ membership }) => membership);
  }

  /** Returns the membership in effect after the committed entry at `index`, or the initial membership for index 0. */
  at(index: LogIndex): Membership {
    return (this.#committed.filter((each) => each.index <= index).at(-1) ?? this.#committed[0]).membership;
  }

  /** Whether a node belongs to the latest committed membership. */
  isMember(id: NodeId): boolean {
    const { members, outgoingVoters } = this.latest.membership;
    return members.some((member) => member.id === id) || outgoingVoters.includes(id);
  }

  /** Called when an entry is applied for the first time on any node. */
  applied(entry: Entry): void {
    if (entry.kind !== 'membership') return;
    const membership = membershipOf(entry);
    this.#committed.push({ index: entry.index, membership });
    if (membership.outgoingVoters.length === 0) this.#countChanges(membership, entry.term);
  }

  /**
   * Counts two cases for the coverage report: a learner is promoted, or a node is removed and added back within one
   * term.
   */
  #countChanges(after: Membership, term: Term): void {
    const settled = this.#settled;
    this.#settled = after;
    const roleIn = ({ members }: Membership, id: NodeId) => members.find((member) => member.id === id)?.role;
    for (const { id, role } of after.members) {
      const earlier = roleIn(settled, id);
      if (earlier === 'learner' && role === 'voter') this.#coverage.reach('learner promoted');
      if (earlier === undefined && this.#removedIn.get(id) === term)
        this.#coverage.reach('node added again in the same term');
    }
    for (const { id } of settled.members) if (roleIn(after, id) === undefined) this.#removedIn.set(id, term);
  }

  /** Checks that a snapshot contains the membership in effect at the snapshot's index. */
  snapshotTaken(id: NodeId, index: LogIndex, membership: Membership): void {
    const governing = this.at(index);
    check(
      isSame(membership, governing),
      'membership',
      () =>
        `${id} takes a snapshot at index ${index} with members ${formatMembership(membership)}, but the members are ${formatMembership(governing)}`,
    );
  }
}

/** The memberships in the log of one node. */
export class LogMemberships {
  readonly #entries: Governing[] = [];
  #base: Governing;
  /** Number of times that the latest membership in the log has changed. */
  changes = 0;

  /** @param base - The membership at the start of the log. */
  constructor(base: Governing) {
    this.#base = base;
  }

  /** The latest membership in the log. */
  get latest(): Governing {
    return this.#entries[this.#entries.length - 1] ?? this.#base;
  }

  /** Returns the memberships in the log after an index. */
  after(index: LogIndex): readonly Membership[] {
    return this.#entries.filter((entry) => entry.index > index).map(({ membership }) => membership);
  }

  append(entry: Entry): void {
    if (entry.kind !== 'membership') return;
    this.#entries.push({ index: entry.index, membership: membershipOf(entry) });
    this.changes++;
  }

  truncate(from: LogIndex): void {
    while ((this.#entries[this.#entries.length - 1]?.index ?? 0) >= from) {
      this.#entries.pop();
      this.changes++;
    }
  }

  /** Moves the start of the log forward to `base`. Does nothing if the log already starts there or later. */
  discard(base: Governing): void {
    if (base.index <= this.#base.index) return;
    if (this.latest.index <= base.index && !isSame(this.latest.membership, base.membership)) this.changes++;
    this.#base = base;
    while ((this.#entries[0]?.index ?? Number.POSITIVE_INFINITY) <= base.index) this.#entries.shift();
  }
}

/**
 * Checks that the membership `after` may follow `before` in a log. To change the voters, a log must first have a joint
 * membership (old and new voters), and then the new members alone. A member's `ordinal`, its number in the group, must
 * not change.
 */
export function checkMembershipStep(
  id: NodeId,
  index: LogIndex,
  before: Membership,
  after: Membership,
): void {
  check(
    isStep(before, after) && keepsOrdinals(before, after),
    'membership',
    () =>
      `${id} writes members ${formatMembership(after)} at index ${index}, after ${formatMembership(before)}`,
  );
}

function isStep(before: Membership, after: Membership): boolean {
  if (before.outgoingVoters.length > 0) return isSame(after, { ...before, outgoingVoters: [] });
  const { outgoingVoters } = after;
  return sameNodes(outgoingVoters.length > 0 ? outgoingVoters : votersOf(after), votersOf(before));
}

function keepsOrdinals(before: Membership, after: Membership): boolean {
  return after.members.every(({ id, ordinal }) =>
    before.members.every((known) => (known.id === id) === (known.ordinal === ordinal)),
  );
}

/** Whether the nodes for which `holds` returns true form a quorum of `membership`. */
export type QuorumTest = (membership: Membership, holds: (id: NodeId) => boolean) => boolean;

/** Whether the nodes for which `holds` returns true are a majority of the voters (of both sets, if joint). */
export function isQuorum(membership: Membership, holds: (id: NodeId) => boolean): boolean {
  return new MajorityQuorum(membership).voteResult(holds) === 'won';
}

/** Whether two memberships are equal. */
export function isSame(left: Membership, right: Membership): boolean {
  return formatMembership(left) === formatMembership(right);
}

function sameNodes(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}
