/** Runs every mark of the table against the start of a node and every offline command, and follows each way out. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { isSynodError } from '@synod/core';
import { encodeTransaction, KvStateMachine } from '@synod/etcd-server/internal';
import { createCluster } from '@synod/node/backup';
import { doubtsOf, type MarkName, markTable } from '@synod/node/internal';
import { openSystemNode } from '@synod/node/system';
import { openWalDirectory, type WalStorage } from '@synod/storage-wal';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { Command } from 'commander';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { addBackupCommand } from '../commands/backup.js';
import { addExportCommand } from '../commands/export.js';
import { addRecoverQuorumCommand } from '../commands/recover-quorum.js';
import { addWalCommand } from '../commands/wal.js';
import { loadBackup } from './store-backup.js';

const terminal = vi.hoisted(() => ({ lines: [] as string[] }));
vi.mock('../commands/terminal.js', async (original) => ({
  ...(await original<object>()),
  printLine: (line = '') => terminal.lines.push(line),
  printLines: (lines: readonly string[]) => terminal.lines.push(...lines),
  printJson: (document: unknown) => terminal.lines.push(JSON.stringify(document)),
}));

afterEach(cleanUp);

const put = (key: string) => encodeTransaction({ success: [{ type: 'put', key, value: 'value' }] });

/** Runs a command. `code` is that of its error, or `ok`. */
async function synod(...args: readonly string[]): Promise<{ code: string; output: string }> {
  const program = new Command().exitOverride();
  for (const add of [addBackupCommand, addExportCommand, addRecoverQuorumCommand, addWalCommand])
    add(program);
  terminal.lines = [];
  const error = await program.parseAsync(args, { from: 'user' }).then(
    () => undefined,
    (thrown: unknown) => (isSynodError(thrown) ? thrown : Promise.reject(thrown)),
  );
  return { code: error?.code ?? 'ok', output: [...terminal.lines, error?.message].join('\n') };
}

/** Creates the stopped nodes of a store with one key, and sets marks on n1. */
async function createDisks(
  ids: readonly string[],
  marks: readonly MarkName[],
  engine: 'raft' | 'paxos' = 'raft',
) {
  const root = await temporaryDirectory('marks');
  const data = path.join(root, 'data');
  const n1 = path.join(data, 'n1');
  const machine = new KvStateMachine();
  machine.apply(1, put('first'));
  await createCluster({ directory: data, ids, cluster: 'synod', engine }, async () => ({ machine }));
  const change = async (id: string, run: (storage: WalStorage) => Promise<unknown>) => {
    const storage = await openWalDirectory(path.join(data, id));
    await run(storage);
    await storage.close();
  };
  await change('n1', async ({ incarnations }) => {
    for (const name of marks) await incarnations.mark(name, '[]');
  });
  const port = await reservePorts(ids.length);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + at}`]));
  const start = (state = new KvStateMachine()) =>
    openSystemNode({ id: 'n1', directory: n1, peers, engine, machine: state, token: 'a token of the tests' });
  const expectService = async () => {
    const state = new KvStateMachine();
    const node = await start(state);
    const keys = node.retry(() => node.read(() => state.stats().keys), { timeoutMs: 60_000 });
    expect(await keys.finally(() => node.close())).toBe(1);
  };
  let files = 0;
  const newFile = () => path.join(root, `${files++}.backup`);
  const has = async (name: MarkName) => (await fs.readdir(n1)).includes(`${name}.mark`);
  const damageLog = () => fs.truncate(path.join(n1, 'wal', '00000001.log'), 10);
  return { data, n1, change, start, expectService, newFile, has, damageLog };
}

describe.each(Object.keys(markTable) as MarkName[])('the mark %s', (name) => {
  const row = markTable[name];
  const [doubt] = doubtsOf(new Map([[name, '']]));
  const isClearable = row.recovery === 'refuses';

  it(`at a start: the node ${row.start}`, async () => {
    // Without its peer, a node cannot complete a repair.
    const disks = await createDisks(row.start === 'repairs' ? ['n1', 'n2'] : ['n1'], [name]);
    if (row.start === 'repairs') {
      const node = await disks.start();
      const { diverged, damage } = node.status();
      await node.close();
      return expect(diverged || damage !== undefined).toBe(true);
    }
    if (row.start === 'refuses') {
      await expect(disks.start()).rejects.toMatchObject({ code: row.code });
      const wayOut = isClearable
        ? ['wal', 'clear-mark', disks.n1, '--accept-data-loss']
        : ['recover-quorum', '--data', disks.n1, '--yes'];
      expect(await synod(...wayOut)).toMatchObject({ code: 'ok' });
    }
    await disks.expectService();
  });

  it('in "wal verify" and "wal clear-mark"', async () => {
    const { n1, has } = await createDisks(['n1'], [name]);
    const verified = await synod('wal', 'verify', n1);
    expect(verified.code).toBe(doubt?.code ?? 'ok');
    expect(verified.output).toContain(doubt === undefined ? 'intact' : `mark: ${name}`);
    expect((await synod('wal', 'verify', n1, '--json')).output).toContain(doubt?.meaning ?? '"marks":[]');
    expect((await synod('wal', 'clear-mark', n1)).output).toContain(isClearable ? 'Mark: ' : 'no such mark');
    expect(await has(name)).toBe(true);
    await synod('wal', 'clear-mark', n1, '--accept-data-loss');
    expect(await has(name)).toBe(!isClearable);
  });

  it(`in a backup and an export: ${row.backup.join(', ') || 'no limit'}`, async () => {
    const { n1, newFile } = await createDisks(['n1'], [name]);
    const backUp = (...flags: string[]) => synod('backup', newFile(), '--data', n1, ...flags);
    const hasNoState = doubt?.backup.includes('noState') === true;
    const code = hasNoState ? doubt.code : row.backup.length > 0 ? 'BACKUP_INCOMPLETE' : 'ok';
    expect((await backUp()).code).toBe(code);
    expect((await synod('export', newFile(), '--data', n1)).code).toBe(code);
    if (hasNoState) {
      const refused = await backUp('--accept-data-loss');
      expect(refused).toMatchObject({ code, output: expect.stringContaining(doubt.wayOut) });
      if (isClearable) await synod('wal', 'clear-mark', n1, '--accept-data-loss');
      else await synod('recover-quorum', '--data', n1, '--yes');
    }
    const { output } = await backUp('--accept-data-loss');
    expect(output).toContain(', 1 key,');
    expect(output).toContain(
      code === 'BACKUP_INCOMPLETE' ? 'possibly incomplete' : 'every acknowledged write',
    );
  });

  it(`in a recovery, which ${row.recovery} it`, async () => {
    const { n1, has } = await createDisks(['n1', 'n2', 'n3'], [name]);
    const recover = (...flags: string[]) => synod('recover-quorum', '--data', n1, ...flags);
    if (isClearable) {
      const refusal = { code: doubt?.code, output: expect.stringContaining('synod wal clear-mark') };
      for (const flags of [[], ['--yes']]) expect(await recover(...flags)).toMatchObject(refusal);
      expect(await has(name)).toBe(true);
      await synod('wal', 'clear-mark', n1, '--accept-data-loss');
    }
    expect(await recover('--yes')).toMatchObject({ code: 'ok' });
    expect(await has(name)).toBe(row.recovery === 'keeps');
  });
});

describe.each(['raft', 'paxos'] as const)('a disk whose epoch has ended, with %s,', (engine) => {
  const ids = ['n1', 'n2', 'n3'];

  it('makes a backup incomplete beside an unmarked majority, even if its log is damaged', async () => {
    const { data, newFile, damageLog } = await createDisks(ids, ['superseded'], engine);
    const refusal = { code: 'BACKUP_INCOMPLETE', output: expect.stringContaining('the mark "superseded"') };
    expect(await synod('backup', newFile(), '--data', data)).toMatchObject(refusal);
    await damageLog();
    expect(await synod('backup', newFile(), '--data', data)).toMatchObject(refusal);
  });

  it('supplies the writes that a lagging disk lacks', async () => {
    const { data, change, newFile } = await createDisks(ids, ['superseded'], engine);
    await fs.rm(path.join(data, 'n3'), { recursive: true });
    await change('n1', (storage) => {
      const { index, term } = storage.recover().snapshot ?? expect.unreachable();
      const entries = [{ index: index + 1, term, kind: 'command', data: put('second') }] as const;
      return storage.save({ receipt: { sequence: 1 }, entries });
    });
    const file = newFile();
    expect((await synod('backup', file, '--data', data, '--accept-data-loss')).output).toContain(
      'possibly incomplete',
    );
    expect((await loadBackup(file)).header.keys).toBe(2);
  });
});

it('the last disk is recovered although it has diverged, is damaged, and an earlier recovery was interrupted', async () => {
  const { n1, damageLog, expectService } = await createDisks(
    ['n1', 'n2'],
    ['diverged', 'lost', 'recovering'],
  );
  await damageLog();
  const { output } = await synod('wal', 'clear-mark', n1, '--accept-data-loss');
  expect(output.match(/^Mark: /gm)).toHaveLength(2);
  expect(await synod('recover-quorum', '--data', n1, '--yes')).toMatchObject({ code: 'ok' });
  await expectService();
});
