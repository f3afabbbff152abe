/**
 * The application keeps files of its own in the data directory. No command and no way of opening a node changes them,
 * or releases a lock that the process holds on them. SQLite relies on such locks.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { clearMark } from '@synod/node/system';
import { inspectWal, openWalDirectory, useWalDirectory } from '@synod/storage-wal';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { embed, embedShared, machine, open, recoverQuorum, restore } from 'synod';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { Program, runSynod } from './cluster-process.js';

/** Several of these resemble Synod's own names. */
const foreignNames = [
  ...['notes.txt', 'upload.tmp', 'copy.tmp', 'lock.txt', 'members.json.bak', 'Read me.mark', 'clients/1001'],
  ...['n1.key.tmp', 'n1.pem.tmp', 'monday.backup', 'monday.backup.partial', 'n1.log', 'logs/00000001.log'],
];
const counter = machine({ initial: { count: 0 }, commands: { add: (state) => ++state.count } });

afterEach(cleanUp);

test('every way of opening and every command leaves the files of the application alone', async () => {
  const root = await temporaryDirectory('foreign');
  const inRoot = (name: string) => path.join(root, name);
  const [store, own, etcd] = [inRoot('store'), inRoot('machine'), inRoot('etcd')] as const;
  const checks = await Promise.all([store, own, etcd].map((directory) => occupy(directory, 'app.db')));
  const synod = async (...args: readonly string[]) => {
    const { code, stderr } = await runSynod(args);
    expect(code, stderr).toBe(0);
  };

  for (const start of [embed, embedShared, embed]) {
    await using started = await start({ id: 'n1', directory: store, backupDirectory: store, backupsKept: 1 });
    await started.client.withLock('job', () => started.client.keys('').put('key', 'value'));
  }
  for (const count of [1, 2]) {
    await using node = await open({ machine: counter, id: 'n1', directory: own });
    expect(await node.commands.add()).toBe(count);
  }
  // After a crash on another machine, the next owner replaces files of the log.
  await fs.writeFile(path.join(store, 'lock'), JSON.stringify({ pid: 1, host: 'elsewhere', started: '' }));
  await (await openWalDirectory(store)).close();
  await useWalDirectory(store, inspectWal);
  await clearMark(store, { acceptDataLoss: true });
  await recoverQuorum({ directory: store });
  await recoverQuorum({ directory: own });

  const port = await reservePorts(2);
  const [client, peer] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`];
  const member = `etcd --listen-client-urls https://${client} --listen-peer-urls http://${peer} --auto-tls`;
  const node = `node --id n1 --cluster synod --peers n1=ws://${peer} --client-listen ${client}`;
  for (const [line, data] of [
    [member, etcd],
    [node, store],
  ] as const) {
    const program = new Program([...line.split(' '), '--data', data, '--record', data]);
    await program.printed(/clients at|ready to serve/);
    await program.stop();
  }
  const backup = path.join(store, 'tuesday.backup');
  for (const command of ['verify', 'dump', 'clear-mark']) await synod('wal', command, store);
  await synod('backup', backup, '--data', store);
  await synod('export', path.join(store, 'snapshot.db'), '--data', store);
  await synod('recover-quorum', '--data', store, '--yes');
  await synod('certificates', '--dir', store, '--nodes', 'n1');
  await synod('certificates', '--dir', store, '--renew');

  await expect(restore({ file: backup, directory: store, ids: ['n1'] })).rejects.toThrow('not empty');
  for (const refused of [
    ['backup', path.join(store, 'monday.backup')],
    ['export', path.join(store, 'app.db')],
    ['restore', backup],
    ['demo', '--bare'],
  ])
    expect((await runSynod([...refused, '--data', store])).stderr).toMatch(/already exists|not empty/);
  for (const expectUntouched of checks) await expectUntouched();
});

test.for(['lock', 'identity', 'members.json'])(
  'a first start refuses a directory in which the database is named %s, and leaves it locked',
  async (name) => {
    const directory = await temporaryDirectory('foreign');
    const expectUntouched = await occupy(directory, name);
    const before = await fs.readdir(directory);
    const problem = `contains ${name}, which a node would overwrite`;
    const options = { id: 'n1', directory };
    for (const start of [embed, embedShared]) await expect(start(options)).rejects.toThrow(problem);
    await expect(open({ machine: counter, ...options })).rejects.toThrow(problem);
    expect((await runSynod(['etcd', '--data-dir', directory])).stderr).toContain(problem);
    expect(await fs.readdir(directory)).toEqual(before);
    await expectUntouched();
  },
);

/** Writes the application's files, and begins a transaction in a database. Returns a function that checks them all. */
async function occupy(directory: string, databaseName: string): Promise<() => Promise<void>> {
  const files = foreignNames.map((name) => path.join(directory, name));
  for (const file of files) {
    await fs.mkdir(path.dirname(file), { recursive: true });
    await fs.writeFile(file, 'of the application');
  }
  const databaseFile = path.join(directory, databaseName);
  const database = new DatabaseSync(databaseFile);
  onTestFinished(() => database.close());
  database.exec('CREATE TABLE orders (id); BEGIN EXCLUSIVE');
  // Reading the database here would release its lock.
  const describe = async (file: string) => {
    const { ino, size, ctimeNs } = await fs.stat(file, { bigint: true });
    return { file, ino, size, ctimeNs };
  };
  const describeAll = () => Promise.all([...files, databaseFile].map(describe));
  const before = await describeAll();
  return async () => {
    expect(await describeAll()).toEqual(before);
    const write = `new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('BEGIN EXCLUSIVE')`;
    const { stderr } = await new Subprocess([process.execPath, '-e', write, databaseFile]).ended;
    expect(stderr).toContain('database is locked');
  };
}
