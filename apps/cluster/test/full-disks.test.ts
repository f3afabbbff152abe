/**
 * Tests a cluster whose disks are all full. This is likely in practice, because all nodes store the same data. Each node
 * has its own small file system. The tests are skipped if mounting is not permitted.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import {
  cleanUp,
  killSubprocesses,
  requireMount,
  runCommand,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClusterProcess, readJson, runSynod } from './cluster-process.js';

const nodes = ['n1', 'n2', 'n3'];
const mounted: string[] = [];

let data: string;
let cluster: ClusterProcess;

/** Moves the directory of a node onto a file system of 24 MiB. */
async function moveToSmallDisk(id: string): Promise<void> {
  const directory = path.join(data, id);
  const temporary = path.join(data, `${id}-temporary`);
  await fs.rename(directory, temporary);
  await fs.mkdir(directory);
  await runCommand('mount', '-t', 'tmpfs', '-o', 'size=24m', 'tmpfs', directory);
  mounted.push(directory);
  await fs.cp(temporary, directory, { recursive: true });
}

async function request(
  method: string,
  key: string,
  body?: Uint8Array,
): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(`${cluster.gatewayUrl}/v1/kv/${key}`, {
    method,
    headers: { 'synod-timeout-ms': '3000' },
    ...(body === undefined ? {} : { body: Buffer.from(body) }),
  });
  return { status: response.status, text: await response.text() };
}

async function isEveryDiskFull(): Promise<boolean> {
  const documents = (await cluster.cluster()).nodes;
  return documents.every(({ status }) => status?.storage?.full === true);
}

describe('if the disks of all nodes are full', () => {
  let keys = 0;

  beforeEach(async (context) => {
    requireMount(context);
    if (data !== undefined) return;
    data = await temporaryDirectory('full-disks');
    const args = ['--snapshot-entries', '100', '--retained-entries', '10'];
    await (await ClusterProcess.start({ data, args })).stop();
    for (const id of nodes) await moveToSmallDisk(id);
    cluster = await ClusterProcess.start({ data, args });
  });

  /** Writes until all disks are full. */
  async function fillDisks(): Promise<void> {
    const value = new Uint8Array(200_000).fill(97);
    // Some disks may be full before others, and a write in between may have an unknown outcome. A snapshot that was in
    // progress can free space again, so a small write must be refused too, and the disks must still be full after it.
    await waitFor(
      'full disks',
      async () => {
        await request('PUT', `key-${keys++}`, value);
        if (!(await isEveryDiskFull())) return undefined;
        return (await request('PUT', 'small', new Uint8Array(1))).status === 503
          ? await isEveryDiskFull()
          : undefined;
      },
      90_000,
    );
  }

  afterAll(async () => {
    await killSubprocesses();
    for (const directory of mounted) await runCommand('umount', '--lazy', directory);
    await cleanUp();
  });

  it('writes are refused with STORAGE_FULL, and status, health, metrics and console show the problem', async () => {
    // A node with a full disk compacts its log, which can free a little space between two of the requests.
    await vi.waitFor(() => fillDisks().then(expectFullDisksReported), { timeout: 100_000 });
  });

  async function expectFullDisksReported(): Promise<void> {
    const refused = await request('PUT', 'one-more', new Uint8Array(1));
    expect(refused.status).toBe(503);
    expect(JSON.parse(refused.text)).toMatchObject({ error: { code: 'STORAGE_FULL', effect: 'none' } });
    const health = await readJson<object>(await fetch(`${cluster.gatewayUrl}/v1/health`));
    const problems = nodes.map((node) => expect.objectContaining({ node, code: 'STORAGE_FULL' }));
    expect(health).toMatchObject({ healthy: true, problems });
    const { stdout } = await runSynod(['status', '--endpoint', cluster.gatewayUrl]);
    for (const id of nodes) {
      expect(stdout).toContain(`${id}: the disk is full`);
      expect(cluster.up.stderr).toContain(`[${id}] warning the disk is full`);
      const metrics = await fetch(`${(await cluster.node(id)).url}/metrics`);
      expect(await metrics.text()).toContain('\nsynod_storage_full 1\n');
    }
  }

  it('linearizable reads are possible, even after a new leader was elected', async () => {
    expect((await request('GET', 'key-0')).status).toBe(200);
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await waitFor('a read after the election', async () => (await request('GET', 'key-0')).status === 200);
    await cluster.restart(leader);
  });

  it('keys can be deleted, and then writes are possible without a restart', async () => {
    for (let key = 0; key < keys; key++)
      expect(await request('DELETE', `key-${key}`)).toMatchObject({ status: 200 });
    await waitFor(
      'space for a write',
      async () => (await request('PUT', 'new', new Uint8Array(100_000))).status === 200,
      90_000,
    );
  });
});
