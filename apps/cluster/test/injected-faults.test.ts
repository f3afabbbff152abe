/** Tests injected faults with a real node. The dashboard's tests inject the faults of links. */

import type { LogDocument } from '@synod/telemetry';
import { cleanUp, isAlive, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RestClient } from '../src/api/rest-client.js';
import type { FaultType } from '../src/api/rest-documents.js';
import { ClusterProcess, readJson, runSynod } from './cluster-process.js';

let cluster: ClusterProcess;
let client: RestClient;

beforeAll(async () => {
  cluster = await ClusterProcess.start({ nodes: 1 });
  client = new RestClient(cluster.gatewayUrl);
});

afterAll(async () => {
  client?.close();
  await cleanUp();
});

const faults = async (method: string, path = '', body?: object) =>
  (await client.request<{ faults: unknown }>(method, `/v1/faults${path}`, 'faults', body)).document.faults;
const inject = (type: FaultType, amount?: number, node = 'n1') =>
  faults('POST', '', { type, nodes: [node], amount });
const tryPut = () => cluster.put('key', 'value', { 'synod-timeout-ms': '500' }).catch(() => undefined);

it('refuses impossible faults and changes nothing', async () => {
  await expect(inject('pause', undefined, 'n9')).rejects.toThrow('unknown node n9');
  await expect(inject('partition')).rejects.toThrow('all nodes on one side');
  await expect(faults('DELETE', '/pause-n1')).rejects.toThrow('no fault has the id');
  expect(await faults('GET')).toEqual([]);
});

it('a full disk stops writes until it is healed', async () => {
  await inject('full-disk');
  await waitFor('a full disk', async () => {
    await tryPut();
    return (await cluster.status('n1')).problems?.find(({ code }) => code === 'STORAGE_FULL');
  });
  await faults('DELETE', '/full-disk-n1');
  await waitFor('a write', tryPut);
});

it('a slow disk and a wrong clock outlast a restart, and a pause does not', async () => {
  const { stdout } = await runSynod(['fault', 'clock', 'n1', '-3600000', '--endpoint', cluster.gatewayUrl]);
  expect(stdout).toBe('clock-n1: clock of n1 3600 s behind\n');
  await inject('slow-disk', 100);
  await inject('pause');
  await runSynod(['fault', 'kill', 'n1', '--endpoint', cluster.gatewayUrl]);
  await cluster.restart('n1');
  await waitFor('a write', tryPut);
  const startMs = performance.now();
  await cluster.put('key', 'slow');
  expect(performance.now() - startMs).toBeGreaterThan(95);
  const { entries } = await readJson<LogDocument>(
    await fetch(`${cluster.gatewayUrl}/v1/log?node=${await cluster.leader()}`),
  );
  expect(entries.at(-1)?.timeMs).toBeLessThan(Date.now() - 3_500_000);
  expect(await faults('DELETE')).toEqual([]);
});

it('a paused node does not respond, and ends with its cluster', async () => {
  await inject('pause');
  expect(await tryPut()).toBeUndefined();
  const pids = await cluster.pids();
  expect((await cluster.stop()).code).toBe(0);
  expect(pids.map(isAlive)).toEqual([false]);
});
