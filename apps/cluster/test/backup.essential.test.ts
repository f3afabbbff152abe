/** Tests backup, restore and the log tools with real processes and disks. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import {
  cleanUp,
  type Exited,
  eventually,
  reservePorts,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ClusterProcess, fetchJson, Program, readJson, runSynod } from './cluster-process.js';
import { runPrinted } from './printed-commands.js';

let folder: string;

beforeEach(async () => {
  folder = await temporaryDirectory('backup');
});

afterEach(cleanUp);

const inFolder = (name: string) => path.join(folder, name);

async function start(name: string, ...args: readonly string[]): Promise<ClusterProcess> {
  return await ClusterProcess.start({ data: inFolder(name), args });
}

/** Kills all nodes at once, as a power failure would. */
async function destroy(running: ClusterProcess): Promise<void> {
  for (const pid of await running.pids()) process.kill(pid, 'SIGKILL');
  await running.stop();
}

async function succeed(...args: readonly string[]): Promise<Exited> {
  const ended = await runSynod(args);
  expect(ended.stderr).toBe('');
  expect(ended.code).toBe(0);
  return ended;
}

interface Found {
  readonly value: string;
  readonly modRevision: number;
  readonly revision: number;
}

async function read(running: ClusterProcess, key: string): Promise<Found> {
  return await fetchJson<Found>(`${running.gatewayUrl}/v1/kv/${key}`);
}

/** Writes keys one after the other until it is stopped, and records the acknowledged ones. */
class Writer {
  readonly acknowledged = new Map<string, number>();
  #stopped = false;
  readonly #done: Promise<void>;

  constructor(running: ClusterProcess) {
    this.#done = this.#write(running);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#done;
  }

  async #write(running: ClusterProcess): Promise<void> {
    for (let number = 0; !this.#stopped; number++) {
      const key = `key-${number}`;
      const revision = await running.put(key, `value of ${key}`).catch(() => undefined);
      if (revision !== undefined) this.acknowledged.set(key, revision);
    }
  }
}

describe.each(['raft', 'paxos'])('a cluster on %s', (engine) => {
  it('can be restored from a backup that was created while clients were writing', async () => {
    const before = await start(
      'old',
      '--engine',
      engine,
      '--snapshot-entries',
      '20',
      '--retained-entries',
      '5',
    );
    const writer = new Writer(before);
    await waitFor('some writes', () => writer.acknowledged.size >= 50);
    const acknowledged = new Map(writer.acknowledged);
    const live = inFolder('live.backup');
    await succeed('backup', live, '--endpoint', before.gatewayUrl);
    await writer.stop();
    await destroy(before);

    const files = await contentsOf(inFolder('old'));
    const disks = inFolder('disks.backup');
    const made = await succeed('backup', disks, '--data', inFolder('old'));
    expect(made.stdout).toContain('it contains every acknowledged write');
    expect(revisionIn(made)).toBeGreaterThanOrEqual(Math.max(...writer.acknowledged.values()));
    expect(await contentsOf(inFolder('old'))).toEqual(files);
    await fs.rename(inFolder('old'), inFolder('destroyed'));

    await succeed('restore', live, '--data', inFolder('new'), '--nodes', '3');
    const after = await start('new', '--engine', engine);
    expect(acknowledged.size).toBeGreaterThanOrEqual(50);
    for (const [key, revision] of acknowledged)
      expect(await read(after, key)).toMatchObject({ value: `value of ${key}`, modRevision: revision });
    expect(await after.put('after', 'yes')).toBeGreaterThan(Math.max(...acknowledged.values()));
    expect((await read(after, 'after')).value).toBe('yes');
  });
});

function revisionIn({ stdout }: Exited): number {
  return Number(/revision (\d+)/.exec(stdout)?.[1]);
}

describe('a restored cluster', () => {
  it('runs without its third node, refuses a foreign node with that id, and keeps its revisions after a crash', async () => {
    const golden = await fs.readFile(new URL('./golden/backup-v1.hex', import.meta.url), 'utf8');
    const file = inFolder('a.backup');
    await fs.writeFile(file, Buffer.from(golden.replaceAll('\n', ''), 'hex'));
    for (const name of ['old', 'new'])
      await succeed('restore', file, '--data', inFolder(name), '--cluster', 'same', '--keep-revisions');
    const bytes = await fs.readFile(file);
    bytes[100] = (bytes[100] ?? 0) ^ 1;
    await fs.writeFile(inFolder('damaged.backup'), bytes);
    const refused = await runSynod(['restore', inFolder('damaged.backup'), '--data', inFolder('third')]);
    expect(refused.code).toBe(18);
    expect(refused.stderr).toMatch(/BACKUP_DAMAGED: the backup is damaged at offset 79: the frame/);
    expect((await fs.readdir(folder)).sort()).toEqual(['a.backup', 'damaged.backup', 'new', 'old']);

    const port = await reservePorts(3);
    const peers = [0, 1, 2].map((at) => `n${at + 1}=ws://127.0.0.1:${port + at}`).join(',');
    const flags = ['--cluster', 'same', '--peers', peers, '--client-listen', '127.0.0.1:0', '--verbose'];
    const startNode = (id: string, data: string) =>
      new Program(['node', '--id', id, '--data', data, ...flags]);
    const clientsAt = /clients at (http:\/\/\S+),/;
    const foreignNode = startNode('n3', inFolder('old/n3'));
    const [, foreignUrl = ''] = await foreignNode.printed(clientsAt);
    const nodes = [startNode('n1', inFolder('new/n1')), startNode('n2', inFolder('new/n2'))];
    const [, url] = (await nodes[0]?.printed(clientsAt)) ?? [];
    // Two of the three nodes know each other since the restore, so they do not wait for the third.
    await eventually(() => fetchJson(`${url}/v1/kv/color`, { method: 'PUT', body: 'red' }));
    await waitFor('the foreign node to be refused', () =>
      /WRONG_EPOCH/.test(foreignNode.stdout + nodes.map(({ stdout }) => stdout).join('')),
    );
    const status = await readJson<{
      readonly engine?: { readonly leader?: string; readonly lastIndex: number };
    }>(await fetch(`${foreignUrl}/v1/status`));
    expect(status.engine?.leader).toBeUndefined();
    expect(status.engine?.lastIndex).toBe(5);

    await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
    startNode('n2', inFolder('new/n2'));
    const [, restarted] = await startNode('n1', inFolder('new/n1')).printed(clientsAt);
    const colorAt = (revision: number) => {
      const body = JSON.stringify({ key: btoa('color'), revision });
      return eventually(() => fetchJson(`${restarted}/v3/kv/range`, { method: 'POST', body }));
    };
    // The backup ends at revision 4.
    expect(await colorAt(4)).toMatchObject({ kvs: [{ value: btoa('green'), mod_revision: '2' }] });
    expect(await colorAt(5)).toMatchObject({ kvs: [{ value: btoa('red'), mod_revision: '5' }] });
  });
});

describe('synod wal', () => {
  it('refuses the directory of a running node, and verifies intact, torn and corrupt ones', async () => {
    const before = await start('old');
    for (let number = 0; number < 10; number++) await before.put(`key-${number}`, `value-${number}`);
    const node = inFolder('old/n1');
    const locked = await runSynod(['wal', 'verify', node]);
    expect(locked.code).toBe(13);
    expect(locked.stderr).toContain('stop that process first');
    await before.stop();
    const lines = (await succeed('wal', 'dump', node, '--json', '--from', '9')).stdout.trim().split('\n');
    const indexes = lines.flatMap((line) =>
      (JSON.parse(line) as { entries: { index: number }[] }).entries.map(({ index }) => index),
    );
    expect(Math.min(...indexes)).toBe(9);

    const log = path.join(node, 'wal/00000001.log');
    const whole = await fs.readFile(log);
    await fs.rm(path.join(node, 'log-end'));
    await fs.writeFile(log, whole.subarray(0, -3));
    const torn = await runSynod(['wal', 'verify', node]);
    expect(torn.code).toBe(19);
    expect(torn.stdout).toContain('batches are acknowledged only when they are completely on disk');

    const damaged = Buffer.from(whole);
    const middle = Math.floor(whole.length * 0.7);
    damaged[middle] = (damaged[middle] ?? 0) ^ 4;
    await fs.writeFile(log, damaged);
    const corrupt = await runSynod(['wal', 'verify', node]);
    expect(corrupt.code).toBe(10);
    expect(corrupt.stdout).toMatch(/corruption: wal\/00000001\.log at offset \d+: expected batch \d+/);
    const plan = await runPrinted('recover-quorum', corrupt.stdout.replace('DIR', node));
    expect(plan).toMatch(/lost +all writes after index \d+, at least through index \d+/);
    expect(await fs.readFile(log)).toEqual(damaged);

    // The damaged disk is not used; the other two are a majority and have all data.
    const all = await succeed('backup', inFolder('all.backup'), '--data', inFolder('old'));
    expect(all.stdout).toMatch(
      /state +revision 11, 10 keys[\s\S]*not used: n1[\s\S]*every acknowledged write/,
    );
    const again = await start('old');
    expect((await read(again, 'key-9')).value).toBe('value-9');
    expect(await again.put('more', 'x')).toBe(12);
  });
});

/** Returns the contents of all files in a directory except locks. */
async function contentsOf(directory: string): Promise<ReadonlyMap<string, string>> {
  const names = await fs.readdir(directory, { recursive: true, withFileTypes: true });
  const files = names.filter((name) => name.isFile() && name.name !== 'lock');
  const contents = new Map<string, string>();
  for (const { parentPath, name } of files) {
    const file = path.join(parentPath, name);
    contents.set(path.relative(directory, file), (await fs.readFile(file)).toString('base64'));
  }
  return contents;
}
