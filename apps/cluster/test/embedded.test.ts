/** The commands and the gateway against an application that embeds its nodes: the example of the monitoring guide. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';
import type { ClusterDocument } from '../src/api/rest-documents.js';
import { Program, runSynod } from './cluster-process.js';

const example = fileURLToPath(new URL('../../../docs/examples/monitored-node.js', import.meta.url));
const token = 'token-of-the-operators';
const ids = ['n1', 'n2', 'n3'];

afterEach(cleanUp);

it('operates an embedded cluster through one endpoint', async () => {
  const data = await temporaryDirectory('embedded');
  const port = await reservePorts(7);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + 3 + at}`]));
  const shared = { DATA: data, PEERS: JSON.stringify(peers), OPS_TOKEN: token };
  const nodes = ids.map(
    (ID, at) =>
      new Subprocess([process.execPath, example], { env: { ...shared, ID, PORT: String(port + at) } }),
  );
  const endpoint = `http://127.0.0.1:${port}/ops`;
  const gateway = `http://127.0.0.1:${port + 6}`;
  await writeFile(join(data, 'token'), token, { mode: 0o600 });
  const access = ['--token-file', join(data, 'token')];
  const synod = async (url: string, ...args: string[]) => {
    const { stdout, stderr } = await runSynod([...args, '--endpoint', url, ...access]);
    return stdout + stderr;
  };
  const get = (url: string) => fetch(url, { headers: { authorization: `Bearer ${token}` } });
  new Program(['gateway', '--nodes', `n1=${endpoint}`, '--listen', `127.0.0.1:${port + 6}`, ...access]);
  const healthy = async () => {
    const cluster = (await (await get(`${gateway}/v1/cluster`)).json()) as ClusterDocument;
    return (
      cluster.leader &&
      cluster.nodes
        .filter((node) => node.healthy)
        .map(({ id }) => id)
        .sort()
    );
  };
  await expect.poll(healthy).toEqual(ids);

  expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe('1');
  await expect.poll(async () => (await get(`${gateway}/v1/log`)).text()).toContain('"summary":"add"');
  expect(await (await get(`${gateway}/`)).text()).toContain('<html');
  expect(await synod(gateway, 'status')).toMatch(/^synod: leader n\d/);
  expect(await synod(endpoint, 'top', '--interval-ms', '100')).toMatch(/n3 +(leader|follower)/);
  expect(await synod(endpoint, 'transfer-leadership', 'n1')).toMatch(/n1 +leader.*\n.*n2 +voter.*\/ops/);
  const follower = `http://127.0.0.1:${port + 1}/ops`;
  expect(await synod(follower, 'member', 'list')).toContain(follower);
  expect(await synod(endpoint, 'get', 'key')).toContain('only the key-value store has keys');
  const file = join(data, 'incident.synodrec');
  expect(await synod(gateway, 'recording', file)).toMatch(/from n\d, n\d, n\d/);
  expect((await runSynod(['replay', '--quiet', file])).stdout).toContain('hashes match');
  const backup = join(data, 'monday.backup');
  const restored = join(data, 'restored');
  expect(await synod(endpoint, 'backup', backup)).toContain('a machine of the package synod');
  expect((await runSynod(['restore', backup, '--data', restored])).stdout).toMatch(
    /^restored: .* n1, n2, n3/,
  );
  expect(await synod(endpoint, 'export', join(data, 'etcd.db'))).toContain('needs the key-value store');

  nodes[2]?.signal('SIGKILL');
  await expect.poll(async () => (await get(`${endpoint}/v1/explain`)).text()).toContain('NODE_DOWN');
  expect(await synod(endpoint, 'explain')).toContain('n3 is not running');
  expect(await synod(endpoint, 'member', 'remove', 'n3')).toMatch(/n2 +(voter|leader)[^\n]*\n$/);
  // The gateway's stream of events must not keep the application from ending.
  nodes[1]?.signal('SIGTERM');
  // Once it closes its connections, its health check must fail. On a busy machine, it may have ended by then.
  const probe = () => fetch(`http://127.0.0.1:${port + 1}/ops/v1/health`).catch(() => undefined);
  let health = await probe();
  while (health?.headers.get('connection') === 'keep-alive') health = await health.text().then(probe);
  expect(health?.status ?? 503).toBe(503);
  expect(await nodes[1]?.ended).toMatchObject({ code: 0 });
  // The commands of the application must not be read as those of the key-value store.
  const { stdout: dump } = await runSynod(['wal', 'dump', join(data, 'n3')]);
  expect(dump).toMatch(/command of \d+ bytes: data that only its application can interpret/);
  expect(dump).not.toContain('invalid command');
});
