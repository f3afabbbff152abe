/** One node whose state machine keeps its rows in an SQLite file. `kept-state-cluster.test.ts` has several nodes. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { KeptState } from '@synod/core';
import { cleanUp, reserveAddress, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createCluster, readBackup, recoverQuorum, restore, saveBackup } from '../src/backup.js';
import type { NodeMachine } from '../src/index.js';
import { openSystemNode, type SystemNodeOptions } from '../src/system.js';
import { engineNames } from './engines.js';

let folder = '';
const at = (...names: string[]) => join(folder, ...names);

beforeEach(async () => {
  folder = await temporaryDirectory('kept-state');
});

afterAll(cleanUp);

/** Opens a machine that adds one row for each command. */
function openTable(file = 'rows.db', changes: Partial<KeptState> = {}) {
  const db = new DatabaseSync(at(file));
  onTestFinished(() => db.close());
  db.exec('PRAGMA synchronous = OFF; CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY)');
  const count = () => Number(db.prepare('SELECT count(*) AS count FROM rows').get()?.count);
  const clear = () => db.exec('DELETE FROM rows');
  const insert = (rows: number) => db.exec('INSERT INTO rows VALUES (NULL);'.repeat(rows));
  let restores = 0;
  const machine: NodeMachine<void> = {
    keptState: { isEmpty: () => count() === 0, clear, ...changes },
    apply: () => insert(1),
    // As with a database file, equal rows can have different bytes after a restore.
    snapshot: () => [Uint8Array.of(count(), restores)],
    restore() {
      const bytes: number[] = [];
      return {
        write: (chunk) => void bytes.push(...chunk),
        finish() {
          restores++;
          clear();
          insert(bytes[0] ?? 0);
        },
      };
    },
  };
  return { machine, count, insert };
}

describe.each(engineNames)('with %s', (engine) => {
  type Options = Partial<SystemNodeOptions<void>>;

  async function open(machine: NodeMachine<void>, options: Options = {}) {
    const own = { id: 'n1', cluster: 'c', directory: at('n1'), electionTimeoutMs: 100 };
    const node = await openSystemNode({ ...own, engine, machine, ...options });
    node.failed.catch(() => undefined);
    onTestFinished(() => node.stop());
    return node;
  }

  /** Starts a node, adds rows, and closes the node. */
  async function run(machine: NodeMachine<void>, rows: number, options: Options = {}): Promise<void> {
    const node = await open(machine, options);
    for (let row = 0; row < rows; row++) await node.retry(() => node.submit(new Uint8Array(100)));
    await node.retry(() => node.barrier());
    await node.close();
  }

  /** Returns a table with 20 rows and its running node. The file `backup` has the first five rows. */
  async function runPastBackup() {
    const table = openTable();
    const node = await open(table.machine);
    for (let row = 1; row <= 20; row++) {
      await node.retry(() => node.submit(new Uint8Array(100)));
      if (row === 5) await saveBackup(node, at('backup'));
    }
    await node.barrier();
    return { ...table, node };
  }

  const target = () => ({ directory: at('new'), ids: ['n1'], cluster: 'c', engine });

  it.each([4, 1000])(
    'a restart applies each command once, with a snapshot every %i',
    async (snapshotEntries) => {
      const { machine, count } = openTable();
      await run(machine, 10, { snapshotEntries });
      await run(machine, 1, { snapshotEntries });
      await run(openTable().machine, 0, { snapshotEntries });
      expect(count()).toBe(11);
    },
  );

  it('a database that is copied in after a trial start is refused, and can be imported', async () => {
    const { machine, count, insert } = openTable();
    await run(machine, 0);
    insert(50);
    for (const name of ['n1', 'mistyped', 'mistyped'])
      await expect(open(machine, { directory: at(name) })).rejects.toThrow(
        /not empty, but the data directory has neither a command nor a snapshot.*move its files away/,
      );
    expect(count()).toBe(50);
    await createCluster(target(), async () => ({ machine }));
    await run(machine, 1, { directory: at('new', 'n1') });
    expect(count()).toBe(51);
  });

  it('a recovery of a damaged log replaces no row of the file', async () => {
    const { machine, count } = openTable();
    await run(machine, 20);
    const log = at('n1', 'wal', '00000001.log');
    const bytes = await fs.readFile(log);
    await fs.writeFile(log, bytes.fill(255, 1500, 1510));
    const directory = at('n1');
    const plan = await recoverQuorum({ directory });
    await expect(recoverQuorum({ directory, machine })).rejects.toThrow(/not empty.*move the machine's file/);
    expect(await recoverQuorum({ directory })).toEqual(plan);
    const recovered = openTable('recovered.db');
    await recoverQuorum({ directory, machine: recovered.machine });
    const rows = recovered.count();
    expect(rows).toBeLessThan(20);
    await expect(open(machine)).rejects.toThrow(/differs from the snapshot.*move its files away/);
    expect(count()).toBe(20);
    await run(recovered.machine, 1);
    expect(recovered.count()).toBe(rows + 1);
  });

  it('a file with rows from before its declaration is refused', async () => {
    const { machine, count, insert } = openTable();
    insert(7);
    await run({ ...machine, keptState: null }, 3);
    await expect(open(machine)).rejects.toThrow(/last used without "keptState".*move its files away/);
    expect(count()).toBe(10);
    const rebuilt = openTable('new.db');
    for (const rows of [0, 1]) await run(rebuilt.machine, rows);
    expect(rebuilt.count()).toBe(4);
  });

  it('a damaged snapshot is found before its restore begins', async () => {
    const { machine, count } = openTable();
    const padded = { ...machine, snapshot: () => [...machine.snapshot(), new Uint8Array(1000)] };
    const saved = Promise.withResolvers<void>();
    const node = await open(padded, {
      snapshotEntries: 4,
      onEvent: ({ event }) => event.type === 'snapshotSaved' && saved.resolve(),
    });
    for (let row = 0; row < 10; row++) await node.retry(() => node.submit(new Uint8Array(100)));
    await Promise.all([node.barrier(), saved.promise]);
    await node.close();
    for await (const file of fs.glob(at('n1', 'snapshots', '*', '*.snapshot')))
      await fs.writeFile(file, (await fs.readFile(file)).fill(255, 500, 501));
    const restore = vi.fn(machine.restore);
    await expect(run({ ...machine, restore }, 0)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    expect(restore).not.toHaveBeenCalled();
    expect(count()).toBe(10);
  });

  it('a backup is not read or restored into the file of a running node', async () => {
    const { count } = await runPastBackup();
    const { machine } = openTable();
    const refusal = /not empty.*move the machine's files away/;
    await expect(readBackup(at('backup'), machine)).rejects.toThrow(refusal);
    await expect(restore({ ...target(), file: at('backup'), machine })).rejects.toThrow(refusal);
    expect(count()).toBe(20);
  });

  it('a restored directory refuses a newer file, and fills a new one', async () => {
    const { node, machine, count } = await runPastBackup();
    await node.close();
    await restore({ ...target(), file: at('backup'), machine: openTable('scratch.db').machine });
    const directory = at('new', 'n1');
    await expect(open(machine, { directory })).rejects.toThrow(/differs from the snapshot/);
    expect(count()).toBe(20);
    const restored = openTable('restored.db');
    for (const rows of [0, 1]) await run(restored.machine, rows, { directory });
    expect(restored.count()).toBe(6);
  });

  it('a node with a leftover file is refused before it joins', async () => {
    const [first, second] = [await reserveAddress(), await reserveAddress()].map((host) => `ws://${host}`);
    const token = 'x'.repeat(16);
    const node = await open(openTable().machine, { address: first, token });
    await node.ready();
    const { machine, count, insert } = openTable('leftover.db');
    insert(7);
    const joining = open(machine, { id: 'n2', directory: at('n2'), address: second, join: first, token });
    await expect(joining).rejects.toThrow(/neither a command nor a snapshot/);
    expect(await node.members.list()).toMatchObject([{ id: 'n1' }]);
    expect(count()).toBe(7);
  });

  it('a start that fails leaves the file unchanged', async () => {
    const { machine, count } = openTable();
    await run(machine, 3);
    const other = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const listen = { host: '127.0.0.1', port: (other.address() as AddressInfo).port };
    await expect(open(machine, { listen, token: 'x'.repeat(16) })).rejects.toThrow(/in use|EADDRINUSE/);
    await expect(open(machine, { id: 'n2' })).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
    expect(count()).toBe(3);
  });

  it.each([
    [() => undefined, /isEmpty\(\) is false after clear\(\)/],
    [(): unknown => Promise.resolve(), /clear\(\) returned a promise/],
    [() => expect.fail('locked'), /clear\(\) threw .*locked/],
  ])('a node stops before it applies a command if clear is faulty (%#)', async (clear, message) => {
    const { machine, count } = openTable();
    await run(machine, 3);
    await expect(run(openTable('rows.db', { clear }).machine, 0)).rejects.toThrow(message);
    expect(count()).toBe(3);
  });
});

it.each([
  [undefined, /add "keptState: null".*add "keptState: { isEmpty, clear }"/],
  [false, /machine.keptState is false/],
  [{ isEmpty: (): unknown => true }, /machine.keptState.clear is undefined/],
  [{ isEmpty: (): unknown => 0, clear() {} }, /isEmpty\(\) returned 0. It must return true or false/],
  [{ isEmpty: (): unknown => Promise.resolve(true), clear() {} }, /isEmpty\(\) returned a promise/],
])('a wrong declaration is refused (%#)', async (keptState, message) => {
  const { machine: right } = openTable();
  const options = { id: 'n1', directory: at('new', 'n1') };
  await createCluster({ directory: at('new'), ids: ['n1'], cluster: 'synod' }, async () => ({
    machine: right,
  }));
  const machine = { ...right, keptState: keptState as never };
  await expect(openSystemNode({ ...options, machine })).rejects.toThrow(message);
  await expect(recoverQuorum({ directory: options.directory, machine })).rejects.toThrow(message);
  await expect(readBackup([], machine)).rejects.toThrow(message);
});
