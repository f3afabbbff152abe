import { DecodeError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { PartialFrames } from './flow-items.js';
import { SendWindow } from './send-window.js';

/** A sender that always has data, on a link with an unlimited queue. */
class Sender {
  nowMs = 0;
  readonly window = new SendWindow({ now: () => this.nowMs, after: () => () => {} });
  /** When the receipt of each unconfirmed mark arrives. */
  readonly #receiptsMs: number[] = [];
  #confirmed = 0;
  #busyUntilMs = 0;

  /** Receives all outstanding receipts. */
  finish(): void {
    this.#confirmed += this.#receiptsMs.splice(0).length;
    this.window.confirm(this.#confirmed);
  }

  /** Sends for some time. Returns the share of the link's rate that was used, and the longest queue. */
  run(durationMs: number, bytesPerMs: number, roundTripMs: number) {
    const { window } = this;
    const endMs = this.nowMs + durationMs;
    let bytes = 0;
    let queueMs = 0;
    while (this.nowMs < endMs) {
      window.update();
      while (window.isOpen || window.needsMark) {
        if (window.needsMark) {
          window.marked();
          this.#receiptsMs.push(this.#busyUntilMs + roundTripMs);
          continue;
        }
        bytes += window.pieceBytesMax;
        this.#busyUntilMs = Math.max(this.#busyUntilMs, this.nowMs) + window.pieceBytesMax / bytesPerMs;
        window.sent(window.pieceBytesMax);
      }
      queueMs = Math.max(queueMs, this.#busyUntilMs - this.nowMs);
      this.nowMs = Math.max(this.nowMs, this.#receiptsMs.shift() ?? Number.POSITIVE_INFINITY);
      window.confirm(++this.#confirmed);
    }
    return { share: bytes / bytesPerMs / durationMs, queueMs };
  }
}

describe('the send window', () => {
  const grid = [250, 1250, 12_500, 125_000].flatMap((rate) =>
    [0.2, 20, 200].map((ms) => [rate, ms] as const),
  );
  it.each(grid)(
    'fills a link of %d kB/s with a round trip of %d ms, and keeps its queue short',
    (rate, ms) => {
      const { share, queueMs } = new Sender().run(60_000, rate, ms);
      expect(share).toBeGreaterThan(0.85);
      expect(queueMs).toBeLessThan(300 + 1.25 * ms);
    },
  );

  it('fills the link again after its round trip has become longer', () => {
    const sender = new Sender();
    sender.run(1000, 12_500, 1);
    sender.run(15_000, 12_500, 300);
    expect(sender.run(20_000, 12_500, 300).share).toBeGreaterThan(0.85);
  });

  it('does not rely on the rate that a link had before a pause', () => {
    const sender = new Sender();
    sender.run(1000, 125_000, 1);
    sender.finish();
    sender.nowMs += 1000;
    sender.window.sent(16 * 1024);
    sender.window.update();
    expect(sender.window.isOpen).toBe(false);
  });

  it.each([0, 2])('refuses a receipt for %d marks after one was sent', (marks) => {
    const { window } = new Sender();
    window.marked();
    expect(() => window.confirm(marks)).toThrow(DecodeError);
  });
});

describe('the pieces of a frame', () => {
  it('are refused beyond the limit of a frame, and without a known lane', () => {
    const frames = new PartialFrames(4);
    expect(frames.add(Uint8Array.of(0, 1, 2, 3), false)).toBeUndefined();
    expect(frames.add(Uint8Array.of(1, 4, 3, 2, 1), true)).toEqual(Uint8Array.of(4, 3, 2, 1));
    for (const body of [Uint8Array.of(0, 4, 5), Uint8Array.of(4), Uint8Array.of()])
      expect(() => frames.add(body, true)).toThrow(DecodeError);
  });
});
