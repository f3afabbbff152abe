/** The time from the kill of a leader's process to the next answer, in virtual time. */
import timers from 'node:timers/promises';
import { type Application, runApplications, type Stage } from '@synod/simulator/internal/applications';
import * as synod from 'synod';
import { expect, it } from 'vitest';
import { median } from '../../measuring.js';
import { type EngineName, engineNames } from '../simulation.js';
import { loadLibrary } from './application-simulation.js';

it.each(engineNames)('a killed leader is typically replaced within 150 ms (%s)', async (engine) => {
  const timesMs: number[] = [];
  for (let seed = 1; seed <= 9; seed++) timesMs.push(await failoverMs(engine, seed));
  expect(median(timesMs)).toBeLessThanOrEqual(150);
});

async function failoverMs(engine: EngineName, seed: number): Promise<number> {
  const { machine, open } = await loadLibrary(synod);
  const counter = machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } });
  let isKilled = false;
  let tookMs = Number.POSITIVE_INFINITY;
  const createApplication =
    ({ deployment }: Stage): Application =>
    async (process) => {
      const node = await open({ ...deployment.nodeOptions(process.host), machine: counter });
      deployment.opened(process, node);
      await node.commands.add();
      await timers.setTimeout(2000);
      const leader = deployment.hosts.find(({ id }) => id === node.leader);
      if (!isKilled && leader !== undefined && leader !== process.host) {
        isKilled = true;
        const killedMs = performance.now();
        leader.kill('process');
        await node.commands.add();
        tookMs = performance.now() - killedMs;
        deployment.start(leader);
      }
      await process.stopping;
      await node.close();
    };
  const script = { seed, product: 'machine', nodes: 3, clients: 0, ttlMs: 2000, faults: [] } as const;
  const { finding } = await runApplications(script, { engine, createApplication, calmMs: 10_000 });
  expect(finding).toBeUndefined();
  return tookMs;
}
