import { DecodeError } from '@synod/core';
import { sealFrame } from '@synod/integrity';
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

  /** Waits for each outstanding receipt. */
  drain(): void {
    for (const atMs of this.#receiptsMs.splice(0)) {
      this.nowMs = Math.max(this.nowMs, atMs);
      this.window.confirm(++this.#confirmed);
    }
  }

  /** Fills the window, and has all of it confirmed after some time. */
  sendAndConfirm(tookMs: number): void {
    const { window } = this;
    window.update();
    while (window.isOpen || window.needsMark) {
      if (window.needsMark) {
        window.marked();
        this.#receiptsMs.push(this.nowMs + tookMs);
        continue;
      }
      window.sent(window.pieceBytesMax);
    }
    this.drain();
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

/** One direction of a link, with an unlimited queue. */
interface Direction {
  busyUntilMs: number;
}

/** Senders that always have data. Their marks and receipts wait in the queues of the link like their data. */
class SharedLink {
  readonly up: Direction = { busyUntilMs: 0 };
  readonly down: Direction = { busyUntilMs: 0 };
  /** The longest time for which anything has waited in a queue. */
  queueMs = 0;
  #nowMs = 0;
  readonly #events: { atMs: number; run: () => void }[] = [];
  readonly #bytesPerMs: number;
  readonly #roundTripMs: number;

  constructor(bytesPerMs: number, roundTripMs: number) {
    this.#bytesPerMs = bytesPerMs;
    this.#roundTripMs = roundTripMs;
  }

  /** Starts a sender. `onMark` is called when one of its marks arrives. */
  addSender(out: Direction, back: Direction, onMark = () => {}) {
    const window = new SendWindow({ now: () => this.#nowMs, after: () => () => {} });
    const sender = { window, bytes: 0 };
    let confirmed = 0;
    const receiveReceipt = () => {
      window.confirm(++confirmed);
      pump();
    };
    const receiveMark = () => {
      onMark();
      this.#transmit(back, 20, receiveReceipt);
    };
    const pump = () => {
      window.update();
      while (window.isOpen || window.needsMark) {
        if (window.needsMark) {
          window.marked();
          this.#transmit(out, 20, receiveMark);
          continue;
        }
        const bytes = window.pieceBytesMax;
        window.sent(bytes);
        this.#transmit(out, bytes, () => (sender.bytes += bytes));
      }
    };
    pump();
    return sender;
  }

  runUntil(endMs: number): void {
    while (this.#nowMs < endMs) {
      const event = this.#events.shift();
      if (event === undefined) throw new Error('all senders have stalled');
      this.#nowMs = event.atMs;
      event.run();
    }
  }

  #transmit(direction: Direction, bytes: number, run: () => void): void {
    direction.busyUntilMs = Math.max(direction.busyUntilMs, this.#nowMs) + bytes / this.#bytesPerMs;
    this.queueMs = Math.max(this.queueMs, direction.busyUntilMs - this.#nowMs);
    const atMs = direction.busyUntilMs + this.#roundTripMs / 2;
    const later = this.#events.findIndex((event) => event.atMs > atMs);
    this.#events.splice(later < 0 ? this.#events.length : later, 0, { atMs, run });
  }
}

describe('send windows that share a link', () => {
  const durationMs = 60_000;
  const grid = [250, 1250, 12_500].flatMap((rate) => [1, 80].map((ms) => [rate, ms] as const));

  it.each(grid)('fill both directions at %d kB/s and %d ms, and keep the queues short', (rate, ms) => {
    const link = new SharedLink(rate, ms);
    const left = link.addSender(link.up, link.down, () => right.window.peerMarked());
    const right = link.addSender(link.down, link.up, () => left.window.peerMarked());
    link.runUntil(durationMs);
    expect(link.queueMs).toBeLessThan(500);
    for (const { bytes } of [left, right]) expect(bytes / rate / durationMs).toBeGreaterThan(0.75);
  });

  it.each(grid.slice(2))('keep the queue of one direction short at %d kB/s and %d ms', (rate, ms) => {
    const link = new SharedLink(rate, ms);
    const senders = [link.addSender(link.up, link.down), link.addSender(link.up, link.down)];
    link.runUntil(durationMs);
    expect(link.queueMs).toBeLessThan(400);
    for (const { bytes } of senders) expect(bytes / rate / durationMs).toBeGreaterThan(0.4);
  });
});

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

describe('the send window after a pause', () => {
  const fastBytesPerMs = 125_000;

  /** Returns a sender that has filled a fast link with a round trip of 1 ms, and then paused. */
  function pausedSender(pauseMs: number): Sender {
    const sender = new Sender();
    sender.run(300, fastBytesPerMs, 1);
    sender.drain();
    sender.nowMs += pauseMs;
    return sender;
  }

  it.each([
    [125, 310],
    [1250, 300],
    [12_500, 300],
  ])('keeps the queue short, if the link has slowed to %d kB/s', (rate, queueMsMax) => {
    expect(pausedSender(120).run(5000, rate, 1).queueMs).toBeLessThan(queueMsMax);
  });

  it.each([120, 5000])('of %d ms keeps the queue short, if a traffic shaper lets only a burst pass', (ms) => {
    const sender = pausedSender(ms);
    sender.sendAndConfirm(1);
    expect(sender.run(5000, 125, 1).queueMs).toBeLessThan(400);
  });
});

describe('the pieces of a frame', () => {
  it('are joined in a buffer that holds only the frame', () => {
    const frames = new PartialFrames(4096);
    const frame = sealFrame(new Uint8Array(1000).fill(7));
    frames.add(Uint8Array.of(0, ...frame.subarray(0, 700)), false);
    const joined = frames.add(Uint8Array.of(0, ...frame.subarray(700)), true);
    expect(joined).toEqual(frame);
    expect(joined?.buffer.byteLength).toBe(frame.length);
  });

  it('are refused beyond the limit of a frame, and without a known lane', () => {
    const frames = new PartialFrames(4);
    expect(frames.add(Uint8Array.of(0, 1, 2, 3), false)).toBeUndefined();
    expect(frames.add(Uint8Array.of(1, 4, 3, 2, 1), true)).toEqual(Uint8Array.of(4, 3, 2, 1));
    for (const body of [Uint8Array.of(0, 4, 5), Uint8Array.of(4), Uint8Array.of()])
      expect(() => frames.add(body, true)).toThrow(DecodeError);
  });
});
