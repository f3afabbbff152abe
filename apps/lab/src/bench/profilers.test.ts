import { describe, expect, it } from 'vitest';
import { allocators } from './profilers.js';

interface Quad {
  readonly first: number;
  readonly second: number;
  readonly third: number;
  readonly fourth: number;
}

/** Three words of header and one word for each field, on a 64-bit machine without pointer compression. */
const bytesOfQuad = 7 * 8;

function makeQuads(count: number, kept: Quad[]): void {
  for (let number = 0; number < count; number++)
    kept[number % kept.length] = { first: number, second: 1, third: 2, fourth: 3 };
}

function addUp(count: number): number {
  let sum = 0;
  for (let number = 0; number < count; number++) sum = (sum + number) % 1000;
  return sum;
}

describe('allocators', () => {
  it('returns functions with all bytes that they allocated, including collected objects, in descending order', () => {
    const kept = Array.from({ length: 1000 }, () => ({ first: 0, second: 1, third: 2, fourth: 3 }));
    makeQuads(100_000, kept);
    const count = 1_000_000;
    const shares = allocators(() => {
      makeQuads(count, kept);
      addUp(count);
    }, 5);
    const [greatest] = shares;
    expect(greatest?.name).toBe('makeQuads');
    expect(greatest?.place).toMatch(/profilers\.test\.ts:\d+$/);
    expect(greatest?.percent).toBeGreaterThan(90);
    expect((greatest?.amount ?? 0) / count).toBeGreaterThan(bytesOfQuad * 0.9);
    expect((greatest?.amount ?? 0) / count).toBeLessThan(bytesOfQuad * 1.2);
    expect(shares.length).toBeLessThanOrEqual(5);
  });
});
