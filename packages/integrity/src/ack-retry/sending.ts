/**
 * Manages the blocks of a sender: what to send and when, and what is lost. Losses are detected in two ways. First, each
 * transmission has its own number, and an acknowledgement contains the highest number that arrived. An unacknowledged
 * block is considered lost if its latest transmission is far enough behind that number. This also detects lost
 * retransmissions (packet numbers, RFC 9002 sections 3 and 6.1). Second, if no more acknowledgements arrive, the
 * retransmission timer expires.
 */
import type { SenderSettings } from './options.js';
import { Outstanding } from './outstanding.js';
import { RetryBudget } from './retransmission.js';
import { toSerial } from './segments.js';
import type { SenderOutbox } from './sender-values.js';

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
  readonly #settings: SenderSettings;
  readonly #outbox: SenderOutbox;
  /**
   * Whether the sender was restored from a checkpoint. Then the receiver may have blocks that this run has not sent.
   */
  readonly #isRestored: boolean;
  readonly #outstanding: Outstanding;
  readonly #budget: RetryBudget;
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
  #reorderBlocks: number;
  /**
   * The block that was retransmitted after a timeout. If this retransmission turns out to be unnecessary, it is not
   * taken as evidence of reordering.
   */
  #timedOutBlock: number | undefined;
  #peer: PeerWindow = { windowBlocks: 1, windowBytes: 0, selective: true };
  #isBudgetSpent = false;
  sent = 0;
  retransmitted = 0;
  needless = 0;

  constructor(settings: SenderSettings, outbox: SenderOutbox, isRestored: boolean) {
    this.#settings = settings;
    this.#outbox = outbox;
    this.#isRestored = isRestored;
    this.#outstanding = new Outstanding(settings.firstSequence);
    this.#budget = new RetryBudget(settings.retryBudget);
    this.#next = settings.firstSequence;
    this.#sentEnd = settings.firstSequence;
    this.#reorderBlocks = settings.reorderBlocks;
  }

  /** Sequence number of the oldest unacknowledged block. */
  get base(): number {
    return this.#outstanding.base;
  }

  /** Sequence number that the next offered block will have. */
  get end(): number {
    return this.#outstanding.end;
  }

  /** Total size of all held blocks, in bytes. */
  get bytes(): number {
    return this.#outstanding.bytes;
  }

  /** Number of blocks in flight. */
  get inFlight(): number {
    return this.#outstanding.inFlightBlocks;
  }

  /** Number of the latest transmission. */
  get transmission(): number {
    return this.#transmissions.pushed;
  }

  /**
   * Current reordering threshold: an unacknowledged block is considered lost once this many later transmissions have
   * arrived.
   */
  get reorderBlocks(): number {
    return this.#reorderBlocks;
  }

  /** Number of retransmissions that the budget allows. */
  get retryTokens(): number {
    return this.#budget.tokens;
  }

  /** If a retransmission is waiting for the retry budget, returns the time at which it can be sent. */
  budgetAtMs(nowMs: number): number | undefined {
    return this.#isBudgetSpent ? this.#budget.nextAtMs(nowMs) : undefined;
  }

  /** Holds a block until it is acknowledged. */
  push(block: Uint8Array): void {
    this.#outstanding.push(block);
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
        this.#outstanding.markReceived(block);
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
      else this.#outstanding.markOffered(sequence);
    }
  }

  #lose(sequence: number): void {
    this.#outstanding.markLost(sequence);
    this.#lost.push(sequence);
  }

  /** Handles an acknowledgement of the current connection. Returns data for the round-trip measurement. */
  acknowledge(received: AcknowledgedBlocks): Acknowledged {
    const { next, ranges, hasMore, arrived, overdueMs } = received;
    const acknowledged = new Acknowledged();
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
    const outstanding = this.#outstanding;
    for (let sequence = from; sequence < Math.min(end, outstanding.end); sequence++) {
      if (outstanding.state(sequence) === 'received') continue;
      const tries = outstanding.tries(sequence);
      const transmission = outstanding.transmission(sequence);
      // The block was acknowledged before its retransmission arrived, so an earlier transmission was late, not lost.
      if (tries > 1 && transmission > arrived) this.#onSpuriousRetransmission(sequence);
      acknowledged.add(tries, transmission, outstanding.sentAtMs(sequence));
      outstanding.markReceived(sequence);
    }
  }

  #onSpuriousRetransmission(sequence: number): void {
    this.needless++;
    const { reorderBlocksMax } = this.#settings;
    // Go-back-N retransmits many blocks that were not lost, so in that mode an unnecessary retransmission is no
    // evidence of reordering.
    const indicatesReordering = this.#peer.selective && sequence !== this.#timedOutBlock;
    if (this.#reorderBlocks === reorderBlocksMax || !indicatesReordering) return;
    this.#reorderBlocks = Math.min(reorderBlocksMax, this.#reorderBlocks * 2);
    this.#outbox.report({ type: 'needlessRetransmission', sequence, reorderBlocks: this.#reorderBlocks });
  }

  /**
   * Finds lost blocks. A block in flight is lost if a later transmission has arrived, and either that transmission is
   * at least `reorderBlocks` ahead or the block was sent no later than `overdueMs` (the packet and time thresholds of
   * RFC 9002 6.1.1 and 6.1.2). Blocks from `knownEnd` on are not declared lost, because the acknowledgement had no room
   * for their ranges.
   */
  #findLost(knownEnd: number, overdueMs: number): void {
    const [flights, outstanding] = [this.#transmissions, this.#outstanding];
    // Lower the threshold if so few blocks are outstanding that it could never be reached ("early retransmit", RFC
    // 5827).
    const reorderBlocks = Math.min(this.#reorderBlocks, Math.max(1, this.#next - this.base - 1));
    let found = 0;
    for (; flights.length > 0; flights.shift()) {
      const transmission = flights.taken + 1;
      const sequence = flights.oldest;
      const isInFlight =
        sequence < outstanding.end &&
        outstanding.state(sequence) === 'inFlight' &&
        outstanding.transmission(sequence) === transmission;
      if (!isInFlight) continue;
      const isOvertaken =
        transmission + reorderBlocks <= this.#arrived ||
        (transmission < this.#arrived && outstanding.sentAtMs(sequence) <= overdueMs);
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
    const outstanding = this.#outstanding;
    if (next <= outstanding.base) return;
    while (outstanding.base < Math.min(next, outstanding.end)) {
      if (outstanding.base < this.#next) this.#sentBytes -= outstanding.block(outstanding.base).length;
      outstanding.dropBase();
    }
    if (next > outstanding.base) outstanding.jumpTo(next);
    this.#next = Math.max(this.#next, next);
    this.#sentEnd = Math.max(this.#sentEnd, next);
    this.#outbox.acknowledge(next);
  }

  /**
   * Handles a timeout: the oldest block in flight is considered lost, and the reordering threshold returns to its
   * initial value.
   */
  loseOldest(): void {
    this.#reorderBlocks = this.#settings.reorderBlocks;
    // With selective acknowledgements, one retransmission is enough: its acknowledgement shows which other blocks are
    // lost.
    const sequence = this.#outstanding.oldestInFlight();
    this.#timedOutBlock = sequence;
    if (sequence === undefined) return;
    if (this.#peer.selective) this.#lose(sequence);
    else this.#goBack();
  }

  /** Sends lost blocks first, then new ones, as far as the windows of both ends and the retry budget allow. */
  sendAllowed(nowMs: number, connection: number, isFinished: boolean): void {
    const [outstanding, peer] = [this.#outstanding, this.#peer];
    this.#retransmitLost(nowMs, connection, isFinished);
    while (outstanding.inFlightBlocks < this.#settings.inFlightBlocks && this.#next < outstanding.end) {
      const sequence = this.#next;
      const sentBytes = this.#sentBytes + outstanding.block(sequence).length;
      const fits = sequence - outstanding.base < peer.windowBlocks && sentBytes <= peer.windowBytes;
      // The oldest unacknowledged block needs no room in the window, because the receiver delivers it without buffering
      // it.
      if (!fits && sequence !== outstanding.base) break;
      this.#next++;
      this.#sentBytes = sentBytes;
      // The receiver may have received this block before this sender restarted.
      if (outstanding.state(sequence) === 'received') continue;
      this.#sentEnd = Math.max(this.#sentEnd, this.#next);
      this.#budget.earn();
      this.#transmit(sequence, nowMs, connection, isFinished);
    }
  }

  #retransmitLost(nowMs: number, connection: number, isFinished: boolean): void {
    const [outstanding, lost] = [this.#outstanding, this.#lost];
    const wasBudgetSpent = this.#isBudgetSpent;
    this.#isBudgetSpent = false;
    for (; lost.length > 0 && outstanding.inFlightBlocks < this.#settings.inFlightBlocks; lost.shift()) {
      const sequence = lost.oldest;
      if (outstanding.state(sequence) !== 'lost') continue;
      if (!this.#budget.spend(nowMs)) {
        this.#isBudgetSpent = true;
        if (!wasBudgetSpent) this.#outbox.report({ type: 'budgetSpent', waiting: lost.length });
        return;
      }
      this.retransmitted++;
      this.#transmit(sequence, nowMs, connection, isFinished);
    }
  }

  #transmit(sequence: number, nowMs: number, connection: number, isFinished: boolean): void {
    const outstanding = this.#outstanding;
    this.#transmissions.push(sequence);
    const transmission = this.#transmissions.pushed;
    outstanding.markSent(sequence, transmission, nowMs);
    this.sent++;
    this.#outbox.send({
      type: 'data',
      epoch: this.#settings.epoch,
      connection,
      sequence: toSerial(sequence),
      transmission: toSerial(transmission),
      isLast: isFinished && sequence + 1 === outstanding.end,
      block: outstanding.block(sequence),
    });
  }
}

/** Whether an acknowledgement covered new blocks, and data for the round-trip measurement. */
class Acknowledged {
  isNew = false;
  /**
   * Send time of the latest newly acknowledged block that was sent only once. For retransmitted blocks it is unknown
   * which transmission was acknowledged (Karn's algorithm).
   */
  sentAtMs: number | undefined;
  #transmission = 0;

  add(tries: number, transmission: number, sentAtMs: number): void {
    this.isNew = true;
    if (tries !== 1 || transmission <= this.#transmission) return;
    this.#transmission = transmission;
    this.sentAtMs = sentAtMs;
  }
}

/**
 * A first-in, first-out queue of numbers in a growing ring buffer. An array would move all remaining elements on each
 * `shift`.
 */
class NumberQueue {
  #ring = new Float64Array(16);
  #taken = 0;
  #pushed = 0;

  /** Number of queued elements. */
  get length(): number {
    return this.#pushed - this.#taken;
  }

  /** Total number of elements pushed so far. */
  get pushed(): number {
    return this.#pushed;
  }

  /** Total number of elements removed so far, which is also the position of the oldest queued one. */
  get taken(): number {
    return this.#taken;
  }

  /** The oldest number; 0 when the queue is empty. */
  get oldest(): number {
    return this.#ring[this.#taken % this.#ring.length] ?? 0;
  }

  /** Adds a number at the end. */
  push(number: number): void {
    if (this.length === this.#ring.length) this.#grow();
    this.#ring[this.#pushed % this.#ring.length] = number;
    this.#pushed++;
  }

  /** Removes and returns the oldest number. */
  shift(): number {
    const { oldest } = this;
    if (this.#taken < this.#pushed) this.#taken++;
    return oldest;
  }

  /** Removes all numbers. */
  clear(): void {
    this.#taken = this.#pushed;
  }

  #grow(): void {
    const grown = new Float64Array(this.#ring.length * 2);
    for (let place = this.#taken; place < this.#pushed; place++) {
      grown[place % grown.length] = this.#ring[place % this.#ring.length] ?? 0;
    }
    this.#ring = grown;
  }
}
