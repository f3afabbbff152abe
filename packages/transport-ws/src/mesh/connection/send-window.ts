/**
 * Limits the bytes in transit on a connection. The buffers of the kernel and the network can hold megabytes. On a slow
 * link, a heartbeat would wait behind that data for seconds.
 *
 * The sender puts marks (requests for an acknowledgement) between its frames, and the peer confirms them with receipts.
 * The window is `windowBytesMin` plus the bytes that were confirmed recently: within one round-trip time plus 100 ms.
 * On a link with spare capacity, the window therefore grows with every round trip. On a saturated link, about 100 ms of
 * data plus `windowBytesMin` wait in buffers. Adding a constant lets a small window grow relatively faster than a large
 * one, so both directions get a fair share, as in FAST TCP (Wei et al., IEEE/ACM ToN 14(6), 2006).
 *
 * A pause empties the window, and it must grow again step by step. Fast receipts do not justify a jump to its earlier
 * size: a traffic shaper lets a short burst pass much faster than its rate, and would then queue seconds of data.
 *
 * If the peer also sends data, its receipts queue behind that data, and arrive late and in bursts. Late receipts
 * suggest a longer round trip, and bursts suggest a faster link. Both errors would enlarge the window. The extra data
 * would in turn delay this side's receipts, and enlarge the peer's window. So while the peer is sending, the round-trip
 * estimate is not raised, and late receipts cap the window.
 */
import { type Clock, DecodeError } from '@synod/core';
import { MonotonicClock } from '@synod/core/toolkit';

/** The bytes that were sent between a mark and the one before it. */
interface Stretch {
  readonly bytes: number;
  /** When the mark was sent or, for a confirmed stretch, when the receipt arrived. */
  readonly atMs: number;
}

/** A stretch whose mark is not confirmed yet. */
interface SentStretch extends Stretch {
  /** The bytes that were in transit when the mark was sent, including this stretch. */
  readonly bytesInTransit: number;
}

/** The window of an idle connection. It is about TCP's initial window (RFC 6928), and takes 130 ms at 1 Mbit/s. */
const windowBytesMin = 16 * 1024;
/** Time for which data may wait in buffers, in milliseconds. */
const queueMs = 100;
const marksPerWindow = 4;
const pieceBytesMin = 2048;
/**
 * A mark is sent after this many bytes even if the window is large. Without a mark, bytes that have long arrived would
 * stay unconfirmed and keep occupying the window.
 */
const unmarkedBytesMax = 128 * 1024;
/** Time after which the round trip is measured anew, because the route may have become longer, in milliseconds. */
const roundTripAgeMsMax = 10_000;
/**
 * To measure the round trip, the sender first lets its own data drain. The result cannot raise the estimate if it is
 * below this fraction of the round trip under load. Such a drop shows that the link is congested, so the result may
 * still be inflated by the queued data of other connections.
 */
const steadyShare = 0.9;

/** The window of one direction of a connection. */
export class SendWindow {
  readonly #now: () => number;
  readonly #unconfirmed: SentStretch[] = [];
  readonly #recent: Stretch[] = [];
  #marksConfirmed = 0;
  /** Total bytes of the recently confirmed stretches in `#recent`. */
  #recentBytes = 0;
  /**
   * Caps how much `#recentBytes` adds to the window. The cap applies while the peer's own data delays its receipts,
   * because they then arrive in bursts and make the link look faster than it is.
   */
  #recentBytesMax = Number.POSITIVE_INFINITY;
  #bytesInTransit = 0;
  #unmarkedBytes = 0;
  /** Estimated round-trip time without queueing. Any faster receipt lowers it, but only a measurement can raise it. */
  #roundTripMs = Number.POSITIVE_INFINITY;
  /** Round-trip time under load: the shortest since the sender last paused to let its data drain; 0 if it never has. */
  #busyRoundTripMs = 0;
  /** Whether the peer is sending data too: one of its marks has arrived since the latest measurement began. */
  #isPeerSending = false;
  #measuredSinceMs = Number.NEGATIVE_INFINITY;
  /**
   * The phase of the current round-trip measurement, which times a mark that has no queued data ahead of it.
   *
   * - `draining`: the window stays closed until all earlier marks are confirmed.
   * - `starting`: only a little data is sent, followed by the mark to be timed.
   * - `inTransit`: that mark has been sent, and its receipt has not arrived yet.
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

  /**
   * Whether a mark must be sent now. Once the window closes, any unmarked bytes need a mark, so that the peer sends the
   * receipt that reopens the window.
   */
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

  /** Shrinks the window by forgetting receipts that are too old to show the link's rate. Call it before sending. */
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

  /** Accepts the measured round trip, unless data of the peer or of another connection may have delayed the receipt. */
  #endMeasurement(tookMs: number): void {
    this.#measurement = undefined;
    if (!this.#isPeerSending && tookMs >= steadyShare * this.#busyRoundTripMs) this.#roundTripMs = tookMs;
  }
}
