import { expect, it } from 'vitest';
import { ReadBarriers } from './read-barriers.js';

it('expires more reads than a function call can have arguments', () => {
  const reads = new ReadBarriers();
  reads.unforwarded = Array.from({ length: 1_000_000 }, (_, context) => context);
  reads.forward();
  expect(reads.expireForwarded(0).length).toBe(1_000_000);
});
