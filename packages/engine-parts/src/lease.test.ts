import { describe, expect, it } from 'vitest';
import { Lease } from './lease.js';

describe('a lease', () => {
  it('starts when the latest answered round was sent', () => {
    const lease = new Lease();
    lease.sent(1, 10);
    lease.sent(2, 12);
    lease.sent(3, 14);
    expect(lease.since).toBeUndefined();
    lease.confirmed(2);
    expect(lease.since).toBe(12);
    lease.confirmed(3);
    expect(lease.since).toBe(14);
  });

  it('treats all rounds of one tick as sent at that tick, and does not credit an answer to a later one', () => {
    const lease = new Lease();
    for (const round of [1, 2, 3]) lease.sent(round, 10);
    lease.sent(4, 11);
    lease.confirmed(3);
    expect(lease.since).toBe(10);
  });

  it('is not extended by an answer to a round before its start', () => {
    const lease = new Lease();
    lease.sent(5, 20);
    lease.confirmed(4);
    expect(lease.since).toBeUndefined();
  });

  it('counts only later rounds after a membership change', () => {
    const lease = new Lease();
    lease.sent(1, 10);
    lease.confirmed(1);
    lease.restart();
    lease.confirmed(1);
    expect(lease.since).toBeUndefined();
    lease.sent(2, 12);
    lease.confirmed(2);
    expect(lease.since).toBe(12);
  });
});
