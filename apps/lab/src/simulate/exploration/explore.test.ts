import { describe, expect, it } from 'vitest';
import { findBug } from '../bugs/bug-bank.js';
import { bugNamed } from '../bugs/planted-bug.js';
import { raftCluster } from './explore.js';
import { describeExplored } from './explored.js';

/** Bugs that are explored in every test run. The others take longer; use the command for them. */
const planted = [
  ['two-votes', 'durable before promised'],
  ['vote-before-save', 'durable before promised'],
  ['accept-before-save', 'durable before promised'],
  ['small-majority', 'committed is durable'],
  ['any-log-wins', 'leader completeness'],
] as const;

describe('exploration of Raft', () => {
  it.each(planted)(
    'finds the shortest counterexample for %s, a violation of: %s',
    async (name, rule) => {
      const budget = { ...raftCluster.budget, ...bugNamed(name, raftCluster.bugs).budget };
      const explored = await raftCluster.explore(name, budget, 200_000);
      expect(explored.exploration.counterexample?.property).toBe(rule);
      expect(explored.steps.length).toBeLessThanOrEqual(16);
      expect(explored.steps[0]).toBe('the election timeout of n1 expires');
      expect(describeExplored(explored).join('\n')).toContain('shortest counterexample');
      expect(raftCluster.row(name, explored, budget)).toContain(rule);
    },
    60_000,
  );

  it('completes without a violation for the shipped engine', async () => {
    const explored = await raftCluster.explore(undefined, { ...raftCluster.budget, commands: 1, crashes: 0 });
    const text = describeExplored(explored).join('\n');
    expect(text).toContain('complete: no rule is violated in any state');
    expect(text).not.toContain('never reached');
  }, 60_000);

  it('is incomplete if the maximum number of states is reached', async () => {
    const explored = await raftCluster.explore(undefined, raftCluster.budget, 100);
    expect(describeExplored(explored).join('\n')).toContain('incomplete');
  });

  it('uses only known bugs', () => {
    for (const { name } of raftCluster.bugs) expect(findBug(name).name).toBe(name);
  });
});
