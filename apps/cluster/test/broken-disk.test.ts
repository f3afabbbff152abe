/** Tests real nodes whose disks fail or become full. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { pathToFileURL } from 'node:url';
import { cleanUp, eventually, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';

const preload = pathToFileURL(path.join(import.meta.dirname, 'broken-disk.mjs')).href;

let faultFile: string;
let cluster: ClusterProcess;

beforeAll(async () => {
  const data = await temporaryDirectory('broken-disk');
  faultFile = path.join(data, 'fault');
  const env = { NODE_OPTIONS: `--import=${preload}`, SYNOD_BROKEN_DISK: faultFile };
  cluster = await ClusterProcess.start({ data, env });
});

afterAll(cleanUp);

async function putWithRetries(key: string): Promise<void> {
  await eventually(() => cluster.put(key, 'value', { 'synod-timeout-ms': '5000' }));
}

describe('disk failures of a running node', () => {
  it('after a failed sync, the node stops with an error, and the others continue', async () => {
    await cluster.put('before', 'value');
    const follower = await cluster.follower();
    // The program is a bundle, and the fault must reach the path that users have.
    expect((await cluster.status(follower)).signals?.disk.hasThread).toBe(true);
    await fs.writeFile(faultFile, `${follower} EIO datasync`);
    await putWithRetries('during');
    const exit = await cluster.exitOf(follower);
    expect(exit.code).toBe(12);
    // The node also saves its peers' write counts and the end of its log from time to time, so any of these can fail first.
    expect(exit.message).toMatch(
      /(writing to the log|writing the incarnation register|syncing the end of the log) failed \(EIO.*restart the node once the disk works again/,
    );
    await fs.rm(faultFile);
    await cluster.restart(follower);
    await putWithRetries('after');
    for (const key of ['before', 'during', 'after']) expect(await cluster.get(key)).toBe('value');
  });

  it('a disk that has become read-only counts as failed, although the node cannot delete its lock', async () => {
    const follower = await cluster.follower();
    await fs.writeFile(faultFile, `${follower} EROFS write`);
    await putWithRetries('read-only');
    const exit = await cluster.exitOf(follower);
    await fs.rm(faultFile);
    await cluster.restart(follower);
    expect(exit).toMatchObject({ code: 12, message: expect.stringContaining('failed (EROFS') });
  });

  it('if the disk of the leader is full, another node becomes leader, and the node recovers without a restart', async () => {
    await cluster.put('before-full', 'value');
    const full = await cluster.leader();
    const { pid } = await cluster.status(full);
    await fs.writeFile(faultFile, `${full} ENOSPC write`);
    for (let count = 0; count < 5; count++) await putWithRetries(`during-${count}`);
    // The gateway polls the nodes, so it can name the old leader for a moment after the transfer.
    expect(await cluster.leader(full)).not.toBe(full);
    expect((await cluster.status(full)).storage?.full).toBe(true);
    await fs.rm(faultFile);
    await waitFor('free space on the disk', async () => (await cluster.status(full)).storage?.full === false);
    await putWithRetries('after-full');
    expect((await cluster.status(full)).pid).toBe(pid);
    for (const key of ['before-full', 'during-0', 'during-4', 'after-full'])
      expect(await cluster.get(key)).toBe('value');
  });
});
