/**
 * Manages the blocks of a sender: what to send and when, and what is lost. Losses are detected in two ways. First, each
 * transmission has its own number, and an acknowledgement contains the highest number that arrived. An unacknowledged
 * block is considered lost if its latest transmission is far enough behind that number. This also detects lost
 * retransmissions (packet numbers, RFC 9002 sections 3 and 6.1). Second, if no more acknowledgements arrive, the
 * retransmission timer expires.
 */
import type { SenderSettings } from './options.js';
import { RetryBudget } from './retransmission.js';
import { toSerial } from './segments.js';
import type { SenderOutbox } from './sender-values.js';

/**
 * A block that the sender holds. A selectively acknowledged block is kept until all blocks before it are acknowledged,
 * too, because until then the receiver may discard it (RFC 2018 section 8).
 */
interface HeldBlock {
  readonly block: Uint8Array;
  state: 'offered' | 'inFlight' | 'lost' | 'received';
  /** Number of times that the block was sent. */
  tries: number;
  /** Number and time of its latest transmission. */
  transmission: number;
  sentAtMs: number;
}

/** What an acknowledgement means for the retransmission timer. */
interface Acknowledged {
  /** Whether it covered blocks that were not acknowledged before. */
  isNew: boolean;
  /**
   * The latest of these blocks that was sent only once, for measuring the round trip. For retransmitted blocks it is
   * unknown which transmission was acknowledged (Karn's algorithm).
   */
  sample: HeldBlock | undefined;
}

/** The receive window of the peer. */
interface PeerWindow {
  readonly windowBlocks: number;
  readonly windowBytes: number;
  /** Whether the peer keeps blocks that arrive out of order. */
  readonly selective: boolean;
}

/** Content of an acknowledgement, with full numbers instead of serial numbers. */
interface AcknowledgedBlocks {
  /** All blocks before this one were delivered. */
  readonly next: number;
  /** Blocks received beyond `next`, as pairs: number of missing blocks, then number of received ones. */
  readonly ranges: readonly number[];
  /** Whether more blocks were received than fit into the ranges. */
  readonly hasMore: boolean;
  /** The highest transmission number that arrived. */
  readonly arrived: number;
  /** Cutoff time. An unacknowledged transmission is overdue if it was sent at or before this time. */
  readonly overdueMs: number;
}

/** The unacknowledged blocks of one sender. */
export class Sending {
  /** Sequence number of the oldest unacknowledged block. */
  base: number;
  /** Sequence number that the next offered block will have. */
  end: number;
  /** Total size of all held blocks, in bytes. */
  bytes = 0;
  /** Number of blocks in flight. */
  inFlight = 0;
  /** An unacknowledged block is considered lost once this many later transmissions have arrived. */
  reorderBlocks: number;
  readonly budget: RetryBudget;
  readonly counts = { sent: 0, retransmitted: 0, needless: 0 };
  readonly #settings: SenderSettings;
  readonly #outbox: SenderOutbox;
  /**
   * Whether the sender was restored from a checkpoint. Then the receiver may have blocks that this run has not sent.
   */
  readonly #isRestored: boolean;
  /** The blocks from `base` to `end` - 1, in a ring buffer of the size of the window. */
  readonly #held: (HeldBlock | undefined)[] = [];
  /**
   * Sequence numbers in the order of their transmissions. The number of a transmission is its position, counted from 1.
   */
  readonly #transmissions = new NumberQueue();
  /** Sequence numbers of the blocks to retransmit, in order. */
  readonly #lost = new NumberQueue();
  /** Sequence number of the next block that was not sent yet. */
  #next: number;
  /** One more than the highest sequence number that an answer may contain. */
  #sentEnd: number;
  /** Total size of the held blocks before `#next`, in bytes. */
  #sentBytes = 0;
  /** The highest transmission number that the receiver has acknowledged. */
  #arrived = 0;
  /**
   * The block that was retransmitted after a timeout. If this retransmission turns out to be unnecessary, it is not
   * taken as evidence of reordering.
   */
  #timedOutBlock: number | undefined;
  #peer: PeerWindow = { windowBlocks: 1, windowBytes: 0, selective: true };
  #isBudgetSpent = false;

  constructor(settings: SenderSettings, outbox: SenderOutbox, isRestored: boolean) {
    this.#settings = settings;
    this.#outbox = outbox;
    this.#isRestored = isRestored;
    this.base = settings.firstSequence;
    this.end = settings.firstSequence;
    this.budget = new RetryBudget(settings.retryBudget);
    this.#next = settings.firstSequence;
    this.#sentEnd = settings.firstSequence;
    this.reorderBlocks = settings.reorderBlocks;
  }

  /** Number of the latest transmission. */
  get transmission(): number {
    return this.#transmissions.pushed;
  }

  /** If a retransmission is waiting for the retry budget, returns the time at which it can be sent. */
  budgetAtMs(nowMs: number): number | undefined {
    return this.#isBudgetSpent ? this.budget.nextAtMs(nowMs) : undefined;
  }

  /** Holds a block until it is acknowledged. */
  push(block: Uint8Array): void {
    const held: HeldBlock = { block, state: 'offered', tries: 0, transmission: 0, sentAtMs: 0 };
    this.#held[this.end++ % this.#settings.windowBlocks] = held;
    this.bytes += block.length;
  }

  #at(sequence: number): HeldBlock | undefined {
    const isHeld = sequence >= this.base && sequence < this.end;
    return isHeld ? this.#held[sequence % this.#settings.windowBlocks] : undefined;
  }

  #mark(sequence: number, state: HeldBlock['state']): void {
    const held = this.#at(sequence);
    if (held === undefined) return;
    this.inFlight += Number(state === 'inFlight') - Number(held.state === 'inFlight');
    held.state = state;
  }

  /**
   * Returns why an answer with this `next` and these ranges cannot be valid, or `undefined` if the answer is plausible.
   */
  contradictionIn(next: number, ranges: readonly number[]): string | undefined {
    // A restored sender does not know what it sent before the restart.
    if (this.#isRestored) return undefined;
    let highest = next;
    for (const length of ranges) highest += length;
    if (highest <= this.#sentEnd) return undefined;
    return `blocks before ${highest} are acknowledged, but only those before ${this.#sentEnd} were sent`;
  }

  /**
   * Starts over on a new connection. Blocks that were sent before and are not in the receiver's answer are
   * retransmitted.
   */
  restart({ next, ranges }: Pick<AcknowledgedBlocks, 'next' | 'ranges'>, peer: PeerWindow): void {
    this.#peer = peer;
    this.advanceTo(next);
    this.#transmissions.clear();
    this.#lost.clear();
    this.#arrived = this.#transmissions.pushed;
    let sequence = next;
    for (let pair = 0; pair < ranges.length; pair += 2) {
      const receivedFrom = sequence + (ranges[pair] ?? 0);
      const receivedEnd = receivedFrom + (ranges[pair + 1] ?? 0);
      this.#markMissing(sequence, receivedFrom);
      for (let block = receivedFrom; block < Math.min(receivedEnd, this.end); block++)
        this.#mark(block, 'received');
      sequence = receivedEnd;
    }
    this.#markMissing(sequence, this.end);
  }

  /**
   * Marks blocks to be sent because the receiver lacks them. This includes blocks that it acknowledged selectively over
   * an earlier connection.
   */
  #markMissing(from: number, end: number): void {
    for (let sequence = from; sequence < Math.min(end, this.end); sequence++) {
      if (sequence < this.#next) this.#lose(sequence);
      else this.#mark(sequence, 'offered');
    }
  }

  #lose(sequence: number): void {
    this.#mark(sequence, 'lost');
    this.#lost.push(sequence);
  }

  /** Handles an acknowledgement of the current connection. Returns data for the round-trip measurement. */
  acknowledge(received: AcknowledgedBlocks): Acknowledged {
    const { next, ranges, hasMore, arrived, overdueMs } = received;
    const acknowledged: Acknowledged = { isNew: false, sample: undefined };
    this.#acknowledgeAll(this.base, next, arrived, acknowledged);
    let sequence = next;
    for (let pair = 0; pair < ranges.length; pair += 2) {
      const receivedFrom = sequence + (ranges[pair] ?? 0);
      sequence = receivedFrom + (ranges[pair + 1] ?? 0);
      this.#acknowledgeAll(receivedFrom, sequence, arrived, acknowledged);
    }
    this.advanceTo(next);
    if (arrived >= this.#arrived) {
      this.#arrived = arrived;
      this.#findLost(hasMore ? sequence : Number.POSITIVE_INFINITY, overdueMs);
    }
    return acknowledged;
  }

  #acknowledgeAll(from: number, end: number, arrived: number, acknowledged: Acknowledged): void {
    for (let sequence = from; sequence < Math.min(end, this.end); sequence++) {
      const held = this.#at(sequence);
      if (held === undefined || held.state === 'received') continue;
      const { tries, transmission } = held;
      // The block was acknowledged before its retransmission arrived, so an earlier transmission was late, not lost.
      if (tries > 1 && transmission > arrived) this.#onSpuriousRetransmission(sequence);
      if (tries === 1 && transmission > (acknowledged.sample?.transmission ?? 0)) acknowledged.sample = held;
      acknowledged.isNew = true;
      this.#mark(sequence, 'received');
    }
  }

  #onSpuriousRetransmission(sequence: number): void {
    this.counts.needless++;
    const { reorderBlocksMax } = this.#settings;
    // Go-back-N retransmits many blocks that were not lost, so in that mode an unnecessary retransmission is no
    // evidence of reordering.
    const indicatesReordering = this.#peer.selective && sequence !== this.#timedOutBlock;
    if (this.reorderBlocks === reorderBlocksMax || !indicatesReordering) return;
    this.reorderBlocks = Math.min(reorderBlocksMax, this.reorderBlocks * 2);
    this.#outbox.report({ type: 'needlessRetransmission', sequence, reorderBlocks: this.reorderBlocks });
  }

  /**
   * Finds lost blocks. A block in flight is lost if a later transmission has arrived, and either that transmission is
   * at least `reorderBlocks` ahead or the block was sent no later than `overdueMs` (the packet and time thresholds of
   * RFC 9002 6.1.1 and 6.1.2). Blocks from `knownEnd` on are not declared lost, because the acknowledgement had no room
   * for their ranges.
   */
  #findLost(knownEnd: number, overdueMs: number): void {
    const flights = this.#transmissions;
    // Lower the threshold if so few blocks are outstanding that it could never be reached ("early retransmit", RFC
    // 5827).
    const reorderBlocks = Math.min(this.reorderBlocks, Math.max(1, this.#next - this.base - 1));
    let found = 0;
    for (; flights.length > 0; flights.taken++) {
      const transmission = flights.taken + 1;
      const sequence = flights.oldest;
      const held = this.#at(sequence);
      if (held?.state !== 'inFlight' || held.transmission !== transmission) continue;
      const isOvertaken =
        transmission + reorderBlocks <= this.#arrived ||
        (transmission < this.#arrived && held.sentAtMs <= overdueMs);
      if (!isOvertaken || sequence >= knownEnd) break;
      this.#lose(sequence);
      found++;
    }
    if (found === 0) return;
    this.#outbox.report({ type: 'lossFound', blocks: found });
    if (!this.#peer.selective) this.#goBack();
  }

  /** Retransmits all sent blocks in order (go-back-N), because the receiver dropped everything after the lost block. */
  #goBack(): void {
    this.#transmissions.clear();
    this.#lost.clear();
    for (let sequence = this.base; sequence < this.#next; sequence++) this.#lose(sequence);
  }

  /** Removes all blocks before a sequence number, because they are delivered. */
  advanceTo(next: number): void {
    if (next <= this.base) return;
    for (; this.base < Math.min(next, this.end); this.base++) {
      const length = this.#at(this.base)?.block.length ?? 0;
      if (this.base < this.#next) this.#sentBytes -= length;
      this.bytes -= length;
      this.#mark(this.base, 'received');
      this.#held[this.base % this.#settings.windowBlocks] = undefined;
    }
    // The receiver of a restored sender may have blocks that were not offered again yet.
    this.base = next;
    this.end = Math.max(this.end, next);
    this.#next = Math.max(this.#next, next);
    this.#sentEnd = Math.max(this.#sentEnd, next);
    this.#outbox.acknowledge(next);
  }

  /**
   * Handles a timeout: the oldest block in flight is considered lost, and the reordering threshold returns to its
   * initial value.
   */
  loseOldest(): void {
    this.reorderBlocks = this.#settings.reorderBlocks;
    // With selective acknowledgements, one retransmission is enough: its acknowledgement shows which other blocks are
    // lost.
    let sequence = this.base;
    while (sequence < this.end && this.#at(sequence)?.state !== 'inFlight') sequence++;
    this.#timedOutBlock = sequence < this.end ? sequence : undefined;
    if (sequence === this.end) return;
    if (this.#peer.selective) this.#lose(sequence);
    else this.#goBack();
  }

  /** Sends lost blocks first, then new ones, as far as the windows of both ends and the retry budget allow. */
  sendAllowed(nowMs: number, connection: number, isFinished: boolean): void {
    const peer = this.#peer;
    this.#retransmitLost(nowMs, connection, isFinished);
    while (this.inFlight < this.#settings.inFlightBlocks) {
      const sequence = this.#next;
      const held = this.#at(sequence);
      if (held === undefined) break;
      const sentBytes = this.#sentBytes + held.block.length;
      const fits = sequence - this.base < peer.windowBlocks && sentBytes <= peer.windowBytes;
      // The oldest unacknowledged block needs no room in the window, because the receiver delivers it without buffering
      // it.
      if (!fits && sequence !== this.base) break;
      this.#next++;
      this.#sentBytes = sentBytes;
      // The receiver may have received this block before this sender restarted.
      if (held.state === 'received') continue;
      this.#sentEnd = Math.max(this.#sentEnd, this.#next);
      this.budget.earn();
      this.#transmit(sequence, held, nowMs, connection, isFinished);
    }
  }

  #retransmitLost(nowMs: number, connection: number, isFinished: boolean): void {
    const lost = this.#lost;
    const wasBudgetSpent = this.#isBudgetSpent;
    this.#isBudgetSpent = false;
    for (; lost.length > 0 && this.inFlight < this.#settings.inFlightBlocks; lost.taken++) {
      const sequence = lost.oldest;
      const held = this.#at(sequence);
      if (held?.state !== 'lost') continue;
      if (!this.budget.spend(nowMs)) {
        this.#isBudgetSpent = true;
        if (!wasBudgetSpent) this.#outbox.report({ type: 'budgetSpent', waiting: lost.length });
        return;
      }
      this.counts.retransmitted++;
      this.#transmit(sequence, held, nowMs, connection, isFinished);
    }
  }

  #transmit(sequence: number, held: HeldBlock, nowMs: number, connection: number, isFinished: boolean): void {
    this.#transmissions.push(sequence);
    this.#mark(sequence, 'inFlight');
    held.tries++;
    held.transmission = this.transmission;
    held.sentAtMs = nowMs;
    this.counts.sent++;
    this.#outbox.send({
      type: 'data',
      epoch: this.#settings.epoch,
      connection,
      sequence: toSerial(sequence),
      transmission: toSerial(held.transmission),
      isLast: isFinished && sequence + 1 === this.end,
      block: held.block,
    });
  }
}

/**
 * A first-in, first-out queue of numbers in a growing ring buffer. An array would move all remaining elements on each
 * `shift`.
 */
class NumberQueue {
  #ring = new Float64Array(16);
  /** Total number of elements removed so far, which is also the position of the oldest queued one. */
  taken = 0;
  /** Total number of elements pushed so far. */
  pushed = 0;

  /** Number of queued elements. */
  get length(): number {
    return this.pushed - this.taken;
  }

  /** The oldest number; 0 when the queue is empty. */
  get oldest(): number {
    return this.#ring[this.taken % this.#ring.length] ?? 0;
  }

  /** Adds a number at the end. */
  push(number: number): void {
    if (this.length === this.#ring.length) this.#grow();
    this.#ring[this.pushed % this.#ring.length] = number;
    this.pushed++;
  }

  /** Removes all numbers. */
  clear(): void {
    this.taken = this.pushed;
  }

  #grow(): void {
    const grown = new Float64Array(this.#ring.length * 2);
    for (let place = this.taken; place < this.pushed; place++) {
      grown[place % grown.length] = this.#ring[place % this.#ring.length] ?? 0;
    }
    this.#ring = grown;
  }
}
