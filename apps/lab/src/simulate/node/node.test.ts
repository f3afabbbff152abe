/** Runs whole nodes with etcd's services in virtual time: a few short runs, and seeds that once failed. */
import { expect, it } from 'vitest';
import { searchBug } from '../bugs/bug-search.js';
import { bugNamed } from '../bugs/planted-bug.js';
import { nodeBugs } from './node-bugs.js';
import { nodeSimulation } from './node-simulation.js';

it.each(['raft', 'paxos'] as const)(
  'whole nodes violate no rule with %s, reproducibly',
  async (engine) => {
    const script = nodeSimulation({ engine, duration: 3, nodes: 3 }).draw(6);
    const { result, explanation } = await script.run();
    expect(result.rule, explanation).toBeUndefined();
    expect(result.answered).toBeGreaterThan(0);
    expect(script.faults).toBeGreaterThan(0);
    expect((await script.run()).result).toEqual(result);
  },
  60_000,
);

// A seed can lose its effect when the random choices change.
it.each([
  [71, 'a node finds a leader that has joined or moved while the node was away'],
  [50, 'a node that has moved is elected before the cluster has its new address'],
])(
  'seed %i, which once failed: %s',
  async (seed) => {
    const faults = ['members', 'kill', 'powerLoss'];
    const { result, explanation } = await nodeSimulation({ engine: 'raft', faults, duration: 4 })
      .draw(seed)
      .run();
    expect(result.rule, explanation).toBeUndefined();
  },
  60_000,
);

it('a bug that is planted into lease expiry is found', async () => {
  const bug = bugNamed('renewal-not-recorded', nodeBugs);
  const { run } = await searchBug(bug, { node: true, engine: 'raft', duration: 3, nodes: 3 });
  expect(run?.result.rule).toBe('leases');
}, 120_000);
