/** Every call of a node takes a time limit and a signal, and fails with a typed error. */
import { once } from 'node:events';
import { type FileHandle, open as openFile, readdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { deferred } from '@synod/core/toolkit';
import { startEtcd } from '@synod/etcd-server';
import { NodeObserver } from '@synod/telemetry';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  type EmbeddedStore,
  type EmbedOptions,
  embed,
  machine,
  open,
  recoverQuorum,
  restore,
  verifyBackup,
} from '../src/index.js';

type Limits = { timeoutMs?: number; signal?: AbortSignal };
type AnyNode = Omit<EmbeddedStore, 'client' | 'endpoint'>;
type Options = Pick<EmbedOptions, 'id' | 'directory' | 'peers' | 'join' | 'address'> & {
  serve?: { port: number };
};
/** A new method must be added to the table, or here if it waits for nothing. */
type Method = Exclude<
  keyof AnyNode | keyof AnyNode['members'],
  'id' | 'leader' | 'isReady' | 'members' | 'failed' | symbol
>;

afterAll(cleanUp);
const patient = { timeoutMs: 60_000 };
const counter = machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } });

function callsOf(node: AnyNode, file: string): Record<Method, (limits: Limits) => Promise<unknown>> {
  return {
    backup: (limits) => node.backup(file, limits),
    requestHandler: (limits) => node.requestHandler({}, limits),
    status: (limits) => node.status(limits),
    explain: (limits) => node.explain(limits),
    mayStop: (limits) => node.mayStop(undefined, limits),
    metrics: (limits) => node.metrics(limits),
    recording: (limits) => node.recording({}, limits),
    transferLeadership: (limits) => node.transferLeadership('n2', limits),
    list: (limits) => node.members.list(limits),
    add: (limits) => node.members.add('n3', 'ws://127.0.0.1:1', limits),
    promote: (limits) => node.members.promote('n3', limits),
    remove: (limits) => node.members.remove('n2', limits),
    replace: (limits) => node.members.replace('n2', 'n3', limits),
    close: (limits) => node.close(limits),
  };
}

/** Aborts a call while the disk hangs in its first sync, which continues once the call has failed. */
async function abortOnHungDisk(call: (limits: Limits) => Promise<unknown>): Promise<void> {
  await using file = await openFile(new URL(import.meta.url));
  const caller = new AbortController();
  const disk = deferred();
  const spy = vi.spyOn(Object.getPrototypeOf(file) as FileHandle, 'sync').mockImplementation(() => {
    caller.abort();
    return disk.promise;
  });
  const outcome = await call({ signal: caller.signal }).catch((error: unknown) => error);
  spy.mockRestore();
  disk.resolve();
  expect(outcome).toMatchObject({ code: 'ABORTED', effect: 'unknown' });
}

it("does not fail a call of embed at another caller's limit", async () => {
  const options = { id: 'n1', directory: await temporaryDirectory('limits') };
  let second: Promise<EmbeddedStore> | undefined;
  await abortOnHungDisk((limits) => {
    limits.signal?.addEventListener('abort', () => {
      second = embed(options);
    });
    return embed(options, limits);
  });
  await using store = await second;
  expect(await store?.members.list(patient)).toHaveLength(1);
});

it('ends the start of a cluster for tests at its signal, and releases its ports', async () => {
  const options = { nodes: 3, port: await reservePorts(3) };
  const caller = new AbortController();
  setImmediate(() => caller.abort());
  await expect(startEtcd(options, { signal: caller.signal })).rejects.toMatchObject({ code: 'ABORTED' });
  await using etcd = await vi.waitFor(() => startEtcd(options, patient), patient.timeoutMs);
  expect(etcd.endpoints).toHaveLength(3);
});

describe.each<[string, (options: Options, limits?: Limits) => Promise<AnyNode>]>([
  ['embed', embed],
  ['open', (options, limits) => open({ machine: counter, ...options }, limits)],
])('%s', (product, start) => {
  /** Only the store has a port for clients. */
  const listening = (port: number) =>
    product === 'embed' ? { serve: { port } } : { peers: { n1: `ws://127.0.0.1:${port}` } };

  it('ends every call at its time limit or signal', async () => {
    const root = await temporaryDirectory('limits');
    const port = await reservePorts(2);
    // Without n2 there is no leader, and the observer never answers.
    const peers = { n1: `ws://127.0.0.1:${port}`, n2: `ws://127.0.0.1:${port + 1}` };
    await using node = await start({ id: 'n1', directory: join(root, 'n1'), peers });
    for (const name of ['explain', 'mayStop', 'metrics', 'recording'] as const) {
      const spy = vi.spyOn(NodeObserver.prototype, name).mockReturnValue(new Promise<never>(() => {}));
      onTestFinished(() => spy.mockRestore());
    }
    for (const [name, call] of Object.entries(callsOf(node, join(root, 'backup')))) {
      const fails = (limits: Limits, error: object) =>
        expect(call(limits), name).rejects.toMatchObject(error);
      for (const wrong of [{ timeoutMs: -1 }, { signal: 1 }, { timeout: 1 }, AbortSignal.abort()])
        await fails(wrong as Limits, { code: 'INVALID_ARGUMENT' });
      if (name === 'close') continue;
      await fails({ signal: AbortSignal.abort() }, { code: 'ABORTED', effect: 'none' });
      if (name === 'status' || name === 'requestHandler') continue;
      await fails({ timeoutMs: 5 }, { code: 'TIMED_OUT' });
      await fails({ ...patient, signal: AbortSignal.timeout(5) }, { code: 'ABORTED' });
    }
    expect(await readdir(root)).toEqual(['n1']);
  });

  it('can repeat a start, restore or recovery that was abandoned', async () => {
    const root = await temporaryDirectory('limits');
    const port = await reservePorts(1);
    const directory = join(root, 'n1');
    const file = join(root, 'backup');
    const calls = {
      start: (limits: Limits) => start({ id: 'n1', directory, ...listening(port) }, limits),
      verify: (limits: Limits) => verifyBackup(file, limits),
      restore: (limits: Limits) => restore({ file, directory: join(root, 'new'), ids: ['n1'] }, limits),
      recover: (limits: Limits) => recoverQuorum({ directory }, limits),
    };
    for (const call of Object.values(calls)) {
      await expect(call({ timeoutMs: -1 })).rejects.toThrow('timeoutMs is -1');
      await expect(call({ signal: AbortSignal.abort() })).rejects.toMatchObject({
        code: 'ABORTED',
        effect: 'none',
      });
    }
    await expect(start({ id: 'n1', directory, ...patient })).rejects.toThrow('(options, { timeoutMs })');
    expect(await readdir(root)).toEqual([]);
    await abortOnHungDisk(calls.start);
    const late = new AbortController();
    await using node = await calls.start({ signal: late.signal });
    late.abort();
    await node.backup(file, patient);
    await node.close(patient);
    await abortOnHungDisk(calls.restore);
    await calls.restore(patient);
    const before = await recoverQuorum({ directory, dryRun: true });
    await abortOnHungDisk(calls.recover);
    expect(await calls.recover(patient)).toEqual(before);
  });

  it('joins only within its time limit, and only once it has its client port', async () => {
    const directory = await temporaryDirectory('limits');
    const port = await reservePorts(2);
    await using silent = createServer((socket) => socket.on('error', () => {}).resume());
    await once(silent.listen(port, '127.0.0.1'), 'listening');
    const options = {
      id: 'n2',
      directory,
      join: `ws://127.0.0.1:${port}`,
      address: `ws://127.0.0.1:${port + 1}`,
    };
    await expect(start(options, { timeoutMs: 100 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
    if (product === 'embed')
      await expect(start({ ...options, serve: { port } })).rejects.toMatchObject({ code: 'LISTEN_FAILED' });
  });

  it('lets only one of several backups have a name', async () => {
    const root = await temporaryDirectory('limits');
    await using node = await start({ id: 'n1', directory: join(root, 'n1') });
    const backUp = () => node.backup(join(root, 'backup'), patient).catch(({ code }) => code);
    expect((await Promise.all([backUp(), backUp()])).sort()).toEqual(['INVALID_ARGUMENT', undefined]);
    await verifyBackup(join(root, 'backup'));
    expect((await readdir(root)).sort()).toEqual(['backup', 'n1']);
  });

  it('has one code for a busy port, and one for a wrong path', async () => {
    const root = await temporaryDirectory('limits');
    const port = await reservePorts(1);
    await using node = await start({ id: 'n1', directory: join(root, 'n1'), ...listening(port) });
    for (const busy of [listening(port), { peers: { n1: `ws://127.0.0.1:${port}` } }])
      await expect(start({ id: 'n1', directory: join(root, 'other'), ...busy })).rejects.toMatchObject({
        code: 'LISTEN_FAILED',
        retryable: true,
      });
    const file = join(root, 'backup');
    const directory = join(root, 'file', 'below');
    await writeFile(join(root, 'file'), '');
    await node.backup(file, patient);
    for (const call of [
      () => start({ id: 'n1', directory }),
      () => node.backup(directory, patient),
      () => verifyBackup(root),
      () => restore({ file, directory, ids: ['n1'] }),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});
