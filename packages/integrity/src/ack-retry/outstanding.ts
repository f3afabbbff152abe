/**
 * The blocks that a sender holds, from the oldest unacknowledged one to the newest. Stored as a ring buffer with one
 * array per property, so that a block needs no object of its own. A selectively acknowledged block is kept until all
 * blocks before it are acknowledged, too, because until then the receiver may discard it (RFC 2018 section 8).
 */

/** State of a block. */
type BlockState = 'offered' | 'inFlight' | 'lost' | 'received';

const offered = 0;
const inFlight = 1;
const lost = 2;
const received = 3;
const stateNames: readonly BlockState[] = ['offered', 'inFlight', 'lost', 'received'];

const noBlock = new Uint8Array(0);

/** The blocks from `base` to `end` - 1. */
export class Outstanding {
  #base: number;
  #end: number;
  #bytes = 0;
  #inFlightBlocks = 0;
  #blocks: Uint8Array[] = new Array<Uint8Array>(16).fill(noBlock);
  #states = new Uint8Array(16);
  #tries = new Uint32Array(16);
  #transmissions = new Float64Array(16);
  #sentAtMs = new Float64Array(16);

  constructor(first: number) {
    this.#base = first;
    this.#end = first;
  }

  /** Sequence number of the oldest unacknowledged block. */
  get base(): number {
    return this.#base;
  }

  /** Sequence number that the next offered block will have. */
  get end(): number {
    return this.#end;
  }

  /** Total size of all blocks, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of blocks in flight. */
  get inFlightBlocks(): number {
    return this.#inFlightBlocks;
  }

  /** Adds a block at the end. */
  push(block: Uint8Array): void {
    if (this.#end - this.#base === this.#blocks.length) this.#grow();
    const place = this.#place(this.#end);
    this.#blocks[place] = block;
    this.#states[place] = offered;
    this.#tries[place] = 0;
    this.#bytes += block.length;
    this.#end++;
  }

  /** Returns a block. */
  block(sequence: number): Uint8Array {
    return this.#blocks[this.#place(sequence)] ?? noBlock;
  }

  /** Returns the state of a block; `received` for blocks before the base. */
  state(sequence: number): BlockState {
    if (sequence < this.#base) return 'received';
    return stateNames[this.#states[this.#place(sequence)] ?? offered] ?? 'offered';
  }

  /** Returns how many times a block was sent. */
  tries(sequence: number): number {
    return this.#tries[this.#place(sequence)] ?? 0;
  }

  /** Returns the number of a block's latest transmission. */
  transmission(sequence: number): number {
    return this.#transmissions[this.#place(sequence)] ?? 0;
  }

  /** Returns when a block was last sent. */
  sentAtMs(sequence: number): number {
    return this.#sentAtMs[this.#place(sequence)] ?? 0;
  }

  /** Records that a block is sent. */
  markSent(sequence: number, transmission: number, nowMs: number): void {
    const place = this.#place(sequence);
    this.#states[place] = inFlight;
    this.#tries[place] = (this.#tries[place] ?? 0) + 1;
    this.#transmissions[place] = transmission;
    this.#sentAtMs[place] = nowMs;
    this.#inFlightBlocks++;
  }

  /** Marks a sent block as lost. */
  markLost(sequence: number): void {
    const place = this.#place(sequence);
    if (this.#states[place] === inFlight) this.#inFlightBlocks--;
    this.#states[place] = lost;
  }

  /** Marks a block as not sent yet. */
  markOffered(sequence: number): void {
    this.#states[this.#place(sequence)] = offered;
  }

  /** Marks a block as received. */
  markReceived(sequence: number): void {
    const place = this.#place(sequence);
    if (this.#states[place] === inFlight) this.#inFlightBlocks--;
    this.#states[place] = received;
  }

  /** Removes the oldest block. */
  dropBase(): void {
    const place = this.#place(this.#base);
    if (this.#states[place] === inFlight) this.#inFlightBlocks--;
    this.#bytes -= this.#blocks[place]?.length ?? 0;
    this.#blocks[place] = noBlock;
    this.#base++;
  }

  /** Removes all blocks and continues with a later sequence number. */
  jumpTo(sequence: number): void {
    while (this.#base < this.#end) this.dropBase();
    this.#base = sequence;
    this.#end = sequence;
  }

  /** Returns the sequence number of the oldest block in flight. */
  oldestInFlight(): number | undefined {
    for (let sequence = this.#base; sequence < this.#end; sequence++) {
      if (this.#states[this.#place(sequence)] === inFlight) return sequence;
    }
    return undefined;
  }

  #place(sequence: number): number {
    return sequence % this.#blocks.length;
  }

  #grow(): void {
    const from = { blocks: this.#blocks, states: this.#states, tries: this.#tries };
    const [transmissions, sentAtMs] = [this.#transmissions, this.#sentAtMs];
    const room = from.blocks.length * 2;
    this.#blocks = new Array<Uint8Array>(room).fill(noBlock);
    this.#states = new Uint8Array(room);
    this.#tries = new Uint32Array(room);
    this.#transmissions = new Float64Array(room);
    this.#sentAtMs = new Float64Array(room);
    for (let sequence = this.#base; sequence < this.#end; sequence++) {
      const old = sequence % from.blocks.length;
      const place = this.#place(sequence);
      this.#blocks[place] = from.blocks[old] ?? noBlock;
      this.#states[place] = from.states[old] ?? offered;
      this.#tries[place] = from.tries[old] ?? 0;
      this.#transmissions[place] = transmissions[old] ?? 0;
      this.#sentAtMs[place] = sentAtMs[old] ?? 0;
    }
  }
}
