/** Restarts all nodes one after the other while clients write and read through the gateway. */
import { cleanUp } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { Load } from './client-load.js';
import { ClusterProcess, patientHeaders } from './cluster-process.js';

const rounds = Number(process.env.ROUNDS ?? 1);

let load: Load | undefined;

afterEach(async () => {
  await load?.stop();
  await cleanUp();
});

describe('a rolling restart', { timeout: rounds * 300_000 }, () => {
  it('causes no errors for clients of the gateway and loses no writes', async () => {
    const cluster = await ClusterProcess.start();
    load = new Load(cluster.gatewayUrl, 8);
    for (let round = 0; round < rounds; round++) {
      const leader = await cluster.leader();
      const others = ['n1', 'n2', 'n3'].filter((id) => id !== leader);
      for (const id of [leader, ...others]) {
        const pid = (await cluster.node(id)).process?.pid ?? 0;
        process.kill(pid, 'SIGTERM');
        expect(await cluster.exitOf(id)).toMatchObject({ code: 0 });
        await cluster.restart(id);
      }
    }
    await expect.poll(() => load?.requests).toBeGreaterThan(100);
    await load.stop();
    expect(load.problems).toEqual([]);
    for (const [url, value] of load.acknowledged)
      expect(await (await fetch(url, { headers: patientHeaders })).json()).toMatchObject({ value });
  });
});
