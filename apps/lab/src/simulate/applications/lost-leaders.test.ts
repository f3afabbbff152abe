/** Leaders that are lost exactly while they run a handler, in the simulation of applications. */
import timers from 'node:timers/promises';
import { type Application, runApplications, type Stage } from '@synod/simulator/internal/applications';
import * as synod from 'synod';
import { expect, it } from 'vitest';
import { loadLibrary } from './application-simulation.js';

/** A command or timer, the first runs of which lose their leader. */
interface Scenario {
  readonly kind: 'command' | 'timer';
  readonly how: 'process' | 'power' | 'partition';
  readonly seed: number;
}

const seeds = Array.from({ length: process.env.SYNOD_LONG ? 10 : 1 }, (_, at) => at);
const scenarios = seeds.flatMap((seed) =>
  (['command', 'timer'] as const).flatMap((kind) =>
    (['process', 'power', 'partition'] as const).map((how, at): Scenario => ({ kind, how, seed: seed + at })),
  ),
);

it.each(scenarios)('a run takes effect once although leaders are lost: %j', async (scenario) => {
  for (const losses of [1, 2]) expect(await run(scenario, losses)).toEqual({ losses, effects: 1 });
});

it.each(scenarios.filter(({ kind }) => kind === 'timer'))(
  'a timer that costs each leader backs off: %j',
  async (scenario) => {
    // The fourth attempt follows 15 seconds after the third, and the fifth after the end of the run.
    expect(await run(scenario, 99, 45_000)).toEqual({ losses: 4, effects: 0 });
  },
);

async function run({ kind, how, seed }: Scenario, lossesMax: number, calmMs = 25_000) {
  const { machine, open } = await loadLibrary(synod);
  const result: { losses: number; effects?: number } = { losses: 0 };
  const createApplication =
    ({ deployment }: Stage): Application =>
    async (process) => {
      const { host } = process;
      const work = (state: { effects: number }) => {
        state.effects++;
        if (result.losses === lossesMax || deployment.network.isCut(host.id, 'c1')) return;
        result.losses++;
        lose(deployment, host, how);
      };
      const definition = machine({
        initial: { effects: 0 },
        timers: { work },
        commands: { command: work, timer: (_, ms: number, { after }) => after(ms, 'work', undefined) },
      });
      // The caller is a learner, because the calls of a leader end with its process.
      const { peers, ...options } = deployment.nodeOptions(host);
      const place = host.isNode ? { peers } : { address: 'ws://c1:7000', join: 'ws://n1:7000' };
      const node = await open({ ...options, ...place, machine: definition });
      deployment.opened(process, node);
      if (!host.isNode) {
        await timers.setTimeout(4000);
        const limits = { timeoutMs: 20_000 };
        await (kind === 'timer' ? node.commands.timer(50, limits) : node.commands.command(undefined, limits));
        for await (const effects of node.watch((state) => state.effects, { signal: process.shutdown.signal }))
          result.effects = effects;
      }
      await process.stopping;
      await node.close();
    };
  const script = { seed, product: 'machine', nodes: 3, clients: 1, ttlMs: 2000, faults: [] } as const;
  const engine = seed % 2 ? 'paxos' : 'raft';
  const { finding } = await runApplications(script, { engine, createApplication, calmMs });
  expect(finding).toBeUndefined();
  return result;
}

/** What the leader has sent before still arrives, but nothing that follows. */
function lose(
  deployment: Stage['deployment'],
  host: Stage['deployment']['hosts'][number],
  how: Scenario['how'],
) {
  const { network, world, hosts } = deployment;
  const heal = network.cut(host.id, hosts, 'out');
  if (how !== 'partition') {
    host.pauseFor(100);
    world.after(30_000, () => host.kill(how));
  }
  world.after(4_000_000, () => {
    heal();
    if (how !== 'partition') deployment.start(host);
  });
}
