import { drawScript, runScript } from '@synod/simulator';
import { describe, expect, it } from 'vitest';
import { bugPage, searchBug } from './bug-search.js';
import { paxosBugs } from './paxos-bugs.js';
import { bugNamed, loadChangedPaxos } from './planted-bug.js';

/** Bugs that are searched in every test run: they are found quickly and violate different invariants. */
const searched = [
  ['vote-before-save', 'durable before promised'],
  ['promise-forgotten', 'monotonicity'],
  ['shared-ballot', 'one proposer'],
  ['new-members-without-promise', 'promised by a quorum'],
  ['quorum-read-unrinsed', 'read freshness'],
] as const;

describe('planted bugs in Multi-Paxos', () => {
  it.each(searched)(
    '%s is found as a violation of: %s',
    async (name, invariant) => {
      const result = await searchBug(bugNamed(name, paxosBugs), { cpuSecondsMax: 60 });
      expect(result.run?.finding?.invariant).toBe(invariant);
      expect(bugPage([result], 'paxos')).toContain('--engine paxos --bugs');
    },
    120_000,
  );

  it.each(['lowest-vote', 'first-page-only'])(
    '%s is found by runs that delay messages to a new leader',
    async (name) => {
      const subject = await bugNamed(name, paxosBugs).load();
      const scripts = Array.from({ length: 500 }, (_, seed) => drawScript(seed)).filter(({ steps }) =>
        steps.some(
          ({ fault }) => fault.type === 'triggered' && fault.when === 'leads' && fault.fault.type === 'clog',
        ),
      );
      expect(
        scripts.some((script) => runScript(script, subject).finding?.invariant === 'one value chosen'),
      ).toBe(true);
    },
    120_000,
  );

  it('all apply to the current source', async () => {
    for (const bug of paxosBugs) await expect(bug.load()).resolves.toBeDefined();
  }, 60_000);

  it('are at least thirty, with unique names', () => {
    expect(new Set(paxosBugs.map(({ name }) => name)).size).toBe(paxosBugs.length);
    expect(paxosBugs.length).toBeGreaterThanOrEqual(30);
  });

  it('are refused with an error if their text no longer exists in the source', async () => {
    const gone = { file: 'paxos/multi-paxos/slots.ts', from: 'no such text', to: '' };
    await expect(loadChangedPaxos([gone])).rejects.toThrow(/exactly once/);
  });

  it('are listed in the error for an unknown name', () => {
    expect(() => bugNamed('no-such-bug', paxosBugs)).toThrow(/no-such-bug.*vote-before-save/);
  });
});
