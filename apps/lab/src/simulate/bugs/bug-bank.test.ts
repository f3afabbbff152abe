import { drawScript, runScript, shrink } from '@synod/simulator';
import { describe, expect, it } from 'vitest';
import { bugBank, findBug } from './bug-bank.js';
import { bugPage, bugRow, searchBug } from './bug-search.js';
import { loadChangedRaft } from './planted-bug.js';

/** Bugs that are searched in every test run: they are found quickly and violate different invariants. */
const searched = [
  ['vote-before-save', 'durable before promised'],
  ['small-majority', 'committed is durable'],
  ['any-log-wins', 'leader completeness'],
  ['conflict-kept', 'state machine safety'],
  ['applied-twice', 'user check'],
  ['reads-without-leader', 'read freshness'],
  ['stale-cache', 'history'],
  ['commit-old-term', 'leader completeness'],
  ['tail-cut-too-far', 'storage contract'],
  ['joint-by-all', 'committed is durable'],
  ['members-not-rolled-back', 'membership'],
  ['lease-from-answer', 'one lease'],
  ['uncommitted-bytes-leak', 'liveness'],
] as const;

describe('planted bugs in Raft', () => {
  it.each(searched)(
    '%s is found as a violation of: %s',
    async (name, invariant) => {
      const result = await searchBug(findBug(name), { cpuSecondsMax: 60 });
      expect(result.run?.finding?.invariant).toBe(invariant);
      expect(bugRow(result)).toContain(invariant);
      expect(bugPage([result])).toContain('1 of 1 bugs were found');
    },
    120_000,
  );

  it('all apply to the current source', async () => {
    for (const bug of bugBank) await expect(bug.load()).resolves.toBeDefined();
  }, 60_000);

  it('are at least eighty, with unique names', () => {
    expect(new Set(bugBank.map(({ name }) => name)).size).toBe(bugBank.length);
    expect(bugBank.length).toBeGreaterThanOrEqual(80);
  });

  it('are found with a script that can be reduced to a few faults', async () => {
    const subject = await findBug('applied-twice').load();
    for (let seed = 1; seed <= 60; seed++) {
      const run = runScript(drawScript(seed, { ticks: 600 }), subject);
      if (run.finding === undefined) continue;
      const { smallest } = shrink(run, subject);
      expect(smallest.finding?.invariant).toBe('user check');
      expect(smallest.script.steps.length).toBeLessThanOrEqual(4);
      return;
    }
    expect.unreachable('no seed up to 60 found the bug');
  }, 60_000);

  it('are refused with an error if their text no longer exists in the source', async () => {
    const gone = { file: 'raft/log.ts', from: 'no such text', to: '' };
    await expect(loadChangedRaft([gone])).rejects.toThrow(/exactly once/);
  });
});
