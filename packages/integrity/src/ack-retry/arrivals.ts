/**
 * Tracks which blocks and transmissions have arrived at a receiver. A block is a unit of application data and has a
 * sequence number. A transmission is one attempt to send a block, so a retransmission gets a new transmission number.
 */
import type { Bytes } from '@synod/core';
import { fromSerial, rangesMax } from './segments.js';

/** Consecutive transmissions or blocks that have arrived. */
interface Range {
  first: number;
  last: number;
  /** Number of acknowledgements that contained the range since it last changed. */
  reports: number;
}

/**
 * Acknowledgements can be lost, so ranges are reported repeatedly. `report` keeps the newest `rangesRepeated` ranges,
 * and drops an older range only after it has been reported `reportsMin` times.
 */
const rangesRepeated = 8;
const reportsMin = 4;

/** Takes the place of a block that was delivered ahead of earlier ones. */
export const alreadyDelivered: Bytes = new Uint8Array(0);

/**
 * The blocks that a receiver has received out of order. With unordered delivery, such blocks are delivered at once, and
 * only {@link alreadyDelivered} is stored for each.
 */
export class Arrivals {
  /** Sequence number of the next block in order. */
  next: number;
  /** One more than the highest received sequence number. */
  highest: number;
  /** Number of blocks received out of order. */
  held = 0;
  /** Total size of these blocks, in bytes. */
  bytes = 0;
  /** A ring buffer of `#size` places. */
  readonly #blocks: (Bytes | undefined)[] = [];
  readonly #size: number;
  /** Where `#blocks` holds `alreadyDelivered`. Every checkpoint needs this, and a search would take too long. */
  readonly #delivered: Range[] = [];

  /** @param size - Capacity of the ring buffer. The sequence number of a held block must be below `next + size`. */
  constructor(next: number, size: number) {
    this.next = next;
    this.highest = next;
    this.#size = size;
  }

  /** Whether the block with this sequence number was received. */
  has(sequence: number): boolean {
    if (sequence < this.next) return true;
    return sequence < this.highest && this.#blocks[sequence % this.#size] !== undefined;
  }

  /** Stores a block that was received out of order and is not stored yet. */
  hold(sequence: number, block: Bytes): void {
    this.#blocks[sequence % this.#size] = block;
    if (block === alreadyDelivered) insert(this.#delivered, sequence);
    this.held++;
    this.bytes += block.length;
    this.highest = Math.max(this.highest, sequence + 1);
  }

  /** Advances past the next block. If the block after it has already arrived, removes and returns that one. */
  advance(): Bytes | undefined {
    this.highest = Math.max(this.highest, ++this.next);
    const block = this.held === 0 ? undefined : this.#blocks[this.next % this.#size];
    if (block === undefined) return undefined;
    this.#blocks[this.next % this.#size] = undefined;
    this.held--;
    this.bytes -= block.length;
    if (this.#delivered[0]?.last === this.next) this.#delivered.shift();
    return block;
  }

  /** Returns the blocks beyond `next` that were delivered, in the format of {@link ranges}. */
  deliveredRanges(): readonly number[] {
    const lengths: number[] = [];
    let end = this.next;
    for (const { first, last } of this.#delivered) {
      lengths.push(first - end, last - first + 1);
      end = last + 1;
    }
    return lengths;
  }

  /** Returns up to `rangesMax` pairs of run lengths from `next` on: `[2, 3]` means 2 missing blocks, then 3 held ones. */
  ranges(): readonly number[] {
    const ranges: number[] = [];
    let sequence = this.next;
    while (sequence < this.highest && ranges.length < 2 * rangesMax) {
      const missingFrom = sequence;
      while (!this.has(sequence)) sequence++;
      const receivedFrom = sequence;
      while (this.has(sequence)) sequence++;
      ranges.push(receivedFrom - missingFrom, sequence - receivedFrom);
    }
    return ranges;
  }
}

/** The recent transmissions that have arrived over one connection (RFC 9000 13.2.3). */
export class ArrivedTransmissions {
  /** The highest transmission number that has arrived. */
  highest: number;
  #highestAtMs: number | undefined;
  /** In ascending order. */
  readonly #ranges: Range[] = [];

  /** @param latest - Number of the latest transmission before this connection. */
  constructor(latest: number) {
    this.highest = latest;
  }

  /**
   * Records the arrival of a transmission. `serial` is the low 32 bits of its number. It is not validated, because a
   * peer that sends wrong numbers harms only its own loss detection.
   *
   * @param isKept - Whether the receiver has the block now. If not, the transmission is left out of the acknowledged
   *   ranges, so that the sender considers it lost.
   */
  add(serial: number, nowMs: number, isKept: boolean): void {
    const number = fromSerial(serial, this.highest);
    if (number > this.highest) {
      this.highest = number;
      this.#highestAtMs = nowMs;
    }
    if (isKept) insert(this.#ranges, number);
    if (this.#ranges.length > rangesMax) this.#ranges.shift();
  }

  /** Returns the time since the highest transmission arrived. */
  delayMicroseconds(nowMs: number): number {
    return Math.min(Math.floor(1000 * (nowMs - (this.#highestAtMs ?? nowMs))), 0xffff_ffff);
  }

  /** Returns the ranges for an acknowledgement, and forgets old ones. */
  report(): readonly number[] {
    const ranges = this.#ranges;
    while (ranges.length > rangesRepeated && (ranges[0]?.reports ?? 0) >= reportsMin) ranges.shift();
    // Only the low 32 bits of a number are sent, so much older transmissions would be ambiguous and are not reported.
    const oldest = this.highest - 2 ** 30;
    const lengths: number[] = [];
    let above = this.highest + 1;
    for (let place = ranges.length - 1; place >= 0; place--) {
      const range = ranges[place];
      if (range === undefined || range.last < oldest) break;
      lengths.push(above - range.last - 1, range.last - Math.max(range.first, oldest) + 1);
      range.reports++;
      above = range.first;
    }
    return lengths;
  }
}

/** Adds a number to ranges that are in ascending order. */
function insert(ranges: Range[], number: number): void {
  let place = ranges.length;
  while (place > 0 && (ranges[place - 1]?.first ?? 0) > number) place--;
  let range = ranges[place - 1];
  if (range === undefined || range.last < number - 1) {
    range = { first: number, last: number, reports: 0 };
    ranges.splice(place++, 0, range);
  }
  range.last = Math.max(range.last, number);
  range.reports = 0;
  const above = ranges[place];
  if (above?.first === number + 1) {
    range.last = above.last;
    ranges.splice(place, 1);
  }
}
