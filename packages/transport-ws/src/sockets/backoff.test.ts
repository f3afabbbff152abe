import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { Backoff, delayAfterRefusal } from './backoff.js';

function drawsOf(seed: number): () => number {
  const random = new Random(seed);
  return () => random.float();
}

describe('Backoff', () => {
  it('draws each delay between zero and a maximum that doubles up to the cap', () => {
    const greatest = new Array<number>(8).fill(0);
    const least = new Array<number>(8).fill(Number.POSITIVE_INFINITY);
    for (let seed = 0; seed < 400; seed++) {
      const backoff = new Backoff(10, 200, drawsOf(seed));
      for (let failure = 0; failure < 8; failure++) {
        const waitMs = backoff.afterFailure();
        greatest[failure] = Math.max(greatest[failure] ?? 0, waitMs);
        least[failure] = Math.min(least[failure] ?? 0, waitMs);
      }
    }
    for (const [failure, ceiling] of [10, 20, 40, 80, 160, 200, 200, 200].entries()) {
      expect(greatest[failure]).toBeLessThanOrEqual(ceiling);
      expect(greatest[failure]).toBeGreaterThan(ceiling * 0.9);
      expect(least[failure]).toBeLessThan(ceiling * 0.1);
    }
  });

  it('starts again from the base delay after a reset, and never overflows', () => {
    const backoff = new Backoff(10, 200, drawsOf(1));
    for (let failure = 0; failure < 5000; failure++) expect(backoff.afterFailure()).toBeLessThanOrEqual(200);
    backoff.reset();
    expect(backoff.afterFailure()).toBeLessThanOrEqual(10);
  });

  it('waits for at least half of the cap after a refusal', () => {
    const jitter = drawsOf(1);
    for (let refusal = 0; refusal < 100; refusal++) {
      const waitMs = delayAfterRefusal(200, jitter);
      expect(waitMs).toBeGreaterThanOrEqual(100);
      expect(waitMs).toBeLessThanOrEqual(200);
    }
  });
});
