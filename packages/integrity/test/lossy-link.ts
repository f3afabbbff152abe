/**
 * Simulates one direction of a link in virtual time. It loses, duplicates, reorders and corrupts datagrams at random. A
 * seed determines the faults. Also creates the numbered blocks that tests send over it.
 */
import { ByteWriter, type Random } from '@synod/core';
import { encodeSegment, type Segment } from '../src/index.js';

/** Fault rates and delays of a link. Probabilities are from 0 to 1, times are integers in ms. */
export interface LinkConditions {
  readonly loss: number;
  readonly duplication: number;
  /** Probability of an additional delay, which reorders datagrams. */
  readonly reordering: number;
  /** Maximum additional delay. */
  readonly reorderMsMax: number;
  /** Probability that some bits are flipped. */
  readonly corruption: number;
  /** Propagation delay. */
  readonly delayMs: number;
  /** Transmission time of a datagram, during which no other one can be sent; 0 for unlimited bandwidth. */
  readonly slotMs: number;
}

/** A link without faults. */
export const noFaults: LinkConditions = {
  loss: 0,
  duplication: 0,
  reordering: 0,
  reorderMsMax: 1,
  corruption: 0,
  delayMs: 1,
  slotMs: 0,
};

/** A simulated link. */
export class LossyLink {
  conditions: LinkConditions;
  readonly #random: Random;
  readonly #writer = new ByteWriter();
  /** Datagrams in flight, by arrival time. */
  readonly #arrivals = new Map<number, Uint8Array[]>();
  #freeAtMs = 0;

  constructor(conditions: LinkConditions, random: Random) {
    this.conditions = conditions;
    this.#random = random;
  }

  /** Encodes a segment and sends it as one datagram. */
  send(segment: Segment, nowMs: number): void {
    const random = this.#random;
    const conditions = this.conditions;
    this.#writer.clear();
    encodeSegment(segment, this.#writer);
    const datagram = this.#writer.copy();
    const leftMs = Math.max(nowMs, this.#freeAtMs) + conditions.slotMs;
    this.#freeAtMs = leftMs;
    if (!happens(random, conditions.loss)) {
      if (happens(random, conditions.corruption)) damage(datagram, random);
      this.#arrive(datagram, leftMs);
    }
    if (happens(random, conditions.duplication)) this.#arrive(datagram.slice(), leftMs);
  }

  /** Removes and returns the datagrams that arrive at a given time. */
  arrivals(nowMs: number): readonly Uint8Array[] {
    const datagrams = this.#arrivals.get(nowMs);
    if (datagrams === undefined) return nothing;
    this.#arrivals.delete(nowMs);
    return datagrams;
  }

  /** Breaks the link: all datagrams in flight are lost. */
  cut(): void {
    this.#arrivals.clear();
    this.#freeAtMs = 0;
  }

  #arrive(datagram: Uint8Array, leftMs: number): void {
    const { reordering, reorderMsMax, delayMs } = this.conditions;
    const lateMs = happens(this.#random, reordering) ? this.#random.integer(1, reorderMsMax + 1) : 0;
    const atMs = Math.ceil(leftMs) + delayMs + lateMs;
    const others = this.#arrivals.get(atMs);
    if (others === undefined) this.#arrivals.set(atMs, [datagram]);
    else others.push(datagram);
  }
}

const nothing: readonly Uint8Array[] = [];

/** Draws a random event. A probability of 0 consumes no random number. */
function happens(random: Random, probability: number): boolean {
  return probability > 0 && random.chance(probability);
}

function damage(datagram: Uint8Array, random: Random): void {
  for (let flips = random.integer(1, 4); flips > 0; flips--) {
    const place = random.integer(0, datagram.length);
    datagram[place] = (datagram[place] ?? 0) ^ (1 << random.integer(0, 8));
  }
}

/** Size of a block, in bytes. */
export const blockBytes = 8;

/** Returns the block that contains the given number (0 to 2^48 - 1). */
export function numberedBlock(number: number): Uint8Array {
  const block = new Uint8Array(blockBytes);
  const high = Math.floor(number / 0x100000000);
  block[0] = number;
  block[1] = number >>> 8;
  block[2] = number >>> 16;
  block[3] = number >>> 24;
  block[4] = high;
  block[5] = high >>> 8;
  return block;
}

/** Returns the number of a block. */
export function numberOf(block: Uint8Array): number {
  const low = (block[0] ?? 0) | ((block[1] ?? 0) << 8) | ((block[2] ?? 0) << 16) | ((block[3] ?? 0) << 24);
  return (low >>> 0) + ((block[4] ?? 0) + (block[5] ?? 0) * 0x100) * 0x100000000;
}
