/**
 * Searches for planted bugs that violate different rules. Each search starts at seed 1, because any change of the code can
 * move a bug to other seeds. So it takes minutes, and needs `--long`.
 */
import { drawScript, runScript, shrink } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { pageBugs } from '../applications/page-bugs.js';
import { viewBugs } from '../applications/view-bugs.js';
import { raftSubject } from '../engine-subjects.js';
import { bugsFor } from '../seed-runner.js';
import type { RunOptions } from '../simulation.js';
import { bugBank } from './bug-bank.js';
import { bugRow, pageIntroduction, searchBug } from './bug-search.js';
import { bugNamed } from './planted-bug.js';

const runtime = { runtime: true, engine: 'raft' } as const;
const admissionBugs = { 'uncommitted-assignment-admits': /one disk/, 'records-admit': /one disk/ };
const divergenceBugs = {
  'diverged-voters-confirm': /wrong states stay out/,
  'last-correct-voter-removed': /wrong states stay out/,
};
/** The flags of each simulation, its options, and the rule that each bug must violate. */
const searches: readonly [string, RunOptions, Record<string, RegExp>][] = [
  [
    '--bugs',
    { engine: 'raft' },
    {
      'vote-before-save': /durable before promised/,
      'small-majority': /committed is durable/,
      'any-log-wins': /leader completeness/,
      'conflict-kept': /state machine safety/,
      'applied-twice': /user check/,
      'reads-without-leader': /read freshness/,
      'stale-cache': /history/,
      'commit-old-term': /leader completeness/,
      'joint-by-all': /committed is durable/,
      'members-not-rolled-back': /membership/,
      'founders-not-checked': /membership/,
      'lease-from-answer': /one lease/,
      'uncommitted-bytes-leak': /liveness/,
    },
  ],
  [
    '--engine paxos --bugs',
    { engine: 'paxos' },
    {
      'vote-before-save': /durable before promised/,
      'promise-forgotten': /monotonicity/,
      'shared-ballot': /one proposer/,
      'new-members-without-promise': /promised by a quorum/,
      'rule-not-checked': /promised by a quorum/,
      'quorum-read-unrinsed': /read freshness/,
      'reads-postpone-retransmission': /liveness/,
      'lowest-vote': /one value chosen/,
      'first-page-only': /one value chosen/,
    },
  ],
  [
    '--runtime --bugs',
    runtime,
    {
      'read-without-barrier': /history/,
      'close-called-definite': /history/,
      'segment-not-named': /nodes start/,
      'tail-cut-too-far': /nodes start/,
      'tail-cut-at-damage': /damage detected/,
      'held-write-overtaken': /saves in order/,
      'damaged-node-votes': /equal commands/,
      'kept-state-not-cleared': /kept state/,
      'kept-state-destroyed': /kept state/,
      'other-epoch-believed': /hosts keep running/,
    },
  ],
  [
    '--node --bugs',
    { node: true, engine: 'raft' },
    { 'introduction-ignored': /members|recovery/, 'renewal-not-recorded': /leases/ },
  ],
  [
    '--deploys --bugs',
    { deploys: true, engine: 'raft' },
    {
      'silent-node-is-empty': /one cluster/,
      'list-without-majority': /agreed voters/,
      'list-without-its-nodes': /agreed voters/,
      'list-applied-again': /lists apply once/,
      ...admissionBugs,
      ...divergenceBugs,
    },
  ],
  ['--deploys --bugs', { deploys: true, engine: 'paxos' }, { ...admissionBugs, ...divergenceBugs }],
  [
    '--apps --bugs',
    { apps: true, engine: 'raft' },
    {
      ...Object.fromEntries(pageBugs.map(({ name }) => [name, /writes/])),
      ...Object.fromEntries(viewBugs.map(({ name }) => [name, /views|freshness/])),
    },
  ],
];
/** Ten times what the slowest search needs, so that the speed of the machine does not decide. */
const cpuSecondsMax = 600;
const timeout = 3000 * cpuSecondsMax;

describe.each(searches)('the search with %s', { timeout }, (flags, options, rules) => {
  it.each(Object.entries(rules))('finds %s as a violation of %s', async (name, rule) => {
    const result = await searchBug(bugNamed(name, bugsFor(options)), options, { rule, cpuSecondsMax });
    expect(result.run?.result.rule ?? 'not found').toMatch(rule);
    expect(bugRow(result)).toMatch(rule);
    expect(pageIntroduction([result], options)).toContain('1 of 1 bugs were found');
    expect(pageIntroduction([result], options)).toContain(flags);
  });
});

describe('a failing script', { timeout }, () => {
  it('of an engine is reduced to a few faults', async () => {
    const subject = raftSubject(await bugNamed('applied-twice', bugBank).load());
    for (let seed = 1; seed <= 1000; seed++) {
      const run = runScript(drawScript(seed, { ticks: 600 }), subject);
      if (run.finding === undefined) continue;
      const smallest = shrink(run, subject);
      expect(smallest.finding?.invariant).toBe('user check');
      expect(smallest.script.steps.length).toBeLessThanOrEqual(4);
      return;
    }
    expect.unreachable('no seed found the bug');
  });

  it('of the runtime is reduced while it violates the same rule', async () => {
    const bug = bugNamed('read-without-barrier', bugsFor(runtime));
    const { run } = await searchBug(bug, runtime, { cpuSecondsMax });
    if (run === undefined) return expect.unreachable('the bug is found');
    const smallest = await run.shrink(true);
    expect(smallest.result.rule).toBe(run.result.rule);
    expect(smallest.size.fault).toBeLessThan(run.size.fault);
  });
});
