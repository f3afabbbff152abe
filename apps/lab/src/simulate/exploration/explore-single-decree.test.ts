import { describe, expect, it } from 'vitest';
import { bugNamed } from '../bugs/planted-bug.js';
import {
  defaultSingleDecreeBudget,
  describeExplored,
  exploreSingleDecree,
  publishedSingleDecreeBudget,
} from './explore-single-decree.js';
import { singleDecreeBugs } from './single-decree-bugs.js';

/** The invariant that each bug violates, and the length of the shortest counterexample. */
const shortest: Readonly<Record<string, readonly [rule: string, steps: number]>> = {
  'own-value': ['votes are safe', 6],
  'lowest-vote': ['votes are safe', 9],
  'vote-not-reported': ['votes are safe', 6],
  'promise-before-save': ['durable before sent', 2],
  'vote-before-save': ['durable before sent', 4],
  'ballot-reused': ['no ballot reused', 3],
  'votes-added-up': ['learned is chosen', 10],
  'stale-promise': ['votes are safe', 8],
  'vote-below-promise': ['durable before sent', 4],
  'disjoint-quorums': ['learned is chosen', 1],
};

describe('exploration of single-decree Paxos', () => {
  it('completes without a violation in the setting whose state count is published', async () => {
    const { exploration } = await exploreSingleDecree(undefined, publishedSingleDecreeBudget);
    expect(exploration.counterexample).toBeUndefined();
    expect(exploration.complete).toBe(true);
    expect(exploration.unreached).toEqual([]);
    // A different number is not necessarily an error, but it shows that the node's behaviour has changed.
    expect(exploration.uniqueStates).toBe(510_859);
  }, 120_000);

  it.each([
    ['with two proposers', {}],
    ['with a crash at any time', { clients: 1, crashes: 1, retries: 1 }],
    ['with a crash during writes', { clients: 1, crashes: 1, saves: 'later' as const }],
    ['with a duplicate and a lost message', { clients: 1, duplicates: 1, losses: 1 }],
  ])(
    'completes %s without a violation',
    async (_, budget) => {
      const explored = await exploreSingleDecree(undefined, { ...defaultSingleDecreeBudget, ...budget });
      expect(describeExplored(explored)).toContain('complete: no rule is violated in any state');
      expect(explored.exploration.unreached).toEqual([]);
    },
    120_000,
  );

  it.each(singleDecreeBugs.map(({ name }) => name))(
    'finds the shortest counterexample for %s',
    async (name) => {
      const budget = { ...defaultSingleDecreeBudget, ...bugNamed(name, singleDecreeBugs).budget };
      const explored = await exploreSingleDecree(name, budget, { statesMax: 200_000 });
      expect([explored.exploration.counterexample?.property, explored.steps.length]).toEqual(shortest[name]);
    },
    60_000,
  );

  it('refuses an unknown bug', async () => {
    await expect(exploreSingleDecree('no-such', defaultSingleDecreeBudget)).rejects.toThrow(
      /unknown bug no-such; choose from own-value, /,
    );
  });
});
