import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { RetransmissionTimer, RoundTripTime } from './retransmission.js';

const setting = { nowMs: 0, timeoutMs: 1000, timeoutMsMax: 60_000, peerDelayMs: 0 };

function timeouts(timer: RetransmissionTimer, count: number): readonly number[] {
  return Array.from({ length: count }, () => {
    timer.set(setting);
    timer.expiries++;
    return timer.atMs ?? Number.NaN;
  });
}

describe('the retransmission timer', () => {
  it('doubles its timeout with each expiry, up to the maximum (RFC 6298 5.5)', () => {
    const timer = new RetransmissionTimer(Object.assign(new Random(1), { float: () => 0 }));
    expect(timeouts(timer, 9)).toEqual([1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000, 60_000]);
  });

  it('has a finite timeout after thousands of expiries', () => {
    const timer = new RetransmissionTimer(new Random(1));
    for (const timeout of timeouts(timer, 2000)) expect(timeout).toBeLessThanOrEqual(60_000);
  });

  it('adds jitter only to doubled timeouts, never shortens them, and derives the jitter from the seed', () => {
    const drawn = (seed: number) => timeouts(new RetransmissionTimer(new Random(seed)), 6);
    const [first, ...doubled] = drawn(1);
    expect(first).toBe(1000);
    for (const [position, timeout] of doubled.entries()) {
      const least = 1000 * 2 ** (position + 1);
      expect(timeout).toBeGreaterThanOrEqual(least);
      expect(timeout).toBeLessThanOrEqual(least * 1.25);
    }
    expect(drawn(1)).toEqual(drawn(1));
    expect(drawn(2)).not.toEqual(drawn(1));
  });
});

describe('the timeout of RFC 6298', () => {
  it('is one second before the first sample (2.1)', () => {
    expect(new RoundTripTime().timeoutMs).toBe(1000);
  });

  it('follows the formulas for samples of 100, 120, 80 and 300 ms (2.2, 2.3)', () => {
    const roundTrip = new RoundTripTime();
    const timeouts = [100, 120, 80, 300].map((sample) => {
      roundTrip.sample(sample);
      return roundTrip.timeoutMs;
    });
    expect(timeouts.map((timeout) => timeout.toFixed(4))).toEqual([
      '300.0000',
      '272.5000',
      '249.6875',
      '437.5391',
    ]);
  });

  it('exceeds a constant round-trip time by the granularity of the clock (2.3)', () => {
    const roundTrip = new RoundTripTime();
    for (let sample = 0; sample < 100; sample++) roundTrip.sample(50);
    expect(roundTrip.timeoutMs).toBe(51);
  });
});
