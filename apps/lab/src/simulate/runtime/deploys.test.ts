/** Changes the voters of real nodes by deploys, in virtual time. */
import { expect, it } from 'vitest';
import { deploySimulation } from './deploy-simulation.js';

const kinds = ['deploy', 'stale', 'rollback', 'wipe', 'manual', 'correction', 'hasty'];

it.each(['raft', 'paxos'] as const)(
  'every kind of deploy violates no rule with %s',
  async (engine) => {
    const rounds = kinds.map((kind, seed) => ({ kind, seed }));
    const script = JSON.stringify({ seed: 1, nodes: 1, rounds, faults: ['kill', 'partition'] });
    const { result, explanation } = await deploySimulation({ deploys: true, engine }).parse(script).run();
    expect(result.rule, explanation).toBeUndefined();
    expect(result.answered).toBeGreaterThan(0);
    expect(Object.keys(result.coverage)).toEqual(
      expect.arrayContaining(['rollback', 'correction', 'manual change']),
    );
  },
  60_000,
);
