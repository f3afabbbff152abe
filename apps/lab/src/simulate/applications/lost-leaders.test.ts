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
  readonly isBusy: boolean;
  readonly seed: number;
}

const seeds = Array.from({ length: process.env.SYNOD_LONG ? 10 : 1 }, (_, at) => at);
const scenarios = seeds.flatMap((seed) =>
  (['command', 'timer'] as const).flatMap((kind): Scenario[] => [
    { kind, how: 'process', isBusy: false, seed },
    { kind, how: 'power', isBusy: false, seed: seed + 1 },
    { kind, how: 'process', isBusy: true, seed },
  ]),
);

const partitions = scenarios
  .filter(({ isBusy }) => !isBusy)
  .map((each): Scenario => ({ ...each, how: 'partition' }));

it.each([...scenarios, ...partitions])(
  'a run takes effect although its leader is lost: %j',
  async (scenario) => {
    const losses = scenario.isBusy ? 2 : 1;
    expect(await run(scenario, losses)).toEqual({ losses, effects: 1, downMax: expect.any(Number) });
  },
);

it.each(scenarios)('a run that ends each leader is stopped: %j', async (scenario) => {
  const code = scenario.kind === 'command' ? 'HANDLER_STOPPED' : undefined;
  const { downMax, ...outcome } = await run(scenario, 99);
  // Simulated nodes have no file for the mark that saves the third loss.
  expect(outcome).toEqual({ losses: scenario.isBusy ? 3 : 2, effects: 0, code });
  if (!scenario.isBusy && scenario.how === 'process') expect(downMax).toBe(1);
});

async function run({ kind, how, isBusy, seed }: Scenario, lossesMax: number) {
  const { machine, open } = await loadLibrary(synod);
  const result: { losses: number; downMax: number; effects?: number; code?: string } = {
    losses: 0,
    downMax: 0,
  };
  const down = new Set<string>();
  const createApplication =
    ({ deployment }: Stage): Application =>
    async (process) => {
      const { host } = process;
      down.delete(host.id);
      const work = (state: { effects: number; isLate: boolean }, isFatal: boolean) => {
        state.effects += Number(isFatal && (!state.isLate || lossesMax > 1));
        if (!isFatal || result.losses === lossesMax || deployment.network.isCut(host.id, 'c1')) return;
        result.losses++;
        result.downMax = Math.max(result.downMax, down.add(host.id).size);
        lose(deployment, host, how);
      };
      const definition = machine({
        initial: { effects: 0, isLate: false },
        // Like the expiry of a lock, this timer must pause while a successor waits for the lost leader.
        timers: { work, expire: (state, isLate: boolean) => void Object.assign(state, { isLate }) },
        commands: {
          lock: (_, ms: number, { after }) => after(ms, 'expire', true),
          command: work,
          timer: (_, isFatal: boolean, { after }) => after(50, 'work', isFatal),
        },
      });
      // The caller is a learner, because the calls of a leader end with its process.
      const { peers, ...options } = deployment.nodeOptions(host);
      const place = host.isNode ? { peers } : { address: 'ws://c1:7000', join: 'ws://n1:7000' };
      const node = await open({ ...options, ...place, machine: definition });
      deployment.opened(process, node);
      if (!host.isNode) {
        await timers.setTimeout(4000);
        if (isBusy) await node.commands[kind](false).then(() => timers.setTimeout(200));
        await node.commands.lock(500);
        await node.commands[kind](true, { timeoutMs: 20_000 }).catch(({ code }) =>
          Object.assign(result, { code }),
        );
        for await (const effects of node.watch((state) => state.effects, { signal: process.shutdown.signal }))
          result.effects = effects;
      }
      await process.stopping;
      await node.close();
    };
  const script = { seed, product: 'machine', nodes: 3, clients: 1, ttlMs: 2000, faults: [] } as const;
  const engine = seed % 2 ? 'paxos' : 'raft';
  const { finding } = await runApplications(script, { engine, createApplication, calmMs: 25_000 });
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
