import { drawScript, runScript, type ScriptStep } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { paxosSubject } from '../engine-subjects.js';
import { pageIntroduction } from './bug-search.js';
import { searchNear } from './known-seed.js';
import { paxosBugs } from './paxos-bugs.js';
import { bugNamed, loadChanged } from './planted-bug.js';

/**
 * Bugs that are searched in every test run, because they violate different invariants. Each search starts at the seed
 * that is known to find the bug.
 */
const searched = [
  ['vote-before-save', 'durable before promised', 1],
  ['promise-forgotten', 'monotonicity', 1],
  ['shared-ballot', 'one proposer', 3],
  ['new-members-without-promise', 'promised by a quorum', 5],
  ['quorum-read-unrinsed', 'read freshness', 1],
] as const;

describe('planted bugs in Multi-Paxos', () => {
  it.each(searched)(
    '%s is found as a violation of: %s',
    async (name, invariant, seed) => {
      const result = await searchNear(bugNamed(name, paxosBugs), { engine: 'paxos' }, seed);
      expect(result.run?.result.rule).toBe(invariant);
      expect(pageIntroduction([result], { engine: 'paxos' })).toContain('--engine paxos --bugs');
    },
    120_000,
  );

  it.each([
    ['lowest-vote', 112],
    ['first-page-only', 184],
  ])(
    '%s is found by runs that delay messages to a new leader',
    async (name, knownSeed) => {
      const subject = paxosSubject(await bugNamed(name, paxosBugs).load());
      const delaysNewLeader = ({ fault }: ScriptStep) =>
        fault.type === 'triggered' && fault.when === 'leads' && fault.fault.type === 'clog';
      const isFound = Array.from({ length: 500 }, (_, count) => (knownSeed + count) % 500).some((seed) => {
        const script = drawScript(seed);
        return (
          script.steps.some(delaysNewLeader) &&
          runScript(script, subject).finding?.invariant === 'one value chosen'
        );
      });
      expect(isFound).toBe(true);
    },
    120_000,
  );

  it('are at least thirty', () => {
    expect(paxosBugs.length).toBeGreaterThanOrEqual(30);
  });

  it('are refused with an error if their text no longer exists in the source', async () => {
    const gone = { file: 'paxos/multi-paxos/slots.ts', from: 'no such text', to: '' };
    await expect(loadChanged('@synod/paxos', 'index.ts', [gone])).rejects.toThrow(/exactly once/);
  });

  it('are listed in the error for an unknown name', () => {
    expect(() => bugNamed('no-such-bug', paxosBugs)).toThrow(/no-such-bug.*vote-before-save/);
  });
});
