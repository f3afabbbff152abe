/**
 * Keeps a node in its group. Two nodes that disagree about the founding members or the quorum rule can each find a
 * quorum without the other, and then commit different commands. So a node stores a fingerprint of the founders and
 * refuses a restart with others, and it stamps its messages and ignores those with another stamp.
 *
 * The founders always come from the options, never from a log or a snapshot, so a node that is added later has the same
 * fingerprint. Lease terms are in the stamp but are not stored, because they may change while all nodes are stopped.
 */
import {
  type EngineMessage,
  type Fingerprint,
  FingerprintBuilder,
  InvalidArgumentError,
  type LeaseTerms,
  type Membership,
  membersMax,
  type NodeId,
} from '@synod/core';

/** The fields of a message that say to which group its sender belongs. */
export interface GroupStamp {
  readonly group: number;
  readonly leaseTerms: LeaseTerms | undefined;
}

/** The nodes whose latest message had another stamp, with the difference and the tick of that message. */
export type ForeignPeers = Map<NodeId, { readonly reason: string; readonly tick: number }>;

/** Returns the fingerprint of the founders' ids, roles and ordinals. It is stored, so it must never change. */
export function fingerprintOfFounders({ members, outgoingVoters }: Membership): Fingerprint {
  const founders = members.map(({ id, role, ordinal }) => [id, role, ordinal]);
  return new FingerprintBuilder().plain([founders, [...outgoingVoters].sort()]).digest();
}

/**
 * Checks that a node restarts with the founders of its saved state.
 *
 * @param saved - The saved fingerprint. A state without one adopts the given founders.
 * @param advice - How the members of this protocol are changed.
 * @throws InvalidArgumentError when they differ.
 */
export function demandSavedFounders(
  id: NodeId,
  saved: Fingerprint | undefined,
  founders: Membership,
  advice = 'To grow or shrink the group, pass the input changeMembership to its leader, and start each new node with the founding members too',
): void {
  if (saved === undefined || saved === fingerprintOfFounders(founders)) return;
  const given = founders.members.map((member) => member.id).join(', ');
  throw new InvalidArgumentError(
    `the founding members are given as ${given}, but ${id} has saved its state with other ids, roles or ordinals: ` +
      `start it with its previous members, or committed values could be lost. ${advice}`,
  );
}

/** Returns the stamp of a group. `rule` is absent for majorities. */
export function groupStamp(founders: Fingerprint, rule?: Fingerprint, leaseTerms?: LeaseTerms): GroupStamp {
  const digest = new FingerprintBuilder().text(founders).text(rule).digest();
  // 30 bits, because V8 stores such a number without an allocation.
  return { group: Number.parseInt(digest.slice(0, 8), 16) >>> 2, leaseTerms };
}

/** Writes a stamp into a message that the engine has just created. */
export function stampMessage(message: EngineMessage, { group, leaseTerms }: GroupStamp): void {
  const stamped: Partial<Record<keyof GroupStamp, unknown>> = message;
  stamped.group = group;
  if (leaseTerms !== undefined) stamped.leaseTerms = { ...leaseTerms };
}

/**
 * Returns why a message must be ignored, or `undefined` if it is from this group, and updates `foreign`. Call it before
 * anything in the message takes effect, its term included.
 */
export function reasonForeign(
  own: GroupStamp,
  foreign: ForeignPeers,
  message: EngineMessage,
  tick: number,
): string | undefined {
  const reason = differenceOf(own, message);
  if (foreign.size > 0) foreign.delete(message.from);
  if (reason === undefined) return undefined;
  const [oldest] = foreign.keys();
  if (oldest !== undefined && foreign.size >= membersMax) foreign.delete(oldest);
  foreign.set(message.from, { reason, tick });
  return reason;
}

function differenceOf(own: GroupStamp, { from, group, leaseTerms }: EngineMessage): string | undefined {
  if (group === undefined) return undefined;
  if (group !== own.group) return `${from} was started with other founding members or other quorums`;
  const isSame =
    leaseTerms?.electionTicks === own.leaseTerms?.electionTicks &&
    leaseTerms?.driftTicks === own.leaseTerms?.driftTicks;
  return isSame
    ? undefined
    : `${from} has ${textOf(leaseTerms)}, but this node has ${textOf(own.leaseTerms)}`;
}

function textOf(terms: LeaseTerms | undefined): string {
  return terms
    ? `leases with electionTicks ${terms.electionTicks} and driftTicks ${terms.driftTicks}`
    : 'no leases';
}
