import { describe, expect, it } from 'vitest';
import { allocatedBytes } from './allocation.js';

/** No other code uses these names. If it stored a fraction under one, V8 would allocate that field separately. */
interface Quad {
  readonly quad1: number;
  readonly quad2: number;
  readonly quad3: number;
  readonly quad4: number;
}

/** Three words of header and one word for each field, on a 64-bit machine without pointer compression. */
const bytesOfQuad = 7 * 8;

function makeQuads(count: number, kept: Quad[]): void {
  for (let number = 0; number < count; number++)
    kept[number % kept.length] = { quad1: number, quad2: 1, quad3: 2, quad4: 3 };
}

describe('allocatedBytes', () => {
  it('counts correctly with and without garbage collections in between', () => {
    const kept = Array.from({ length: 1000 }, () => ({ quad1: 0, quad2: 1, quad3: 2, quad4: 3 }));
    makeQuads(100_000, kept);
    for (const count of [100_000, 2_000_000]) {
      const bytes = allocatedBytes(() => makeQuads(count, kept));
      expect(bytes / count).toBeGreaterThan(bytesOfQuad * 0.9);
      expect(bytes / count).toBeLessThan(bytesOfQuad * 1.2);
    }
  });
});
