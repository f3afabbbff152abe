/**
 * Tracks which blocks a receiver has received out of order and, in an ordered channel, holds the blocks themselves.
 * Stored in a ring buffer that never grows beyond the window.
 */

const noBlock = new Uint8Array(0);
const noRanges: readonly number[] = Object.freeze([]);

/** The blocks received beyond `next`, as ranges for a selective acknowledgement. */
export interface ReceivedRanges {
  readonly ranges: readonly number[];
  readonly hasMore: boolean;
}

/** Blocks that were received out of order. */
export class Arrivals {
  #next: number;
  /** One more than the highest received sequence number. */
  #highest: number;
  #blocks: Uint8Array[] = new Array<Uint8Array>(16).fill(noBlock);
  #isReceived = new Uint8Array(16);
  #held = 0;
  #bytes = 0;

  constructor(next: number) {
    this.#next = next;
    this.#highest = next;
  }

  /** Sequence number of the next block in order. */
  get next(): number {
    return this.#next;
  }

  /** One more than the highest received sequence number. */
  get highest(): number {
    return this.#highest;
  }

  /** Number of blocks received out of order. */
  get held(): number {
    return this.#held;
  }

  /** Total size of the blocks that are held, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the block with this sequence number was received. The number must be greater than `next`. */
  has(sequence: number): boolean {
    return sequence < this.#highest && this.#isReceived[sequence % this.#isReceived.length] === 1;
  }

  /** Stores a block that was received out of order and is not stored yet. */
  hold(sequence: number, block: Uint8Array): void {
    while (sequence - this.#next >= this.#isReceived.length) this.#grow();
    const place = sequence % this.#isReceived.length;
    this.#isReceived[place] = 1;
    this.#blocks[place] = block;
    this.#held++;
    this.#bytes += block.length;
    this.#highest = Math.max(this.#highest, sequence + 1);
  }

  /** Advances past the next block, which was received in order. */
  advance(): void {
    this.#next++;
    this.#highest = Math.max(this.#highest, this.#next);
  }

  /**
   * If the next block in order has already arrived, removes it from the buffer, advances `next` and returns the block.
   */
  takeNext(): Uint8Array | undefined {
    if (this.#held === 0) return undefined;
    const place = this.#next % this.#isReceived.length;
    if (this.#isReceived[place] === 0) return undefined;
    const block = this.#blocks[place] ?? noBlock;
    this.#isReceived[place] = 0;
    this.#blocks[place] = noBlock;
    this.#held--;
    this.#bytes -= block.length;
    this.#next++;
    return block;
  }

  /**
   * Returns the ranges received beyond the next block, in ascending order, as pairs: number of missing blocks, then
   * number of received blocks.
   */
  ranges(most: number): ReceivedRanges {
    if (this.#held === 0) return { ranges: noRanges, hasMore: false };
    const ranges: number[] = [];
    const room = this.#isReceived.length;
    let sequence = this.#next;
    while (sequence < this.#highest) {
      if (ranges.length === 2 * most) return { ranges, hasMore: true };
      const missingFrom = sequence;
      while (this.#isReceived[sequence % room] === 0) sequence++;
      const receivedFrom = sequence;
      while (sequence < this.#highest && this.#isReceived[sequence % room] === 1) sequence++;
      ranges.push(receivedFrom - missingFrom, sequence - receivedFrom);
    }
    return { ranges, hasMore: false };
  }

  #grow(): void {
    const [blocks, isReceived] = [this.#blocks, this.#isReceived];
    this.#blocks = new Array<Uint8Array>(isReceived.length * 2).fill(noBlock);
    this.#isReceived = new Uint8Array(isReceived.length * 2);
    for (let sequence = this.#next; sequence < this.#highest; sequence++) {
      const [old, place] = [sequence % isReceived.length, sequence % this.#isReceived.length];
      this.#blocks[place] = blocks[old] ?? noBlock;
      this.#isReceived[place] = isReceived[old] ?? 0;
    }
  }
}
