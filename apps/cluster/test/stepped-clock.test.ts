/** Tests a cluster whose wall clock is changed while requests are in flight. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { pathToFileURL } from 'node:url';
import { cleanUp, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';

const preload = pathToFileURL(path.join(import.meta.dirname, 'stepped-clock.mjs')).href;
const hourMs = 3_600_000;

let data: string;
let cluster: ClusterProcess;

beforeAll(async () => {
  data = await temporaryDirectory('clock');
  const env = { NODE_OPTIONS: `--import=${preload}`, SYNOD_CLOCK: path.join(data, 'offset') };
  cluster = await ClusterProcess.start({ data, env });
});

afterAll(cleanUp);

/** Sets the clock of all processes, and waits until the gateway shows the new time. */
async function setClock(offsetMs: number): Promise<void> {
  await fs.writeFile(path.join(data, 'offset'), String(offsetMs));
  await waitFor('the clock to be set', async () => {
    const { nodes } = await cluster.cluster();
    const isSet = nodes.some(
      ({ lastAnswerMs = 0 }) => Math.abs(lastAnswerMs - Date.now() - offsetMs) < hourMs / 2,
    );
    return isSet;
  });
}

/** Waits for an event of the cluster that matches a condition. */
async function eventOf(
  matches: (event: { node: string; timeMs: number; type: string }) => boolean,
): Promise<void> {
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(new Error('no matching event received')), 30_000);
  const response = await fetch(`${cluster.gatewayUrl}/v1/cluster/events`, { signal: stop.signal });
  let text = '';
  try {
    for await (const chunk of response.body ?? []) {
      const lines = (text + Buffer.from(chunk).toString()).split('\n');
      text = lines.pop() ?? '';
      for (const line of lines.filter((each) => each.startsWith('data: '))) {
        const { node, timeMs, event } = JSON.parse(line.slice(6));
        if (matches({ node, timeMs, type: event.type })) return;
      }
    }
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}

describe('if the wall clock is changed', () => {
  it('requests through the gateway keep their deadlines', async () => {
    await cluster.put('before', 'value');
    const [first = '', second = ''] = ['n1', 'n2', 'n3'];
    await cluster.kill(first);
    await cluster.kill(second);
    for (const offsetMs of [-hourMs, hourMs]) {
      const startedMs = performance.now();
      const refused = fetch(`${cluster.gatewayUrl}/v1/kv/key`, {
        method: 'PUT',
        body: 'value',
        headers: { 'synod-timeout-ms': '3000' },
      }).then(async (response) => ({ status: response.status, tookMs: performance.now() - startedMs }));
      await setClock(offsetMs);
      const { status, tookMs } = await refused;
      expect([503, 504]).toContain(status);
      expect(tookMs).toBeGreaterThan(2_500);
      expect(tookMs).toBeLessThan(30_000);
    }
    await setClock(0);
    await cluster.restart(first);
    await cluster.restart(second);
    expect(await cluster.get('before')).toBe('value');
  });

  it('the gateway still delivers the events of a restarted node', async () => {
    const node = (await cluster.leader()) === 'n1' ? 'n2' : 'n1';
    await setClock(-hourMs);
    await cluster.kill(node);
    await cluster.restart(node);
    const latestMs = Date.now() - hourMs / 2;
    await eventOf(
      (event) => event.node === node && event.type === 'leaderChanged' && event.timeMs < latestMs,
    );
  });
});
