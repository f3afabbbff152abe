/**
 * Limits the bytes that are in transit on a connection. The buffers of the kernel and the network hold megabytes, which on
 * a slow link take seconds, and no heartbeat can overtake them. So the sender puts marks between its frames, the peer
 * confirms them, and the window is what the peer has confirmed during the last round trip and 100 ms. On a link with spare
 * capacity the window grows with every round trip. On a full link, about 100 ms of data wait in buffers. The constant part
 * of the window gives both directions a fair share, as in FAST TCP (Wei et al., IEEE/ACM ToN 14(6), 2006).
 *
 * Receipts wait behind the peer's own data. That must look neither like a faster link nor like a longer route, or each
 * direction would answer the queue of the other with a longer one.
 */
import { type Clock, DecodeError } from '@synod/core';
import { MonotonicClock } from '@synod/core/toolkit';

/** The bytes that were sent between a mark and the one before it. */
interface Stretch {
  readonly bytes: number;
  /** When the mark was sent or, once it is confirmed, when that happened. */
  readonly atMs: number;
}

/** A stretch whose mark is not confirmed yet. */
interface SentStretch extends Stretch {
  /** The bytes that were in transit when the mark was sent, including these. */
  readonly bytesInTransit: number;
}

/** The window of an idle connection. It is about TCP's initial window (RFC 6928), and takes 130 ms at 1 Mbit/s. */
const windowBytesMin = 16 * 1024;
/** Time for which data may wait in buffers, in milliseconds. */
const queueMs = 100;
const marksPerWindow = 4;
const pieceBytesMin = 2048;
/** Bytes without a mark count as in transit, however long ago they were sent. */
const unmarkedBytesMax = 128 * 1024;
/** Time after which the round trip is measured anew, because the route may have become longer, in milliseconds. */
const roundTripAgeMsMax = 10_000;
/** If draining shortens the round trip below this share, the link has a queue, and other connections may fill the rest. */
const steadyShare = 0.9;

/** The window of one direction of a connection. */
export class SendWindow {
  readonly #now: () => number;
  readonly #unconfirmed: SentStretch[] = [];
  readonly #recent: Stretch[] = [];
  #marksConfirmed = 0;
  /** The sum of `#recent`. */
  #recentBytes = 0;
  /** Limits `#recentBytes` in the window. Receipts behind the peer's data arrive together, and overstate the rate. */
  #recentBytesMax = Number.POSITIVE_INFINITY;
  #bytesInTransit = 0;
  #unmarkedBytes = 0;
  /** The shortest round trip since the last measurement that no queue has disturbed. */
  #roundTripMs = Number.POSITIVE_INFINITY;
  /** The shortest round trip since the last `draining` began. */
  #busyRoundTripMs = 0;
  /** Whether the peer has sent a mark since `#measuredSinceMs`. */
  #isPeerSending = false;
  #measuredSinceMs = Number.NEGATIVE_INFINITY;
  /**
   * The step of a new measurement, which needs a mark without a queue in front of it. While `draining`, the window stays
   * closed until all marks are confirmed. When `starting`, a mark follows a short piece, and is then `inTransit`.
   */
  #measurement: 'draining' | 'starting' | 'inTransit' | undefined;

  constructor(clock: Clock) {
    // Fake timers set the clock back, and a negative round trip could close the window forever.
    const monotonic = new MonotonicClock();
    this.#now = () => monotonic.at(clock.now());
  }

  /** Whether more may be sent now. */
  get isOpen(): boolean {
    return this.#bytesInTransit < this.#bytesMax && this.#measurement !== 'draining';
  }

  /** Maximum number of bytes to send in one piece. */
  get pieceBytesMax(): number {
    return Math.min(this.#markBytes, Math.max(pieceBytesMin, this.#bytesMax - this.#bytesInTransit));
  }

  /** Whether a mark must be sent now. Only a confirmed mark opens a closed window. */
  get needsMark(): boolean {
    if (!this.isOpen) return this.#unmarkedBytes > 0;
    return this.#unmarkedBytes >= Math.min(this.#markBytes, unmarkedBytesMax);
  }

  /** Whether no mark was sent so far. */
  get isUnused(): boolean {
    return this.#marksConfirmed + this.#unconfirmed.length === 0;
  }

  get #bytesMax(): number {
    return windowBytesMin + Math.min(this.#recentBytes, this.#recentBytesMax);
  }

  get #markBytes(): number {
    return Math.floor((this.#measurement === 'starting' ? windowBytesMin : this.#bytesMax) / marksPerWindow);
  }

  /** Shrinks the window by the confirmations that are too old to show the rate of the link. Call it before sending. */
  update(): void {
    const nowMs = this.#now();
    const oldestMs = nowMs - this.#roundTripMs - queueMs;
    for (let first = this.#recent[0]; first !== undefined && first.atMs < oldestMs; first = this.#recent[0]) {
      this.#recentBytes -= first.bytes;
      this.#recent.shift();
    }
    const isOutdated = nowMs - this.#measuredSinceMs >= roundTripAgeMsMax;
    if (isOutdated && this.#unconfirmed.length === 0) this.#measurement = 'starting';
  }

  /** Records that bytes were sent. */
  sent(bytes: number): void {
    this.#bytesInTransit += bytes;
    this.#unmarkedBytes += bytes;
  }

  /** Records that a mark was sent. */
  marked(): void {
    const atMs = this.#now();
    const isOutdated = atMs - this.#measuredSinceMs >= roundTripAgeMsMax;
    if (this.#measurement === 'starting') {
      this.#measurement = 'inTransit';
      this.#measuredSinceMs = atMs;
      this.#isPeerSending = false;
    } else if (isOutdated && !this.isOpen) {
      this.#measurement = 'draining';
      this.#busyRoundTripMs = Number.POSITIVE_INFINITY;
    }
    this.#unconfirmed.push({ bytes: this.#unmarkedBytes, atMs, bytesInTransit: this.#bytesInTransit });
    this.#unmarkedBytes = 0;
  }

  /** Records that a mark of the peer has arrived. */
  peerMarked(): void {
    this.#isPeerSending = true;
  }

  /**
   * Records the peer's receipt.
   *
   * @param marks - Number of marks that the peer has received on this connection.
   * @throws DecodeError when the receipt confirms no new mark, or one that was not sent.
   */
  confirm(marks: number): void {
    const count = marks - this.#marksConfirmed;
    if (count < 1 || count > this.#unconfirmed.length)
      throw new DecodeError(
        `received a receipt for ${marks} marks: ${this.#marksConfirmed} are confirmed, and ${this.#unconfirmed.length} more were sent`,
      );
    const nowMs = this.#now();
    this.#marksConfirmed = marks;
    if (this.#measurement === 'inTransit') this.#endMeasurement(nowMs - this.#measuredSinceMs);
    for (const { bytes, atMs, bytesInTransit } of this.#unconfirmed.splice(0, count)) {
      const tookMs = nowMs - atMs;
      this.#busyRoundTripMs = Math.min(this.#busyRoundTripMs, tookMs);
      this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
      this.#bytesInTransit -= bytes;
      this.#recentBytes += bytes;
      this.#recent.push({ bytes, atMs: nowMs });
      const goalMs = this.#roundTripMs + queueMs;
      const isLate = this.#isPeerSending && tookMs > goalMs;
      this.#recentBytesMax = isLate
        ? Math.floor((bytesInTransit * goalMs) / tookMs)
        : Number.POSITIVE_INFINITY;
    }
  }

  /** Accepts the measured round trip, unless it includes the queue of the peer or of another connection. */
  #endMeasurement(tookMs: number): void {
    this.#measurement = undefined;
    if (!this.#isPeerSending && tookMs >= steadyShare * this.#busyRoundTripMs) this.#roundTripMs = tookMs;
  }
}
