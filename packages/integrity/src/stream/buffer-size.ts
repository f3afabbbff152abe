/**
 * The number of bytes that a side accepts beyond those that its application has read. As with TCP's receive buffer
 * auto-tuning, it follows the rate of a reader that keeps up, because only that reader gains from more data in flight.
 */
import type { SenderStatus } from '../ack-retry/sender-values.js';

/** The size at first, and for a slow reader. */
export const bufferBytesMin = 2 ** 20;
const bufferBytesMax = 16 * 2 ** 20;
/** The rate is averaged over this many round trips, because the repair of a loss holds up the data for several. */
const periodRoundTrips = 3;
/** Covers the delays of timers and of busy processes on a short link. */
const periodMsMin = 100;

/** The size of one side's buffer. */
export class BufferSize {
  /** The bytes that the reader has taken in about one period before it last waited. */
  #recentBytes = 0;
  #periodMs = periodMsMin;
  #lastWait = { atMs: 0, readBytes: 0 };

  /** Returns the size in bytes. It falls back to the minimum while the reader does not catch up. */
  at(nowMs: number): number {
    // Twice the recent bytes, so that a sender in slow start is not held back.
    const extraBytes = Math.floor(2 * this.#recentBytesAt(nowMs));
    return Math.min(bufferBytesMax, bufferBytesMin + extraBytes);
  }

  /** Notes that the reader waits for data, after it has read `readBytes` in total. */
  noteWait(readBytes: number, { smoothedRoundTripMs = 0, timeoutMs }: SenderStatus, nowMs: number): void {
    const elapsedMs = nowMs - this.#lastWait.atMs;
    const shareOfPeriod = this.#periodMs / Math.max(this.#periodMs, elapsedMs);
    const newBytes = readBytes - this.#lastWait.readBytes;
    this.#recentBytes = this.#recentBytesAt(nowMs) + shareOfPeriod * newBytes;
    // A side that sends no data measures no round trips, but its timeout is three times that of the handshake.
    this.#periodMs = Math.max(periodMsMin, periodRoundTrips * smoothedRoundTripMs, timeoutMs);
    this.#lastWait = { atMs: nowMs, readBytes };
  }

  #recentBytesAt(nowMs: number): number {
    return this.#recentBytes * Math.exp((this.#lastWait.atMs - nowMs) / this.#periodMs);
  }
}
