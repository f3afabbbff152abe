/** Runs whole nodes with etcd's services in virtual time. */
import { expect, it } from 'vitest';
import { engineNames } from '../simulation.js';
import { runtimeSimulation } from './runtime-simulation.js';

it.each(engineNames)(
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

it.each(engineNames)(
  'does not compare the log of a discarded cluster with that of the next one (%s)',
  async (engine) => {
    const script = JSON.stringify({ seed: 1, durationMs: 1000, startsAlone: true, nodes: 5, faults: [] });
    const { result, explanation } = await runtimeSimulation({ node: true, engine }).parse(script).run();
    expect(result.rule, explanation).toBeUndefined();
  },
  60_000,
);

it('checks the failover only on nodes whose logs cover a brief disconnection', async () => {
  // With five retained entries, a follower in this run receives its own write as part of a snapshot.
  const script = runtimeSimulation({ node: true, engine: 'paxos' }).draw(315_040_380);
  const { result, explanation } = await script.run();
  expect(result.rule, explanation).toBeUndefined();
}, 60_000);
