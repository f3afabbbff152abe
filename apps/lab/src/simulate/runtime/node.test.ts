/** Runs whole nodes with etcd's services in virtual time: a few short runs, and the search for planted bugs. */
import { expect, it } from 'vitest';
import { searchNear } from '../bugs/known-seed.js';
import { bugNamed } from '../bugs/planted-bug.js';
import { nodeBugs } from './node-bugs.js';
import { runtimeSimulation } from './runtime-simulation.js';

it.each(['raft', 'paxos'] as const)(
  'whole nodes violate no rule with %s, reproducibly',
  async (engine) => {
    const script = runtimeSimulation({ node: true, engine, duration: 3, nodes: 3 }).draw(6);
    const { result, explanation } = await script.run();
    expect(result.rule, explanation).toBeUndefined();
    expect(result.answered).toBeGreaterThan(0);
    expect(script.faults).toBeGreaterThan(0);
    expect((await script.run()).result).toEqual(result);
  },
  60_000,
);

it('does not compare the log of a discarded cluster with that of the next one', async () => {
  const script = JSON.stringify({ seed: 1, durationMs: 1000, startsAlone: true, nodes: 5, faults: [] });
  const { result, explanation } = await runtimeSimulation({ node: true, engine: 'raft' }).parse(script).run();
  expect(result.rule, explanation).toBeUndefined();
}, 60_000);

// Each search starts at the seed that is known to find the bug.
// It counts a seed only if the shipped code passes it.
it.each([
  ['introduction-ignored', /members|recovery/, 14],
  ['renewal-not-recorded', /leases/, 1],
])(
  'the planted bug %s is found',
  async (name, rule, seed) => {
    const { run } = await searchNear(bugNamed(name, nodeBugs), { node: true, engine: 'raft' }, seed);
    expect(run?.result.rule).toMatch(rule);
  },
  120_000,
);
