/** Backups of nodes on the real disk. */
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openSystemPlatform } from '@synod/node/system';
import { reserveAddress } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { type EventCursor, type EventLog, machine, open, restore, verifyBackup } from '../src/index.js';

const notes = machine({
  initial: { notes: [] as string[] },
  timers: { remind: (state, text: string) => void state.notes.push(text) },
  commands: {
    add: (state, text: string, context) => {
      state.notes.push(text);
      return context.index;
    },
    later: (_, text: string, context) => context.after(300, 'remind', text),
    isCurrent: (_, token: number, { leaderToken }) => token === leaderToken,
  },
});

let folder = '';
const at = (...names: string[]) => join(folder, ...names);

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'synod-backup-'));
});

afterEach(() => rm(folder, { recursive: true, force: true }));

async function openRestored(name: string, engine?: 'paxos') {
  const restored = await restore({ file: at('backup'), directory: at(name), ids: ['a'], engine });
  return await open({ machine: notes, id: 'a', directory: at(name, 'a'), ...restored });
}

it('restores into an existing directory without replacing it, because it may be a volume', async () => {
  await using old = await open({ machine: notes, id: 'n1', directory: at('old') });
  await old.commands.add('kept');
  await old.backup(at('backup'));
  await mkdir(at('volume', 'lost+found'), { recursive: true });
  const { ino } = await stat(at('volume'));
  const restored = await restore({ file: at('backup'), directory: at('volume'), ids: ['a'] });
  expect([(await stat(at('volume'))).ino, await readdir(at('volume'))]).toEqual([ino, ['a', 'lost+found']]);
  const options = { machine: notes, id: 'a', directory: at('volume', 'a') };
  await expect(open(options)).rejects.toThrow(`set cluster: '${restored.cluster}'`);
  await using node = await open({ ...options, ...restored });
  expect(await node.read((state) => [...state.notes])).toEqual(['kept']);
});

it('a restored cluster has the state, timers and keys, and never repeats a fencing token', async () => {
  await using old = await open({ machine: notes, id: 'n1', directory: at('old') });
  const kept = await old.commands.add('kept', { key: 'once' });
  await old.commands.later('reminder');
  await old.backup(at('backup'));
  const lost = await old.commands.add('lost');

  await using first = await openRestored('first');
  expect(await first.commands.add('kept', { key: 'once' })).toBe(kept);
  const next = await first.commands.add('new');
  expect(next).toBeGreaterThan(lost);
  const sorted = () => first.read((state) => [...state.notes].sort());
  await vi.waitFor(async () => expect(await sorted()).toEqual(['kept', 'new', 'reminder']), 20_000);

  await using second = await openRestored('second', 'paxos');
  expect(await second.commands.add('newer')).toBeGreaterThan(next);
});

it('a handler refuses the token of a leader that was elected after the backup', async () => {
  const openOld = () => open({ machine: notes, id: 'n1', directory: at('old') });
  const tokenOf = (node: Awaited<ReturnType<typeof openOld>>) =>
    new Promise<number>((resolve) => node.whileLeading(({ token }) => resolve(token)));
  await using old = await openOld();
  await old.commands.add('kept');
  await old.backup(at('backup'));
  await old.close();
  await using restarted = await openOld();
  const lost = await tokenOf(restarted);

  await using restored = await openRestored('restored');
  const next = await tokenOf(restored);
  expect(next).toBeGreaterThan(lost);
  expect(await restored.commands.isCurrent(lost)).toBe(false);
  expect(await restored.commands.isCurrent(next)).toBe(true);
});

it('a restored cluster of three replicates, and refuses the event positions of the old one', async () => {
  const stream = machine({
    initial: { next: 0, events: new Map() } as EventLog<string>,
    commands: { add: (log, event: string, { epoch }) => log.events.set(log.next++, event) && epoch },
  });
  await using old = await open({ machine: stream, id: 'n1', directory: at('old') });
  await old.commands.add('kept');
  await old.backup(at('backup'));
  const oldEpoch = await old.commands.add('lost');

  const address = async () => `ws://${await reserveAddress()}`;
  const peers = { a: await address(), b: await address(), c: await address() };
  const restored = await restore({ file: at('backup'), directory: at('new'), ids: Object.keys(peers) });
  const start = (id: string) => open({ machine: stream, id, peers, directory: at('new', id), ...restored });
  await using a = await start('a');
  await using b = await start('b');
  await using c = await start('c');
  const epoch = await a.commands.add('new');
  await b.commands.add('newer');
  for (const node of [a, b, c])
    expect(await node.read((log) => [...log.events.values()])).toEqual(['kept', 'new', 'newer']);

  const first = (cursor: EventCursor) => c.events((log) => log, cursor).next();
  // The consumer that has seen "lost" would miss "new".
  for (const cursor of [{ from: 2 }, { from: 2, epoch: oldEpoch }])
    await expect(first(cursor)).rejects.toMatchObject({ code: 'EVENTS_RESTORED' });
  expect((await first({ from: 1, epoch })).value).toEqual({ position: 1, epoch, event: 'new' });
  const seen: string[] = [];
  for await (const { event } of c.events((log) => log, { from: 0 })) if (seen.push(event) === 3) break;
});

it('the request handler serves a backup, and a damaged one creates nothing', async () => {
  await using node = await open({ machine: notes, id: 'n1', directory: at('old') });
  await node.commands.add('kept');
  const token = 'a-secret-for-operators';
  const server = createServer(await node.requestHandler({ token }));
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/backup`;
  const response = await fetch(url, { headers: { authorization: `Bearer ${token}` } });
  await writeFile(at('backup'), new Uint8Array(await response.arrayBuffer()));
  expect(await verifyBackup(at('backup'))).toMatchObject({ node: 'n1', version: 1 });

  await writeFile(at('backup'), (await readFile(at('backup'))).subarray(0, -1));
  await expect(openRestored('new')).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  expect((await readdir(folder)).sort()).toEqual(['backup', 'old']);
});

it('the directory and the backup of another kind of state machine are refused', async () => {
  const node = await open({ machine: notes, id: 'n1', directory: at('old') });
  await node.commands.add('kept');
  await node.close();
  const options = { id: 'n1', cluster: 'synod', directory: at('old'), listen: { port: 0 } };
  await expect(openSystemPlatform({ ...options, machineKind: 'kv' })).rejects.toThrow(
    'contains a machine of the package synod',
  );

  await writeFile(at('old', 'machine'), 'kv\n');
  await expect(open({ machine: notes, id: 'n1', directory: at('old') })).rejects.toThrow(
    'contains the key-value store',
  );

  const golden = new URL('../../../apps/cluster/test/golden/backup-v1.hex', import.meta.url);
  await writeFile(at('backup'), (await readFile(golden, 'utf8')).replaceAll('\n', ''), 'hex');
  await expect(openRestored('new')).rejects.toThrow('contains the key-value store');
});
