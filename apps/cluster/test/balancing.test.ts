// Compares load balancing strategies with five real nodes, one of which answers reads a second late and one is killed.

import {
  cleanUp,
  FaultProxy,
  type ProxiedConnection,
  reserveAddress,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, Program } from './cluster-process.js';

/** Far above what a read takes on a busy machine. Otherwise peak EWMA would rightly use the slow node too. */
const slowMs = 1_000;
const clients = 8;
/** Reads per strategy. Each client sends them one after the other, so in the same time there are fewer with round robin. */
const reads = { 'round-robin': 120, 'peak-ewma': 2_400 };
const readsBefore = 200;

let cluster: ClusterProcess;
let proxy: FaultProxy;
let url: string;
let killed: string;
let slowId: string;

beforeAll(async () => {
  cluster = await ClusterProcess.start({ nodes: 5 });
  await cluster.put('color', 'green');
  const { nodes } = await cluster.cluster();
  const leader = await cluster.leader();
  const [slow, other] = nodes.filter(({ id }) => id !== leader);
  if (slow === undefined || other === undefined) throw new Error('too few nodes');
  killed = other.id;
  slowId = slow.id;
  proxy = await FaultProxy.start(slow.url, { onConnection: delayReads });
  const addresses = nodes.map((node) => `${node.id}=${node === slow ? proxy.url : node.url}`);
  const gateway = new Program([
    'gateway',
    '--nodes',
    addresses.join(','),
    '--listen',
    await reserveAddress(),
  ]);
  [, url = ''] = await gateway.printed(/gateway at (http:\/\/\S+)/);
  await untilHealthy(5);
});

afterAll(async () => {
  proxy?.close();
  await cleanUp();
});

/** Delays reads, but not the gateway's status requests. */
function delayReads({ fromClient }: ProxiedConnection): void {
  fromClient.onChunk = (chunk) => {
    fromClient.delayMs = chunk.includes('/v1/kv/') ? slowMs : 0;
  };
}

async function untilHealthy(count: number): Promise<void> {
  await waitFor(
    `${count} healthy nodes`,
    async () => JSON.parse(await (await fetch(`${url}/v1/health`)).text()).healthyNodes === count,
  );
}

async function setStrategy(strategy: string): Promise<void> {
  const response = await fetch(`${url}/v1/balancer`, { method: 'POST', body: JSON.stringify({ strategy }) });
  expect(response.status).toBe(200);
}

interface Measured {
  readonly statuses: ReadonlySet<number>;
  /** Share of the reads that the slow node has answered, from 0 to 1. */
  readonly slowShare: number;
}

/** Reads with several clients without pauses, and runs a function meanwhile. */
async function read(count: number, meanwhile?: () => Promise<void>): Promise<Measured> {
  const statuses = new Set<number>();
  let slowReads = 0;
  let left = count;
  const client = async () => {
    while (left-- > 0) {
      const response = await fetch(`${url}/v1/kv/color`);
      await response.arrayBuffer();
      statuses.add(response.status);
      if (response.headers.get('synod-node') === slowId) slowReads++;
    }
  };
  const all = Array.from({ length: clients }, client);
  if (meanwhile !== undefined) await meanwhile();
  await Promise.all(all);
  return { statuses, slowShare: slowReads / count };
}

describe('reads while one node is slow and another is killed', () => {
  it('do not fail with any strategy', async () => {
    for (const strategy of ['round-robin', 'peak-ewma'] as const) {
      await setStrategy(strategy);
      // Warm-up, in which the balancer detects the slow node. It is not measured.
      if (strategy === 'peak-ewma') await read(readsBefore);
      const during = await read(reads[strategy], async () => await cluster.kill(killed));
      expect([strategy, [...during.statuses]]).toEqual([strategy, [200]]);
      if (strategy === 'round-robin') expect(during.slowShare).toBeGreaterThan(0);
      await cluster.restart(killed);
      await untilHealthy(5);
    }
  });

  // node-balancer.test.ts checks in virtual time that under 1 % are slow. Here that depends on the machine: after each of its
  // pauses all nodes have a high peak, and peak EWMA rightly uses the slow node for a few reads.
  it('eventually avoid the slow node with peak EWMA', async () => {
    await setStrategy('peak-ewma');
    await waitFor('50 reads without the slow node', async () => (await read(50)).slowShare === 0);
  });
});

it('a restarted node has a slow start before it gets its full share', async () => {
  const state = async (): Promise<string> => {
    const { nodes } = JSON.parse(await (await fetch(`${url}/v1/cluster`)).text());
    return nodes.find(({ id }: { readonly id: string }) => id === killed).balance.state;
  };
  await cluster.kill(killed);
  await expect.poll(state).toBe('unhealthy');
  await cluster.restartOnly(killed);
  // Only requests advance the slow start, so it cannot end before the test has seen it.
  await expect.poll(state).toBe('starting');
  await waitFor('the end of the slow start', async () => {
    await read(1);
    return (await state()) === 'fit';
  });
});
