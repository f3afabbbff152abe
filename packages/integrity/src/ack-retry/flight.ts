/**
 * Loss detection (RFC 9002 sections 3 and 6.1). Each transmission has its own number, also if it repeats a block, and
 * acknowledgements name transmissions. So each of them measures a round trip, and lost retransmissions are found like
 * other losses. A transmission is lost if a later one has arrived, and it is behind by a number of transmissions or by a
 * time. Both thresholds grow when the path reorders (RFC 8985 6.2).
 */
import { Congestion } from './congestion.js';
import { Queue } from './queue.js';
import { RoundTripTime } from './retransmission.js';

/** One transmission of a block. */
interface Transmission {
  readonly number: number;
  readonly sequence: number;
  readonly sentAtMs: number;
  /** Number of transmissions that had been acknowledged when this one was sent. */
  readonly deliveredBefore: number;
  /** Whether it is considered lost. It may still arrive. */
  isLost: boolean;
}

/** Content of an acknowledgement, with full numbers instead of serial numbers. */
export interface Acknowledgement {
  /** All blocks before this one were delivered. */
  readonly next: number;
  /** The highest transmission number that arrived. */
  readonly arrived: number;
  /** Time from that arrival to the acknowledgement. */
  readonly delayMs: number;
  /** Pairs that count down from `arrived`: number of transmissions to skip, then number of received ones. */
  readonly ranges: readonly number[];
}

/** What an acknowledgement has revealed. */
interface Outcomes {
  readonly received: Transmission[];
  readonly lost: Transmission[];
}

/** A transmission that is considered lost is remembered for this long, to notice if it was only late. */
const lateMsMax = 100;

/** The unacknowledged transmissions of one connection. */
export class Flight {
  /** Number of the latest transmission. */
  latest: number;
  /** Number of transmissions that are neither acknowledged nor considered lost. */
  size = 0;
  /** A transmission is considered lost once it is this far behind the highest one that has arrived. */
  reorderBlocks = 3;
  readonly roundTrip = new RoundTripTime();
  readonly congestion: Congestion;
  /** The most by which a reordered transmission has exceeded the round-trip time. */
  #reorderMs = 0;
  /** The transmissions after the highest one that has arrived. */
  #ahead = new Queue<Transmission>();
  /** The unacknowledged transmissions up to that one, in ascending order. */
  #overtaken: Transmission[] = [];
  #arrived: number;
  #delivered = 0;
  /** One more than the highest sequence number that was sent. */
  #sequenceEnd = 0;

  /** @param latest - Number of the latest transmission before this connection. */
  constructor(latest: number, acknowledgeEvery: number) {
    this.latest = latest;
    this.#arrived = latest;
    this.congestion = new Congestion(latest, acknowledgeEvery);
  }

  /** Whether the congestion window allows another transmission. */
  get hasRoom(): boolean {
    return this.congestion.hasRoom(this.size);
  }

  /** Records a transmission, and returns its number. */
  add(sequence: number, nowMs: number): number {
    const number = ++this.latest;
    this.#ahead.push({ number, sequence, sentAtMs: nowMs, deliveredBefore: this.#delivered, isLost: false });
    this.size++;
    this.#sequenceEnd = Math.max(this.#sequenceEnd, sequence + 1);
    this.congestion.onSent(number, this.roundTrip.smoothedMs ?? 0);
    return number;
  }

  /** Handles an acknowledgement, and passes its measurements to congestion control. */
  acknowledge(acknowledgement: Acknowledgement, nowMs: number): Outcomes {
    const { arrived, delayMs } = acknowledgement;
    const ahead = this.#ahead;
    let newest: Transmission | undefined;
    for (let next = ahead.at(0); next !== undefined && next.number <= arrived; next = ahead.at(0)) {
      this.#overtaken.push(next);
      ahead.shift();
      newest = next;
    }
    const roundTripMs = Math.max(0, nowMs - (newest?.sentAtMs ?? nowMs) - delayMs);
    if (newest !== undefined) this.roundTrip.sample(roundTripMs);
    const outcomes = this.#resolve(acknowledgement, nowMs, roundTripMs);
    this.#arrived = Math.max(this.#arrived, arrived);
    if (newest === undefined) return outcomes;
    // On a path that reorders, the overtaken transmissions need room in the window, too.
    const late = this.#reorderMs > 0 ? this.size - ahead.length : 0;
    this.congestion.onRoundTrip(arrived, roundTripMs, this.#delivered - newest.deliveredBefore + late);
    return outcomes;
  }

  /** Decides for each overtaken transmission whether it was received, is lost, or may still arrive. */
  #resolve(
    { next, arrived, ranges, delayMs }: Acknowledgement,
    nowMs: number,
    roundTripMs: number,
  ): Outcomes {
    const outcomes: Outcomes = { received: [], lost: [] };
    const usualMs = Math.max(roundTripMs, this.roundTrip.smoothedMs ?? 0) + delayMs;
    const overdueMs = usualMs + Math.max(1, usualMs / 8, 1.25 * this.#reorderMs);
    // With few blocks outstanding, the threshold could never be reached ("early retransmit", RFC 5827).
    const outstanding = this.#sequenceEnd - next;
    const isEarly = this.#reorderMs === 0 && outstanding <= 3;
    const threshold = isEarly ? Math.max(1, outstanding - 1) : this.reorderBlocks;
    // The ranges are read backwards. An odd place has the length of received transmissions.
    let place = ranges.length;
    let last = ranges.reduce((number, length) => number - length, arrived);
    this.#overtaken = this.#overtaken.filter((transmission) => {
      const { number } = transmission;
      if (number > arrived) return true;
      while (number > last) last += ranges[--place] ?? 0;
      const ageMs = nowMs - transmission.sentAtMs;
      if (place % 2 === 1) {
        if (number < this.#arrived) this.#onReordering(transmission, ageMs - usualMs);
        this.#onReceived(transmission);
        outcomes.received.push(transmission);
        return false;
      }
      if (transmission.isLost) return ageMs < overdueMs + lateMsMax;
      if (arrived - number < threshold && ageMs < overdueMs) return true;
      transmission.isLost = true;
      this.size--;
      this.congestion.onLost(number);
      outcomes.lost.push(transmission);
      return true;
    });
    return outcomes;
  }

  #onReordering({ isLost }: Transmission, lateMs: number): void {
    this.#reorderMs = Math.max(this.#reorderMs, Math.min(lateMs, lateMsMax));
    if (isLost) this.reorderBlocks = Math.min(2 * this.reorderBlocks, 2 ** 20);
  }

  #onReceived({ isLost }: Transmission): void {
    this.#delivered++;
    if (!isLost) this.size--;
  }

  /** Forgets all transmissions, because their outcomes no longer matter. */
  abandon(): void {
    if (this.size === 0) return;
    this.#ahead = new Queue();
    this.#overtaken = [];
    this.size = 0;
  }
}
