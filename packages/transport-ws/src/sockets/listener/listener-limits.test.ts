import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { defaultHandshakeRateLimits, HandshakeRate, TokenBucket } from './listener-limits.js';

describe('a token bucket', () => {
  it('never gives more tokens than its burst plus those added since then', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 100 }),
        fc.integer({ min: 1, max: 50 }),
        fc.array(fc.integer({ min: -50, max: 500 }), { maxLength: 300 }),
        (perSecond, burst, pauses) => {
          const bucket = new TokenBucket(perSecond, burst, 0);
          let nowMs = 0;
          let latestMs = 0;
          let given = 0;
          for (const pauseMs of pauses) {
            nowMs += pauseMs;
            latestMs = Math.max(latestMs, nowMs);
            if (bucket.take(nowMs)) given++;
            expect(given).toBeLessThanOrEqual(burst + (latestMs / 1000) * perSecond + 1e-6);
          }
        },
      ),
    );
  });

  it('is full again after an idle period', () => {
    const bucket = new TokenBucket(10, 5, 0);
    const taken = (nowMs: number) =>
      Array.from({ length: 20 }, () => bucket.take(nowMs)).filter(Boolean).length;
    expect([taken(0), taken(99), taken(100), taken(10_000)]).toEqual([5, 0, 1, 5]);
  });
});

describe('the handshake rate limit', () => {
  const limits = {
    handshakesPerSecond: 10,
    handshakeBurst: 20,
    handshakesPerSecondPerAddress: 5,
    handshakeBurstPerAddress: 5,
  };
  const entries = (rate: HandshakeRate, address: string, times: number, nowMs = 0) =>
    Array.from({ length: times }, () => rate.tryAccept(address, nowMs)).filter(
      (refusal) => refusal === undefined,
    ).length;

  it('limits each address', () => {
    const rate = new HandshakeRate(limits, 0);
    expect(entries(rate, '10.0.0.1', 100)).toBe(5);
    expect(rate.tryAccept('10.0.0.1', 0)).toBe('RATE_LIMITED_ADDRESS');
    expect(entries(rate, '10.0.0.2', 100)).toBe(5);
    expect(entries(rate, '10.0.0.1', 100, 1000)).toBe(5);
  });

  it('limits all addresses together, but lets known peers reconnect', () => {
    const rate = new HandshakeRate(limits, 0);
    rate.trust('10.9.9.9');
    let entered = 0;
    for (let address = 0; address < 1000; address++)
      entered += entries(rate, `10.0.${address >> 8}.${address & 255}`, 1);
    expect(entered).toBe(20);
    expect(rate.tryAccept('10.0.77.1', 0)).toBe('RATE_LIMITED');
    expect(rate.tryAccept('10.9.9.9', 0)).toBeUndefined();
  });

  it('treats an IPv6 /64 prefix as one address, and an IPv4-mapped address as IPv4', () => {
    const rate = new HandshakeRate(limits, 0);
    for (let host = 0; host < 5; host++)
      expect(rate.tryAccept(`2001:db8:1:2::${host + 1}`, 0)).toBeUndefined();
    expect(rate.tryAccept('2001:db8:1:2:ffff::9', 0)).toBe('RATE_LIMITED_ADDRESS');
    expect(rate.tryAccept('2001:db8:1:3::1', 0)).toBeUndefined();
    expect(entries(rate, '::ffff:10.0.0.1', 3) + entries(rate, '10.0.0.1', 3)).toBe(5);
  });

  it('stores a limited number of addresses', () => {
    const rate = new HandshakeRate(defaultHandshakeRateLimits, 0);
    for (let address = 0; address < 20_000; address++)
      rate.tryAccept(`10.${address >> 8}.${address & 255}.1`, 0);
    expect(rate.addresses).toBe(4096);
  });
});
