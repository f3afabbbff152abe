import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { cleanUp, type Exited, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, fetchJson, Program, runSynod } from './cluster-process.js';

let data: string;

// Fills a cluster of three nodes, stops it, and deletes the directories of n2 and n3. Only the last test changes n1.
beforeAll(async () => {
  data = await temporaryDirectory('quorum');
  const cluster = await ClusterProcess.start({ data, args: ['--snapshot-entries', '40'] });
  for (let number = 0; number < 100; number++) await cluster.put(`key-${number}`, `value-${number}`);
  await cluster.caughtUp('n1');
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await cluster.stop();
  for (const id of ['n2', 'n3']) await fs.rm(path.join(data, id), { recursive: true });
});

afterAll(cleanUp);

async function recoverQuorum(...args: readonly string[]): Promise<Exited> {
  return await runSynod(['recover-quorum', '--data', path.join(data, 'n1'), ...args]);
}

/** Starts n1 with unreachable addresses for the other nodes. */
async function startSurvivor(): Promise<{ readonly url: string; readonly running: Program }> {
  const { cluster } = JSON.parse(await fs.readFile(path.join(data, 'cluster.json'), 'utf8'));
  const running = new Program([
    ...['node', '--id', 'n1', '--cluster', cluster, '--data', path.join(data, 'n1')],
    ...['--peers', 'n1=ws://127.0.0.1:0,n2=ws://127.0.0.1:1,n3=ws://127.0.0.1:2'],
    ...['--client-listen', '127.0.0.1:0', '--listen', '127.0.0.1:0'],
  ]);
  const [, url = ''] = await running.printed(/clients at (http:\/\/\S+),/);
  return { url, running };
}

async function put(url: string, key: string, value: string): Promise<Response> {
  const headers = { 'synod-timeout-ms': '1000' };
  return await fetch(`${url}/v1/kv/${key}`, { method: 'PUT', body: value, headers });
}

describe('synod recover-quorum', () => {
  it('only prints the change without --yes', async () => {
    const first = await recoverQuorum('--members', 'n1');
    expect(first.code).toBe(0);
    expect(first.stdout).toMatch(/n1: log ends at index \d+, term \d+/);
    expect(first.stdout).toContain('old members    n1 (voter), n2 (voter), n3 (voter)');
    expect(first.stdout).toContain('Nothing was changed');
    expect((await recoverQuorum('--members', 'n1')).stdout).toBe(first.stdout);
  });

  it('refuses a remaining majority, unknown members, and directories without a node', async () => {
    const quorum = await recoverQuorum('--members', 'n1,n2', '--yes');
    expect(quorum.code).toBe(2);
    expect(quorum.stderr).toContain('n1, n2 are still a quorum: start them');
    const unknown = await recoverQuorum('--members', 'n1,n9', '--yes');
    expect(unknown.code).toBe(2);
    expect(unknown.stderr).toContain('survivor n9 is not a member: the members are n1, n2, n3');
    const missing = await runSynod(['recover-quorum', '--data', path.join(data, 'n8'), '--members', 'n8']);
    expect(missing.code).toBe(2);
    expect(missing.stderr).toContain('is not the data directory of a node');
    await expect(fs.stat(path.join(data, 'n8'))).rejects.toThrow(/ENOENT/);
  });

  it('lets the remaining node continue with its data', async () => {
    const alone = await startSurvivor();
    expect((await put(alone.url, 'late', '1')).ok).toBe(false);
    await alone.running.stop('SIGTERM');

    const done = await recoverQuorum('--members', 'n1', '--yes');
    expect(done.stderr).toBe('');
    expect(done.code).toBe(0);
    expect(done.stdout).toMatch(
      /new members +n1, in a new epoch[\s\S]*removed +n2, n3[\s\S]*Done\. Start n1/,
    );

    const { url } = await startSurvivor();
    await waitFor('a write to succeed', async () => (await put(url, 'after', 'yes')).ok);
    for (const [key, value] of [
      ['key-0', 'value-0'],
      ['key-99', 'value-99'],
      ['after', 'yes'],
    ]) {
      const response = await fetchJson<{ readonly value: string }>(`${url}/v1/kv/${key}`);
      expect(response.value).toBe(value);
    }
  });
});
