/** Changes the voters of real nodes by deploys, in virtual time. */
import { parseDeployScript, runDeploys } from '@synod/simulator/internal';
import { expect, it } from 'vitest';
import { deploySimulation } from './deploy-simulation.js';
import { KvWorkload } from './kv-workload.js';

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

it.each(['raft', 'paxos'] as const)(
  'disks that are lost during changes of members violate no rule with %s',
  async (engine) => {
    const simulation = deploySimulation({ deploys: true, engine });
    const reached: string[] = [];
    for (const nodes of [1, 2, 3, 5]) {
      const script = { seed: nodes, nodes, rounds: [{ kind: 'lostDisks', seed: nodes }], faults: [] };
      const { result, explanation } = await simulation.parse(JSON.stringify(script)).run();
      expect(result.rule, explanation).toBeUndefined();
      reached.push(...Object.keys(result.coverage));
    }
    expect(reached).toEqual(
      expect.arrayContaining(['lost disks: replace', 'lost disks: change interrupted', 'empty disk refused']),
    );
  },
  60_000,
);

it.each([
  ['raft', 5],
  ['paxos', 3],
] as const)(
  'removals after a divergence violate no rule with %s and %i voters',
  async (engine, nodes) => {
    const script = JSON.stringify({ seed: 1, nodes, rounds: [{ kind: 'divergence', seed: 1 }], faults: [] });
    const { result, explanation } = await deploySimulation({ deploys: true, engine }).parse(script).run();
    expect(result.rule, explanation).toBeUndefined();
    expect(Object.keys(result.coverage)).toContain('last correct voter kept');
  },
  60_000,
);

it.each([
  ['a node becomes the only voter before its join is confirmed', 'paxos', 583004256, 1, 1539219128],
  ['one of five founders loses its disk during the first start', 'raft', 583003399, 5, 707403256],
  ['a wiped node is refused while it saves its admission', 'raft', 611001228, 3, 2470351382],
] as const)(
  'no rule is violated if %s',
  async (_, engine, seed, nodes, roundSeed) => {
    const script = JSON.stringify({
      seed,
      nodes,
      rounds: [{ kind: 'lostDisks', seed: roundSeed }],
      faults: [],
    });
    const { result, explanation } = await deploySimulation({ deploys: true, engine }).parse(script).run();
    expect(result.rule, explanation).toBeUndefined();
  },
  60_000,
);

it('a run fails if the check of its history does', async () => {
  const script = parseDeployScript(JSON.stringify({ seed: 1, nodes: 1, rounds: [], faults: [] }));
  const createWorkload = () => Object.assign(new KvWorkload(), { checkHistory: () => 'a read is stale' });
  const { finding } = await runDeploys(script, { engine: 'raft', createWorkload });
  expect(finding).toMatchObject({ rule: 'history', message: 'a read is stale' });
});

it('a run fails if a call never ends', async () => {
  const script = parseDeployScript(JSON.stringify({ seed: 1, nodes: 1, rounds: [], faults: [] }));
  const createWorkload = () =>
    Object.assign(new KvWorkload(), { operate: () => new Promise<void>(() => {}) });
  const { finding } = await runDeploys(script, { engine: 'raft', createWorkload });
  expect(finding?.rule).toBe('calls settle');
});
