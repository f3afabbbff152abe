import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { writeMemberFile } from '@synod/node/internal';
import { openWalDirectory } from '@synod/storage-wal';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, test, vi } from 'vitest';
import { readFlags } from './flags.js';
import { readNodeOptions } from './read-node-options.js';

vi.mock('node:fs/promises', { spy: true });
afterAll(cleanUp);

async function start(data: string, ...more: string[]) {
  const flags = await readFlags('etcd', ['--data-dir', data, ...more], {});
  await readNodeOptions(flags);
  return flags.notes.join('\n');
}

async function addOwnData(data: string): Promise<void> {
  await (await openWalDirectory(data)).close();
  const members = [{ id: 'a', address: 'ws://127.0.0.1:2380' }];
  await writeMemberFile(data, { id: 'a', cluster: 'c', engine: 'raft', founders: ['a'], index: 0, members });
}

async function addEtcdData(data: string, content: string): Promise<void> {
  await fs.rm(path.join(data, 'member'), { force: true });
  await fs.mkdir(path.join(data, 'member'));
  await fs.writeFile(path.join(data, 'member', 'db'), content);
}

test('a directory that an earlier build has migrated opens, and etcd can no longer start on it', async () => {
  const data = await temporaryDirectory('member');
  await addOwnData(data);
  await addEtcdData(data, 'outdated');
  await fs.mkdir(path.join(data, 'member.old'));
  expect(await start(data)).toContain('member.old-2');
  expect(await fs.readFile(path.join(data, 'member.old-2', 'db'), 'utf8')).toBe('outdated');
  expect(await fs.readFile(path.join(data, 'member'), 'utf8')).toContain('synod export');
  expect(await start(data)).toBe('');
});

test('a migrated directory opens although its member is a mount point, or cannot be read', async () => {
  const data = await temporaryDirectory('member');
  await addOwnData(data);
  await addEtcdData(data, 'outdated');
  vi.mocked(fs.rename).mockRejectedValueOnce(new Error('a mount point'));
  expect(await start(data)).toContain('cannot be renamed');
  const denied = new Error('permission denied');
  vi.mocked(fs.readdir).mockRejectedValueOnce(denied).mockRejectedValueOnce(denied);
  expect(await start(data)).toContain('member.old');
});

test('a member that is moved into a used directory is refused until it is moved away', async () => {
  const data = path.join(await temporaryDirectory('member'), 'new');
  // The first start is repeated, as after a port was in use.
  expect([await start(data), await start(data)]).toEqual(['', '']);
  await addOwnData(data);
  await addEtcdData(data, 'restored');
  await expect(start(data)).rejects.toMatchObject({ code: 'ETCD_DATA_CONFLICT' });
  await fs.rename(path.join(data, 'member'), path.join(data, 'away'));
  expect(await start(data)).toBe('');
  expect((await fs.stat(path.join(data, 'member'))).isFile()).toBe(true);
});

test('a member that is moved into a directory without its log is not ignored', async () => {
  const data = await temporaryDirectory('member');
  await addOwnData(data);
  for (const name of ['wal', 'identity']) await fs.rm(path.join(data, name), { recursive: true });
  await addEtcdData(data, 'restored');
  await expect(start(data)).rejects.toMatchObject({ code: 'ETCD_DATA_CONFLICT' });
  expect(await fs.readdir(path.join(data, 'member'))).toEqual(['db']);
});

test('an interrupted import is completed, although an earlier start has recorded a replacement', async () => {
  const data = await temporaryDirectory('member');
  await start(data);
  await addEtcdData(data, 'restored');
  await expect(start(data)).rejects.toMatchObject({ code: 'ETCD_DATA_UNUSABLE' });
  // What an import leaves behind if it ends before the renaming.
  await addOwnData(data);
  expect(await start(data)).toContain('member.old');
});

test('a node with --id does not start empty beside the data of etcd, even with a volume for its log', async () => {
  const data = await temporaryDirectory('member');
  await fs.mkdir(path.join(data, 'wal'));
  await addEtcdData(data, 'restored');
  const started = start(data, '--id', 'a', '--cluster', 'c', '--peers', 'a=ws://127.0.0.1:2380');
  await expect(started).rejects.toMatchObject({ code: 'ETCD_DATA_CONFLICT' });
  expect(await fs.readdir(data)).toEqual(['member', 'wal']);
});

test('--auto-tls replaces no key that was in the directory before the first start', async () => {
  const data = await temporaryDirectory('member');
  const key = path.join(data, 'fixtures', 'client', 'key.pem');
  await fs.mkdir(path.dirname(key), { recursive: true });
  await fs.writeFile(key, 'of the application');
  const started = start(data, '--auto-tls', '--listen-client-urls', 'https://localhost:2379');
  await expect(started).rejects.toThrow('contains fixtures');
  expect(await fs.readFile(key, 'utf8')).toBe('of the application');
});
