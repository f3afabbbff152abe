/**
 * The acceptor's votes in memory, by slot and possibly with gaps. Votes reach the disk in numbered writes called saves,
 * and the runtime confirms each durable save with a receipt. A vote counts as durable only once the save that contains
 * the latest change of its slot is confirmed.
 *
 * An entry's `term` is the ballot in which its value was first proposed. A value is "adopted" if a later ballot
 * proposes it again. The entry does not record that later ballot, so the ballot is saved as `votesAgain` in the hard
 * state (a small record that is stored beside the entries).
 */

import {
  type Entry,
  InvariantViolation,
  type LogIndex,
  type LogPosition,
  type SaveReceipt,
  type Term,
} from '@synod/core';
import type { FieldVisitor } from '@synod/core/toolkit';
import { entryBytes as entryBytesOf, invariant } from '@synod/core/toolkit';
import type { VotesAgain } from './hard-state.js';
import { itemsMax } from './messages.js';

interface Slot {
  readonly entry: Entry;
  /** Ballot of the vote for the entry. */
  ballot: Term;
  /**
   * Sequence number of the save that contains the vote; 0 if it was recovered, {@link notTaken} if it is not part of a
   * save yet.
   */
  save: number;
}

/**
 * Marks a vote that is not part of a save yet. It is a small integer, because V8 would store a value such as `Infinity`
 * as a separate heap object in every slot.
 */
const notTaken = -1;

/** The slot changes that go into the next save. */
export interface UnsavedSlots {
  readonly receipt: SaveReceipt;
  readonly discardThrough: LogPosition | undefined;
  readonly entries: readonly Entry[];
  /** Once the save is durable, all slots up to this one are on disk in their current state. */
  readonly savedThrough: LogIndex;
}

/** Consecutive values for one message. */
export interface SlotSlice {
  readonly from: LogIndex;
  readonly through: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/** The votes of an acceptor, after a discarded prefix. */
export class Slots {
  #discarded: LogPosition;
  #slots: (Slot | undefined)[] = [];
  /** All slots up to this one have a durable vote. */
  #durableIndex: LogIndex;
  /** Slots whose entry is not part of any save yet. */
  #unsaved: LogIndex[] = [];
  #votedAgain = false;
  /** Upper bound of the slots with a vote for an adopted value. */
  #votedAgainThrough: LogIndex = 0;
  #discardThrough: LogPosition | undefined;
  #saves = 0;
  #durableSave = 0;
  #lastSlice: SlotSlice | undefined;

  /**
   * @param discarded - The last discarded position.
   * @param entries - The durable entries after it, in ascending order.
   * @param votesAgain - Votes that were cast in a later ballot than the one that first proposed the entry.
   */
  constructor(discarded: LogPosition, entries: readonly Entry[], votesAgain: readonly VotesAgain[]) {
    this.#discarded = discarded;
    this.#durableIndex = discarded.index;
    let at = 0;
    for (const entry of entries) {
      invariant(
        entry.index > discarded.index,
        `recovered entry ${entry.index} must be after the discarded prefix`,
      );
      while ((votesAgain[at]?.through ?? Number.POSITIVE_INFINITY) < entry.index) at++;
      const range = votesAgain[at];
      // The ballot of the latest vote is the higher of `range.ballot` and `entry.term`, because the ballots of a slot
      // only grow. `entry.term` can be the higher one if this entry has replaced the vote that `range` describes.
      const again = range !== undefined && range.from <= entry.index ? range.ballot : 0;
      this.#put(entry, Math.max(again, entry.term), 0);
      if (again > entry.term) this.#votedAgainThrough = entry.index;
    }
    this.#advanceDurable();
  }

  /** Returns the total size of the entries. */
  logBytes(): number {
    return this.#slots.reduce((sum, slot) => sum + (slot === undefined ? 0 : entryBytes(slot.entry)), 0);
  }

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#discarded = visit(this.#discarded);
    this.#slots = visit(this.#slots);
    this.#durableIndex = visit(this.#durableIndex);
    this.#unsaved = visit(this.#unsaved);
    this.#votedAgain = visit(this.#votedAgain);
    this.#votedAgainThrough = visit(this.#votedAgainThrough);
    this.#discardThrough = visit(this.#discardThrough);
    this.#saves = visit(this.#saves);
    this.#durableSave = visit(this.#durableSave);
  }

  get discarded(): LogPosition {
    return this.#discarded;
  }

  get firstIndex(): LogIndex {
    return this.#discarded.index + 1;
  }

  /** Last slot with a vote. */
  get lastIndex(): LogIndex {
    return this.#discarded.index + this.#slots.length;
  }

  get durableIndex(): LogIndex {
    return this.#durableIndex;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#at(index)?.entry;
  }

  /** Returns the ballot in which the value of a slot was first proposed, or `undefined` if it is not known. */
  termAt(index: LogIndex): Term | undefined {
    return index === this.#discarded.index ? this.#discarded.term : this.#at(index)?.entry.term;
  }

  /** Returns the ballot of the vote in a slot, or 0 if there is none. */
  ballotAt(index: LogIndex): Term {
    return this.#at(index)?.ballot ?? 0;
  }

  /** Whether the vote in a slot is durable. */
  isDurable(index: LogIndex): boolean {
    if (index <= this.#durableIndex) return true;
    const slot = this.#at(index);
    return slot !== undefined && this.#isSaved(slot);
  }

  /**
   * Records a vote for a value in a ballot.
   *
   * @returns The replaced entry, if the slot held a different value.
   */
  vote(entry: Entry, ballot: Term): Entry | undefined {
    const known = this.#at(entry.index);
    if (known === undefined || known.entry.term !== entry.term) {
      this.#put(entry, ballot, notTaken);
      this.#unsaved.push(entry.index);
    } else {
      if (known.ballot >= ballot) return undefined;
      known.ballot = ballot;
      // An entry that is already saved is not written again: only the new ballot must be saved.
      if (known.save !== notTaken) known.save = notTaken;
    }
    if (ballot !== entry.term) {
      this.#votedAgain = true;
      if (entry.index > this.#votedAgainThrough) this.#votedAgainThrough = entry.index;
    }
    this.#distrust(entry.index);
    return known === undefined || known.entry.term === entry.term ? undefined : known.entry;
  }

  /**
   * Stores a decided value in its slot. The ballot of an earlier vote is kept, because the ballots of a slot never
   * decrease.
   *
   * @returns The replaced entry, if the slot held a different value.
   */
  setDecided(entry: Entry): Entry | undefined {
    const known = this.#at(entry.index);
    if (known?.entry.term === entry.term) return undefined;
    return this.vote(entry, Math.max(known?.ballot ?? 0, entry.term));
  }

  /**
   * Returns consecutive values, starting at slot `from`. Stops at `bytesMax` bytes, but always includes the first
   * value.
   */
  slice(from: LogIndex, through: LogIndex, bytesMax: number): SlotSlice {
    const last = this.#lastSlice;
    // Reuse the last slice, because all up-to-date followers receive the same values.
    if (last !== undefined && last.from === from && last.through === through) return last;
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= through; index++) {
      const entry = this.entryAt(index);
      if (entry === undefined || entries.length === itemsMax) break;
      const more = entryBytes(entry);
      if (bytes + more > bytesMax && entries.length > 0) break;
      bytes += more;
      entries.push(entry);
    }
    const slice = { from, through: from + entries.length - 1, entries, bytes };
    if (slice.through === through) this.#lastSlice = slice;
    return slice;
  }

  /**
   * Finds the run of consecutive slots, starting at `from`, that have a vote in the given ballot. Returns the run's
   * last slot, or `from - 1` if the run is empty. Checks slots up to `last`, and counts only durable votes if `durable`
   * is set.
   */
  runOf(ballot: Term, from: LogIndex, last: LogIndex, durable: boolean): LogIndex {
    let index = from;
    for (; index <= last; index++) {
      const slot = this.#at(index);
      if (slot === undefined || slot.ballot !== ballot || (durable && !this.#isSaved(slot))) break;
    }
    return index - 1;
  }

  /**
   * Discards all slots up to the given one, which must be covered by this node's own snapshot. Returns the last
   * discarded position, or `undefined` if there was nothing to discard.
   */
  discardThrough(index: LogIndex): LogPosition | undefined {
    const term = this.termAt(index);
    if (term === undefined || index <= this.#discarded.index) return undefined;
    this.#discard({ index, term });
    return this.#discarded;
  }

  /** Discards all slots that a snapshot covers and returns their entries. Votes in later slots are kept. */
  coverThrough(position: LogPosition): readonly Entry[] {
    if (position.index <= this.#discarded.index) return [];
    const covered = this.#slots.slice(0, position.index - this.#discarded.index);
    this.#discard(position);
    return covered.flatMap((slot) => (slot === undefined ? [] : [slot.entry]));
  }

  /**
   * Returns the votes for adopted values in undecided slots, for the hard state of a save. Call it right after
   * `takeUnsaved`, which selects the entries of that save.
   *
   * A slot is left out if its new value did not fit into the save. The disk may still hold the slot's old value, so
   * storing the new ballot would record a vote that this node never cast.
   *
   * Leaving the slot out also drops any ballot that the hard state held for the old value. That is safe: a later
   * ballot has proposed a different value, so the old value cannot be decided in the dropped ballot.
   */
  votesAgain(decided: LogIndex): readonly VotesAgain[] {
    const found: VotesAgain[] = [];
    let waiting = 0;
    for (let index = decided + 1; index <= this.#votedAgainThrough; index++) {
      while ((this.#unsaved[waiting] ?? index) < index) waiting++;
      const slot = this.#at(index);
      if (slot === undefined || this.#unsaved[waiting] === index) continue;
      const last = found[found.length - 1];
      // An adjacent vote in the same ballot extends the previous range. If its value was not adopted, listing the vote
      // is redundant but still correct.
      if (last !== undefined && last.through === index - 1 && last.ballot === slot.ballot)
        found[found.length - 1] = { ...last, through: index };
      else if (slot.ballot !== slot.entry.term)
        found.push({ from: index, through: index, ballot: slot.ballot });
    }
    return found;
  }

  /** Whether there are unsaved votes that must be stored in the hard state. */
  get hasVotedAgain(): boolean {
    return this.#votedAgain;
  }

  /** Whether there are changes of slots that are not part of a save yet. */
  hasUnsaved(): boolean {
    return this.#unsaved.length > 0 || this.#votedAgain || this.#discardThrough !== undefined;
  }

  /**
   * Returns the changes for the next save, up to its size limit, and marks them as being saved.
   *
   * @param bytesMax - Maximum bytes of entries in the save; it contains at least one entry.
   */
  takeUnsaved(bytesMax: number): UnsavedSlots {
    const sequence = ++this.#saves;
    const entries: Entry[] = [];
    const unsaved = ascending(this.#unsaved);
    let bytes = 0;
    let position = 0;
    for (; position < unsaved.length; position++) {
      const index = unsaved[position] ?? 0;
      const slot = this.#at(index);
      if (slot === undefined || entries[entries.length - 1]?.index === index) continue;
      bytes += entryBytes(slot.entry);
      if (bytes > bytesMax && entries.length > 0) break;
      entries.push(slot.entry);
      slot.save = sequence;
    }
    this.#unsaved = position === unsaved.length ? [] : unsaved.slice(position);
    const savedThrough = (this.#unsaved[0] ?? Number.POSITIVE_INFINITY) - 1;
    if (this.#votedAgain) this.#takeVotesAgain(sequence);
    const discardThrough = this.#discardThrough;
    this.#votedAgain = this.#votedAgain && this.#unsaved.length > 0;
    this.#discardThrough = undefined;
    return { receipt: { sequence }, discardThrough, entries, savedThrough };
  }

  /**
   * Marks a vote as part of this save if its value is already saved and only its ballot has changed. Such votes are
   * stored in the save's hard state.
   */
  #takeVotesAgain(sequence: number): void {
    let waiting = 0;
    for (let index = this.firstIndex; index <= this.#votedAgainThrough; index++) {
      while ((this.#unsaved[waiting] ?? index) < index) waiting++;
      const slot = this.#at(index);
      if (slot?.save === notTaken && this.#unsaved[waiting] !== index) slot.save = sequence;
    }
  }

  /** Marks a save and all earlier ones as durable. */
  saved(sequence: number): void {
    this.#durableSave = sequence;
    this.#advanceDurable();
  }

  #isSaved({ save }: Slot): boolean {
    return save !== notTaken && save <= this.#durableSave;
  }

  #at(index: LogIndex): Slot | undefined {
    return this.#slots[index - this.#discarded.index - 1];
  }

  #put(entry: Entry, ballot: Term, save: number): void {
    const position = entry.index - this.#discarded.index - 1;
    if (position < 0) throw new InvariantViolation(`slot ${entry.index} must be after the discarded prefix`);
    while (this.#slots.length < position) this.#slots.push(undefined);
    this.#slots[position] = { entry, ballot, save };
  }

  #discard(to: LogPosition): void {
    this.#slots.splice(0, to.index - this.#discarded.index);
    this.#discarded = to;
    this.#discardThrough = to;
    this.#lastSlice = undefined;
    if (this.#unsaved.length > 0) this.#unsaved = this.#unsaved.filter((index) => index > to.index);
    if (this.#durableIndex < to.index) this.#durableIndex = to.index;
    this.#advanceDurable();
  }

  #distrust(index: LogIndex): void {
    if (this.#durableIndex >= index) this.#durableIndex = index - 1;
    const last = this.#lastSlice;
    if (last !== undefined && last.from <= index && index <= last.through) this.#lastSlice = undefined;
  }

  #advanceDurable(): void {
    for (
      let slot = this.#at(this.#durableIndex + 1);
      slot !== undefined && this.#isSaved(slot);
      slot = this.#at(this.#durableIndex + 1)
    )
      this.#durableIndex++;
  }
}

/** Returns an entry's size in bytes as counted towards the size limits. */
export function entryBytes(entry: Entry): number {
  return entryBytesOf(entry.data.length);
}

/** Returns the reason to refuse a value that is too long for this node to store or send. */
export function reasonTooLong(index: LogIndex, { length }: Uint8Array, dataBytesMax: number): string {
  return `the value of slot ${index} has ${length} bytes: this node can store and send at most ${dataBytesMax}`;
}

function ascending(indexes: readonly LogIndex[]): readonly LogIndex[] {
  for (let position = 1; position < indexes.length; position++) {
    if ((indexes[position] ?? 0) <= (indexes[position - 1] ?? 0))
      return [...indexes].sort((left, right) => left - right);
  }
  return indexes;
}
