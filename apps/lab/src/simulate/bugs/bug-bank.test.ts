import { drawScript, runScript, shrink } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { raftSubject } from '../engine-subjects.js';
import { bugBank } from './bug-bank.js';
import { bugRow, pageIntroduction } from './bug-search.js';
import { searchNear } from './known-seed.js';
import { bugNamed, inRaft } from './planted-bug.js';
import { storageBugs } from './storage-bugs.js';

/**
 * Bugs that are searched in every test run, because they violate different invariants. Each search starts at the seed
 * that is known to find the bug.
 */
const searched = [
  ['vote-before-save', 'durable before promised', 1],
  ['small-majority', 'committed is durable', 1],
  ['any-log-wins', 'leader completeness', 1],
  ['conflict-kept', 'state machine safety', 8],
  ['applied-twice', 'user check', 6],
  ['reads-without-leader', 'read freshness', 1],
  ['stale-cache', 'history', 1],
  ['commit-old-term', 'leader completeness', 1],
  ['joint-by-all', 'committed is durable', 3],
  ['members-not-rolled-back', 'membership', 6],
  ['lease-from-answer', 'one lease', 26],
  ['uncommitted-bytes-leak', 'liveness', 2],
] as const;

describe('planted bugs in Raft', () => {
  it.each(searched)(
    '%s is found as a violation of: %s',
    async (name, invariant, seed) => {
      const result = await searchNear(bugNamed(name, bugBank), { engine: 'raft' }, seed);
      expect(result.run?.result.rule).toBe(invariant);
      expect(bugRow(result)).toContain(invariant);
      expect(pageIntroduction([result], { engine: 'raft' })).toContain('1 of 1 bugs were found');
    },
    120_000,
  );

  it('are at least eighty, with those in the log', () => {
    expect(bugBank.length + storageBugs.length).toBeGreaterThanOrEqual(80);
  });

  it('are found with a script that can be reduced to a few faults', async () => {
    const subject = raftSubject(await bugNamed('applied-twice', bugBank).load());
    for (let seed = 1; seed <= 60; seed++) {
      const run = runScript(drawScript(seed, { ticks: 600 }), subject);
      if (run.finding === undefined) continue;
      const smallest = shrink(run, subject);
      expect(smallest.finding?.invariant).toBe('user check');
      expect(smallest.script.steps.length).toBeLessThanOrEqual(4);
      return;
    }
    expect.unreachable('no seed up to 60 found the bug');
  }, 60_000);

  it('are refused with an error if their text no longer exists in the source', async () => {
    const gone = { file: 'raft/log.ts', from: 'no such text', to: '' };
    await expect(inRaft('gone', '', gone).load()).rejects.toThrow(/exactly once/);
  });
});
