/** The log, `synod log-level`, `synod top` and `synod explain` on real processes. The incidents are a long test. */

import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { runSynod } from './cluster-process.js';
import { IncidentCluster } from './incident-cluster.js';

const patience = { timeout: 30_000, interval: 250 };
let cluster: IncidentCluster;

beforeAll(async () => {
  cluster = await IncidentCluster.start();
  return () => cluster.stop();
});

afterAll(cleanUp);

const onN1 = async (...args: string[]) =>
  (await runSynod([...args, '--endpoint', cluster.urlOf('n1')])).stdout;
const logOfN1 = (): unknown[] =>
  (cluster.programs.get('n1')?.stdout ?? '')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));

/** Warnings are left out, because a busy machine does have slow disks and stalls. */
async function criticalFindings(): Promise<readonly string[]> {
  const { findings } = await cluster.explain(cluster.urlOf('n1'));
  return findings
    .filter(({ severity }) => severity === 'critical')
    .map(({ code, nodes }) => [code, ...nodes].join(' '));
}

it('top shows all nodes from one of them', async () => {
  await expect
    .poll(() => onN1('top', '--interval-ms', '100'), patience)
    .toMatch(/entries\/s.*(\nn\d +(leader|follower) +\d+ +\d+ .* 2\/2 .*){3}/);
  await expect.poll(criticalFindings, patience).toEqual([]);
});

it('explain takes a gateway and its nodes for one cluster, and notices an endpoint of another one', async () => {
  const own = [cluster.gatewayUrl, ...['n1', 'n2', 'n3'].map((id) => cluster.urlOf(id))];
  const explain = async (urls: readonly string[]) =>
    (await runSynod(['explain', '--endpoint', urls.join()])).stdout;
  expect(await explain(own)).toMatch(/^(?!.*ENDPOINTS_DIFFER)\w+: /s);
  const other = await IncidentCluster.start();
  onTestFinished(() => other.stop());
  await expect
    .poll(() => explain([...own, other.urlOf('n1')]), patience)
    .toMatch(/^degraded: The endpoints belong to different clusters.*ENDPOINTS_DIFFER \(critical\)/s);
});

const mayStop = (id: string, url = cluster.urlOf('n1')) => runSynod(['may-stop', id, '--endpoint', url]);

it('a node of a complete cluster may be stopped', async () => {
  await expect
    .poll(() => mayStop('n2', cluster.gatewayUrl), patience)
    .toMatchObject({ code: 0, stdout: 'Without n2, a majority remains: n1 and n3.\n' });
});

it('a node logs JSON at the level info, which can be changed', async () => {
  await expect
    .poll(logOfN1, patience)
    .toContainEqual(expect.objectContaining({ level: 'info', node: 'n1', event: 'leaderChanged' }));
  expect(logOfN1()).not.toContainEqual(expect.objectContaining({ level: 'debug' }));
  const invalid = await fetch(`${cluster.urlOf('n1')}/v1/log-level`, { method: 'PUT', body: '{"level":7}' });
  expect(invalid.status).toBe(400);
  expect(await onN1('log-level', 'debug')).toBe('debug\n');
});

it('the last node explains why there is no leader, without a gateway', async () => {
  await Promise.all([cluster.kill('gateway'), cluster.kill('n2')]);
  cluster.programs.get('n3')?.signal('SIGSTOP');
  await expect.poll(criticalFindings, patience).toEqual(['NODE_DOWN n2', 'PROCESS_PAUSED n3', 'NO_QUORUM']);
  await expect
    .poll(() => onN1('explain'), patience)
    .toMatch(/n2 is not running.*SIGCONT.*needs 2 of 3 voters.*n1: INVALID_ARGUMENT/s);
  const [, printed = ''] = /see: synod (.*)/.exec(await onN1('explain')) ?? [];
  expect(await runSynod(printed.split(' '))).toMatchObject({ code: 0 });
  expect(await mayStop('n1')).toMatchObject({ code: 7, stderr: expect.stringContaining('NODE_NEEDED') });
  for (const line of [{ level: 'warn', event: 'connectionFailed', peer: 'n2' }, { level: 'debug' }])
    await expect.poll(logOfN1, patience).toContainEqual(expect.objectContaining(line));
});
