/**
 * Conformance suite for consensus engines of any protocol, as cases for any test runner. It uses an engine only through
 * its contract.
 */
import type { EngineMessage } from '@synod/core';
import { assert } from './contract-check.js';
import { effectCases } from './effect-cases.js';
import type { ConformanceCase, EngineUnderTest } from './engine-under-test.js';
import { type FaultInjectionResult, injectFaults } from './fault-injection.js';
import { inputCases } from './input-cases.js';
import { leadershipCases } from './leadership-cases.js';
import { logCases } from './log-cases.js';
import { membershipCases } from './membership-cases.js';
import { clusterOf } from './trial.js';

/**
 * Returns the test cases of the engine contract for one engine. Each case creates its own clusters and is independent
 * of the others.
 *
 * @param engine - The engine under test.
 * @returns The cases, most fundamental first.
 *
 * @example In vitest.
 * ```ts
 * describe('the contract', () => {
 *   for (const { name, run } of engineCases({ kind: 'raft', createEngine, codec })) it(name, run);
 * });
 * ```
 */
export function engineCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  return [
    ...effectCases(engine),
    ...leadershipCases(engine),
    ...logCases(engine),
    ...membershipCases(engine),
    ...inputCases(engine),
    ...faultInjectionCases(engine),
  ];
}

/** Returns the cases with random faults. */
function faultInjectionCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  const runWith = (seed: number): FaultInjectionResult =>
    injectFaults(seed, {
      create: ({ ids, spare }) => clusterOf(engine, { retainedEntries: 2 }, { ids, spare, seed }),
      steps: 1200,
      majorityCrashes: true,
    });
  return [
    {
      name: 'preserves safety under random faults, and converges after they end',
      run: () => {
        let entries = 0;
        for (let seed = 1; seed <= 30; seed++) entries += runWith(seed).commits;
        assert(entries > 300, `entries are committed despite the faults: ${entries} were applied`);
      },
    },
    {
      name: 'behaves the same for the same seed',
      run: () => {
        const [first, second] = [runWith(7), runWith(7)];
        assert(first.trace === second.trace, 'the same inputs give the same states, step by step');
      },
    },
  ];
}
