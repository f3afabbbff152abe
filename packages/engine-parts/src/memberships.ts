/**
 * The memberships of a log. Each applies from the index of its entry onwards. Raft adds a membership when the entry is
 * appended (§6), and removes it if the entry is truncated. Multi-Paxos adds a membership when its slot is decided.
 * The checks for a requested membership change are the same for both protocols.
 */
import {
  ByteReader,
  type Bytes,
  ByteWriter,
  checkMembership,
  type Entry,
  isSynodError,
  type LogIndex,
  type Membership,
  type NodeId,
  type Refusal,
  readMembership,
  type SnapshotMeta,
  writeMembership,
} from '@synod/core';
import {
  copyMembership,
  type FieldVisitor,
  invariant,
  keepsAssignments,
  sameMembership,
} from '@synod/core/toolkit';

/** A membership and the index from which it is in effect. */
export interface EffectiveMembership {
  /** Index of the membership entry, or of a snapshot that covers it; 0 for the founding members. */
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** The memberships of one log, from the one in effect at its start to the latest. */
export class Memberships {
  #known: EffectiveMembership[];

  /** @param first - The membership in effect after the snapshot, or the founding members. */
  constructor(first: EffectiveMembership) {
    this.#known = [first];
  }

  /** Exposes the private fields for writing or reading a checkpoint (the engine's serialized state). */
  visitFields(visit: FieldVisitor): void {
    this.#known = visit(this.#known);
  }

  /** The last membership of the log. */
  get latest(): EffectiveMembership {
    const latest = this.#known[this.#known.length - 1];
    invariant(latest !== undefined, 'a membership must be in effect');
    return latest;
  }

  /** The membership before the latest one. It takes effect again if the latest is truncated. */
  get previous(): Membership | undefined {
    return this.#known[this.#known.length - 2]?.membership;
  }

  /** All known memberships, oldest first. */
  get known(): readonly EffectiveMembership[] {
    return this.#known;
  }

  /** Returns the membership in effect after an index. */
  at(index: LogIndex): Membership | undefined {
    for (let position = this.#known.length - 1; position >= 0; position--) {
      const candidate = this.#known[position];
      if (candidate !== undefined && candidate.index <= index) return candidate.membership;
    }
    return undefined;
  }

  /** Adds the membership of an entry. */
  append({ index, data }: Entry): void {
    invariant(index > this.latest.index, `the membership at index ${index} must be after the previous one`);
    this.#known.push({ index, membership: decodeMembership(data) });
  }

  /** Removes the memberships of truncated entries. Returns whether this changes the current membership. */
  truncate(from: LogIndex): boolean {
    const before = this.#known.length;
    while (this.latest.index >= from && this.#known.length > 1) this.#known.pop();
    return this.#known.length < before;
  }

  /** Replaces all memberships with a snapshot's membership. */
  reset(first: EffectiveMembership): void {
    this.#known = [first];
  }

  /** Removes the memberships that were in effect only before `index`. */
  forgetBefore(index: LogIndex): void {
    while ((this.#known[1]?.index ?? Number.POSITIVE_INFINITY) <= index) this.#known.shift();
  }
}

/** Encodes a membership as the data of an entry. */
export function encodeMembership(membership: Membership): Bytes {
  const writer = new ByteWriter(64);
  writeMembership(writer, membership);
  return writer.take();
}

/**
 * Decodes the membership in the data of an entry.
 *
 * @throws DecodeError when the data is not a membership.
 */
export function decodeMembership(data: Uint8Array): Membership {
  const reader = new ByteReader(data);
  const membership = readMembership(reader);
  reader.end();
  return membership;
}

/** Whether the data of an entry is a valid membership. */
export function holdsMembership(data: Uint8Array): boolean {
  try {
    decodeMembership(data);
    return true;
  } catch (error) {
    if (isSynodError(error)) return false;
    throw error;
  }
}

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
 * current member's ordinal (its permanent number in the group).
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
  if (!keepsAssignments(present, target)) return invalid('the target must keep the current assignments');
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
 * @param lag - Number of entries that it lacks; `undefined` if the leader does not replicate to it.
 */
export function reasonBehind(id: NodeId, lag: number | undefined, lagMax: number): Reason | undefined {
  if (lag !== undefined && lag <= lagMax) return undefined;
  const reason =
    lag === undefined
      ? `${id} has none of the log yet: add it as a learner first, or set admitLagging`
      : `learner ${id} is ${lag} entries behind: at most ${lagMax} are allowed to become a voter`;
  return { code: 'NOT_READY', reason };
}

/** Returns a description of a snapshot that shares no object with the given one. */
export function copySnapshotMeta(meta: SnapshotMeta): SnapshotMeta {
  return { ...meta, membership: copyMembership(meta.membership) };
}
