/** Protocol-independent checks for a requested membership change. */
import type { Refusal } from '../engine.js';
import { isSynodError } from '../errors.js';
import type { LogIndex, NodeId } from '../ids.js';
import { checkMembership, type Membership, sameMembership } from '../membership.js';
import { encodeMembership, type Memberships } from './memberships.js';

/** Why a request is refused. */
export type Reason = Pick<Refusal, 'code' | 'reason'>;

/** Returns a refusal if the membership changed since the caller read it. */
export function reasonConflict(memberships: Memberships, expected: LogIndex | undefined): Reason | undefined {
  const { index } = memberships.latest;
  if (expected === undefined || expected === index) return undefined;
  return {
    code: 'CONFLICT',
    reason: `the current membership is in entry ${index}, not ${expected}: read the membership again and retry`,
  };
}

/**
 * Returns a refusal if the target membership is malformed or equals the current one, or if it changes or reuses a
 * member's ordinal.
 */
export function reasonInvalid(present: Membership, target: Membership): Reason | undefined {
  const invalid = (reason: string): Reason => ({ code: 'INVALID', reason });
  try {
    checkMembership(target);
  } catch (error) {
    if (isSynodError(error)) return invalid(error.message);
    throw error;
  }
  if (target.outgoingVoters.length > 0)
    return invalid('outgoingVoters of the target must be empty: the target lists only the new members');
  for (const { id, ordinal } of target.members) {
    const known = present.members.find((member) => member.id === id || member.ordinal === ordinal);
    if (known === undefined || (known.id === id && known.ordinal === ordinal)) continue;
    return invalid(
      known.id === id
        ? `${id} has ordinal ${known.ordinal}, which cannot change to ${ordinal}`
        : `ordinal ${ordinal} belongs to ${known.id}: give ${id} an ordinal that no member has ever had`,
    );
  }
  if (sameMembership(present, target)) return invalid('the target is equal to the current membership');
  return undefined;
}

/** Returns a refusal if the encoded membership is longer than `dataBytesMax` bytes. */
export function reasonTooLarge(membership: Membership, dataBytesMax: number): Reason | undefined {
  const { length } = encodeMembership(membership);
  if (length <= dataBytesMax) return undefined;
  return {
    code: 'TOO_LARGE',
    reason:
      `the membership entry with ${membership.members.length} members has ${length} ` +
      `bytes: storage and transport accept at most ${dataBytesMax}`,
  };
}

/**
 * Returns a refusal if a node is too far behind to become a voter.
 *
 * @param id - The node.
 * @param lag - Number of entries that it lacks; `undefined` if the leader does not replicate to it.
 * @param lagMax - Maximum allowed lag.
 */
export function reasonBehind(id: NodeId, lag: number | undefined, lagMax: number): Reason | undefined {
  if (lag !== undefined && lag <= lagMax) return undefined;
  const reason =
    lag === undefined
      ? `${id} has none of the log yet: add it as a learner first, or set admitLagging`
      : `learner ${id} is ${lag} entries behind: at most ${lagMax} are allowed to become a voter`;
  return { code: 'NOT_READY', reason };
}
