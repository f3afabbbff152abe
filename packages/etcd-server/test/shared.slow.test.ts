/** Several calls of `embedShared` in this process. */
import { existsSync, readdirSync, symlinkSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/etcd-client';
import { applicationOptionNames, settingTable } from '@synod/node/internal';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { openEmbeddedStore, openSharedStore } from '../src/host/embedded-store.js';
import { SharedLeases } from '../src/host/shared-leases.js';

vi.mock('node:fs/promises', { spy: true });
afterAll(cleanUp);
afterEach(() => void vi.restoreAllMocks());
const patience = { timeout: 10_000 };
const newOptions = async () => ({
  id: 'n1',
  directory: await temporaryDirectory('shared'),
  serve: { port: await reservePorts() },
});

it('takes the node over with the options and the working directory of the call', async () => {
  const { directory, serve } = await newOptions();
  const elsewhere = await temporaryDirectory('shared');
  const options = {
    id: 'n1',
    directory: 'data',
    serve,
    backupDirectory: 'backups',
    monitoring: { record: { directory: 'records' } },
  };
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(directory);
  await using first = await openSharedStore(options);
  await using second = await openSharedStore(options);
  await first.client.keys('k/').put('a', 1);
  cwd.mockReturnValue(elsewhere);
  serve.port = 0;
  await first.close();
  expect(await second.client.keys('k/').get('a')).toMatchObject({ value: 1 });
  expect(readdirSync(elsewhere)).toEqual([]);
});

it('refuses a local client without the token, also after the node has moved', async () => {
  const { serve, ...rest } = await newOptions();
  const options = { ...rest, serve: { ...serve, token: 'a-secret-of-this-test' } };
  await using first = await openSharedStore(options);
  await using second = await openSharedStore(options);
  await using intruder = connect(`http://127.0.0.1:${serve.port}`);
  for (const owner of [first, second]) {
    await owner.client.keys('k/').get('a');
    await expect(intruder.keys('k/').get('a')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await owner.close();
  }
});

it('closes its node if the start is aborted in its last step', async () => {
  const options = await newOptions();
  const starting = new AbortController();
  vi.spyOn(SharedLeases.prototype, 'register').mockImplementationOnce(async () => starting.abort());
  await expect(openSharedStore(options, starting.signal)).rejects.toThrow('aborted');
  await using next = await openSharedStore(options);
  expect(next.store).toBeDefined();
});

it('refuses wrong options while another call runs the node', async () => {
  const options = await newOptions();
  await using _first = await openSharedStore(options);
  await vi.waitUntil(() => existsSync(join(options.directory, 'members.json')), patience);
  for (const [wrong, message] of [
    [{ id: 'n2' }, 'is the directory of n1'],
    [{ cluster: 'other' }, 'belongs to cluster synod'],
    [{ engine: 'paxos' }, 'raft wrote the log'],
    [{ peers: { n2: 'ws://127.0.0.1:2' } }, 'no address for n1'],
    [{ peers: { n1: 'ws://127.0.0.1:1', n2: 'nonsense' } }, 'the address of n2'],
  ] as const)
    await expect(openSharedStore({ ...options, ...wrong })).rejects.toThrow(message);
});

it('refuses the port of a node with another directory, but not another path of its own', async () => {
  const [production, staging] = [await newOptions(), await newOptions()];
  await (await openSharedStore(staging)).close();
  await using _first = await openSharedStore(production);
  await expect(openSharedStore({ ...staging, serve: production.serve })).rejects.toThrow('a port of its own');
  const link = join(staging.directory, 'link');
  symlinkSync(production.directory, link, 'junction');
  await using second = await openSharedStore({ ...production, directory: link });
  expect(second.store).toBeUndefined();
});

it('closes its client when a node with another directory takes the port later', async () => {
  const [production, staging] = [await newOptions(), await newOptions()];
  // It has the directory but not the port, so the next call can only wait.
  await using _first = await openEmbeddedStore({ id: 'n1', directory: production.directory });
  await using waiting = await openSharedStore(production);
  await using _other = await vi.waitFor(
    () => openEmbeddedStore({ ...staging, serve: production.serve }),
    patience,
  );
  const read = () => waiting.client.keys('k/').get('a');
  await vi.waitFor(() => expect(read()).rejects.toMatchObject({ code: 'CLOSED' }), patience);
});

it('has one file for a process, and polls neither the port nor the directory', async () => {
  const options = await newOptions();
  await using _first = await openSharedStore(options);
  await using _second = await openSharedStore(options);
  await (await openSharedStore(options)).close();
  expect(readdirSync(join(options.directory, 'clients'))).toHaveLength(1);
  const spies = [vi.spyOn(Socket.prototype, 'connect'), vi.mocked(readdir)];
  await vi.waitFor(async () => {
    for (const spy of spies) spy.mockClear();
    await sleep(600);
    for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  }, patience);
});

it('gives options that are undefined their defaults, so its client has the token of the port', async () => {
  const options = await newOptions();
  const names = [...applicationOptionNames, ...Object.keys(settingTable.store)];
  await using store = await openSharedStore({
    ...Object.fromEntries(names.map((name) => [name, undefined])),
    ...options,
    serve: {
      ...options.serve,
      token: 'a-secret-of-this-test',
      host: undefined,
      url: undefined,
      tls: undefined,
    },
    client: { token: undefined, timeoutMs: undefined, onWarning: undefined },
    monitoring: { url: undefined, record: undefined, traces: undefined },
  });
  expect(await store.client.keys('k/').get('a', { timeoutMs: 20_000.5, signal: undefined })).toBeUndefined();
});
