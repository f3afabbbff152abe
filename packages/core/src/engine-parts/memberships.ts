/**
 * The memberships of a log. Each applies from the index of its entry onwards. Raft adds a membership when the entry is
 * appended (§6), and removes it if the entry is truncated. Multi-Paxos adds a membership when its slot is decided.
 */

import { ByteReader, ByteWriter } from '../bytes.js';
import type { Entry } from '../entry.js';
import { invariant, isSynodError } from '../errors.js';
import type { LogIndex } from '../ids.js';
import { type Membership, readMembership, writeMembership } from '../membership.js';
import type { FieldVisitor } from '../plain-values.js';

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

  /** Returns an independent copy. Used when an engine is cloned. */
  clone(): Memberships {
    const copy = new Memberships(this.latest);
    copy.#known = [...this.#known];
    return copy;
  }

  /** Exposes the private fields for writing or reading a checkpoint. */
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
export function encodeMembership(membership: Membership): Uint8Array {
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
