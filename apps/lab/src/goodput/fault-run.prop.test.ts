import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runFaultSeeds, runWithFaults } from './fault-run.js';

/**
 * Failing seeds are not kept here, because the schedule of a seed changes with the engine. They are reduced to a few
 * steps and added to the tests of the package.
 */
describe('fault injection runs of a sender and a receiver', () => {
  it('violate no rule with three hundred seeds, which include every kind of fault', () => {
    const sum = runFaultSeeds(1, 300);
    expect(sum.broken).toEqual([]);
    for (const count of [
      sum.corrupt,
      sum.duplicates,
      sum.reconnects,
      sum.senderRestarts,
      sum.receiverRestarts,
    ])
      expect(count).toBeGreaterThan(100);
    expect(sum.sent).toBeGreaterThan(sum.blocks);
  });

  it('violate no rule with any seed', () => {
    fc.assert(
      fc.property(fc.nat({ max: 2 ** 31 }), (seed) => runWithFaults(seed).broken === undefined),
      { numRuns: 50 },
    );
  });

  it('are the same for the same seed', () => {
    expect(runWithFaults(7)).toEqual(runWithFaults(7));
    expect(runWithFaults(7)).not.toEqual(runWithFaults(8));
  });
});
