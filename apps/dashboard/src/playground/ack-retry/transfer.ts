/** An endless transfer over a simulated link, using `@synod/integrity`'s sender and receiver with default options. */
import { Random } from '@synod/core';
import { DeliveryReceiver, DeliverySender, type Segment, segmentBytes } from '@synod/integrity';

/** Settings of the link. Delay, loss and corruption apply in both directions. The rate `mbit` applies only towards the receiver. */
export interface Link {
  readonly mbit: number;
  /** One-way delay. */
  readonly delayMs: number;
  /** Probability that a packet is lost. */
  readonly loss: number;
  /** Probability that a packet which is not lost arrives with one flipped bit. */
  readonly corruption: number;
}

/** A packet on the link or in its queue. */
export interface Packet {
  readonly kind: 'data' | 'retransmission' | 'acknowledgement';
  readonly bytes: Uint8Array;
  readonly leavesMs: number;
  readonly arrivesMs: number;
  readonly isLost: boolean;
  readonly isCorrupted: boolean;
}

/** Measurements at one time. */
interface Sample {
  readonly atMs: number;
  readonly linkMbit: number;
  /** Payload that reached the receiver for the first time, over the last second. */
  readonly goodputMbit: number;
  readonly window: number;
  readonly inFlight: number;
  /** Blocks that the link carries in one round trip: its bandwidth-delay product. */
  readonly capacity: number;
  /** Blocks that have reached the receiver so far, including those that wait for an earlier one. */
  readonly arrived: number;
}

/** Capacity of the link's queue. Packets that arrive while the queue is full are dropped. */
export const queuePackets = 32;

const block = new Uint8Array(1100);
/** The batch of blocks that refills the sender's queue. It is large enough that the sender never runs out of data. */
const offered: readonly Uint8Array[] = Array(256).fill(block);
const sampleMs = 100;
const samplesPerSecond = 1000 / sampleMs;
const samplesMax = 101;

/** The transfer. Time advances in steps of one millisecond. */
export class Transfer {
  settings: Link = { mbit: 2, delayMs: 100, loss: 0.02, corruption: 0.02 };
  nowMs = 0;
  /** The samples of the last ten seconds, oldest first. */
  readonly samples: Sample[] = [];
  /** Packets in the order of their arrival. */
  readonly toReceiver: Packet[] = [];
  readonly toSender: Packet[] = [];
  /**
   * Packets that the link has lost in either direction, that found its queue full, and that arrived corrupted.
   * `sentAgain` counts the blocks that were sent again after a corrupted transmission.
   */
  readonly counts = { lost: 0, overflowed: 0, corrupted: 0, sentAgain: 0 };
  readonly sender = new DeliverySender({ epoch: 1, seed: 1 });
  readonly receiver = new DeliveryReceiver({ epoch: 1 });
  readonly #random = new Random('link');
  readonly #noise = new Random('noise');
  /** Sequence numbers of the blocks whose last transmission was corrupted. */
  readonly #corruptedBlocks = new Set<number>();
  #highestSequence = -1;

  constructor() {
    this.sender.step({ type: 'connect', nowMs: 0 });
  }

  /** Number of packets that wait for the link. */
  get queued(): number {
    return this.toReceiver.filter(({ leavesMs }) => leavesMs > this.nowMs).length;
  }

  /** Number of packets that the sender and the receiver have discarded because of their checksum. */
  get caught(): number {
    return this.sender.status().corrupt + this.receiver.status().corrupt;
  }

  /** Advances to a time in whole milliseconds. */
  runUntil(ms: number): void {
    while (this.nowMs < ms) {
      this.nowMs++;
      this.#deliver(this.toReceiver, this.receiver);
      this.#deliver(this.toSender, this.sender);
      this.#send();
      if (this.nowMs % sampleMs === 0) this.#sample();
    }
  }

  #deliver(packets: Packet[], end: DeliverySender | DeliveryReceiver): void {
    const { nowMs } = this;
    for (let packet = packets[0]; packet !== undefined && packet.arrivesMs <= nowMs; packet = packets[0]) {
      packets.shift();
      if (packet.isCorrupted) this.counts.corrupted++;
      if (!packet.isLost) end.step({ type: 'receive', nowMs, bytes: packet.bytes });
    }
    if (end.wakeAtMs !== undefined && end.wakeAtMs <= nowMs) end.step({ type: 'tick', nowMs });
  }

  #send(): void {
    const { sender, receiver, nowMs } = this;
    const { state, unsentBlocks } = sender.status();
    // The sender gives up if it gets no answer for 30 seconds. It keeps its blocks, and continues when told to.
    if (state === 'dead') sender.step({ type: 'connect', nowMs });
    if (unsentBlocks < offered.length) sender.step({ type: 'offer', nowMs, blocks: offered });
    for (const segment of sender.takeEffects()?.send ?? []) this.#enqueue(segment);
    for (const segment of receiver.takeEffects()?.send ?? [])
      this.#transmit(this.toSender, 'acknowledgement', segmentBytes(segment), nowMs);
  }

  #enqueue(segment: Segment): void {
    const isData = segment.type === 'data';
    const kind = isData && segment.sequence <= this.#highestSequence ? 'retransmission' : 'data';
    if (isData) this.#highestSequence = Math.max(this.#highestSequence, segment.sequence);
    if (isData && this.#corruptedBlocks.delete(segment.sequence)) this.counts.sentAgain++;
    if (this.queued >= queuePackets) {
      this.counts.overflowed++;
      return;
    }
    const bytes = segmentBytes(segment);
    const startsMs = Math.max(this.nowMs, this.toReceiver.at(-1)?.leavesMs ?? 0);
    this.#transmit(this.toReceiver, kind, bytes, startsMs + this.#transmissionMs(bytes));
    if (isData && this.toReceiver.at(-1)?.isCorrupted) this.#corruptedBlocks.add(segment.sequence);
  }

  #transmit(packets: Packet[], kind: Packet['kind'], bytes: Uint8Array, leavesMs: number): void {
    const isLost = this.#random.chance(this.settings.loss);
    if (isLost) this.counts.lost++;
    // A packet never arrives before the previous one, even if the user has just lowered the delay.
    const arrivesMs = Math.max(leavesMs + this.settings.delayMs, packets.at(-1)?.arrivesMs ?? 0);
    const isCorrupted = !isLost && this.#noise.chance(this.settings.corruption);
    packets.push({
      kind,
      bytes: isCorrupted ? this.#flipBit(bytes) : bytes,
      leavesMs,
      arrivesMs,
      isLost,
      isCorrupted,
    });
  }

  #flipBit(bytes: Uint8Array): Uint8Array {
    const offset = this.#noise.integer(0, bytes.length);
    return bytes.map((byte, at) => (at === offset ? byte ^ (1 << this.#noise.integer(0, 8)) : byte));
  }

  #transmissionMs({ length }: Uint8Array): number {
    return (8 * length) / this.settings.mbit / 1000;
  }

  #sample(): void {
    const { congestionWindow, inFlight } = this.sender.status();
    const { delivered, heldBlocks } = this.receiver.status();
    const arrived = delivered + heldBlocks;
    const inLastSecond = arrived - (this.samples.at(-samplesPerSecond)?.arrived ?? 0);
    this.samples.push({
      atMs: this.nowMs,
      linkMbit: this.settings.mbit,
      goodputMbit: (inLastSecond * 8 * block.length) / 1e6,
      window: congestionWindow,
      inFlight,
      capacity: (2 * this.settings.delayMs) / this.#transmissionMs(block),
      arrived,
    });
    if (this.samples.length > samplesMax) this.samples.shift();
  }
}
