/** Fake timers set the clock back to 0 in a process that has run for an hour. */
import { ManualClock } from '@synod/core/memory';
import { expect, it, vi } from 'vitest';
import { SendWindow } from '../src/mesh/connection/send-window.js';
import { ThrottledCounts } from '../src/sockets/events.js';
import { startHeartbeat } from '../src/sockets/heartbeat.js';
import { TokenBucket } from '../src/sockets/listener/listener-limits.js';

const hourMs = 3_600_000;

it('heartbeats continue', () => {
  const clock = new ManualClock();
  const now = vi.spyOn(clock, 'now').mockReturnValue(hourMs);
  const beat = vi.fn();
  startHeartbeat(clock, 1000, 1000, { bytesReceived: () => 0, beat, onSilence() {} }).sent();
  now.mockRestore();
  clock.advance(2000);
  expect(beat).toHaveBeenCalledTimes(2);
});

it('the send window is open when all marks are confirmed', () => {
  let nowMs = hourMs;
  const window = new SendWindow({ now: () => nowMs, after: () => () => {} });
  for (const marks of [1, 2]) {
    window.update();
    window.sent(4096);
    window.marked();
    window.peerMarked();
    nowMs = marks;
    window.confirm(marks);
  }
  expect(window.isOpen).toBe(true);
});

it('the rate limit of handshakes gets new tokens', () => {
  const bucket = new TokenBucket(1, 1, hourMs);
  expect([0, 0, 1000].map((nowMs) => bucket.take(nowMs))).toEqual([true, false, true]);
});

it('throttled events are still reported', () => {
  const counts = new ThrottledCounts<string>();
  expect([hourMs, 0, 1, 1000].map((nowMs) => counts.add('kind', nowMs))).toEqual([1, 1, 0, 2]);
});
