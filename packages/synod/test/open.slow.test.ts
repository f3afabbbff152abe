/** Nodes on the real disk and network, in one process. */

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reserveAddress } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { open } from '../src/index.js';
import { locks } from './support/locks.js';

let directory = '';

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'synod-open-'));
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const request = { name: 'db', owner: 'a', ttlMs: 60_000 };

it('a single node needs no addresses, and finds its state after a restart', async () => {
  const first = await open({ machine: locks, id: 'n1', directory });
  const lock = await first.commands.acquire(request);
  await first.close();
  await expect(first.commands.acquire(request)).rejects.toMatchObject({ code: 'CLOSED', effect: 'none' });

  await using second = await open({ machine: locks, id: 'n1', directory });
  expect(await second.read((state) => Object.fromEntries(state.held))).toEqual({
    db: { owner: 'a', token: lock.token },
  });
  expect(await second.commands.acquire({ ...request, owner: 'b' })).toMatchObject({ granted: false });
});

it('a node that other machines can reach needs a token for peers', async () => {
  const opened = (options: object) => open({ machine: locks, id: 'n1', directory, ...options });
  const everywhere = { host: '0.0.0.0', port: 0 };
  const refusal = (remedy: string) => ({ code: 'UNPROTECTED', message: expect.stringContaining(remedy) });
  await expect(opened({ listen: everywhere })).rejects.toMatchObject(refusal('set token'));
  for (const name of ['token', 'tls']) {
    await expect(opened({ listen: everywhere, [name]: undefined })).rejects.toMatchObject(
      refusal('set token'),
    );
    await expect(opened({ listen: everywhere, [name]: false })).rejects.toThrow(`${name} is false`);
  }
  // A reverse proxy may publish a server on loopback.
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  await expect(opened({ listen: { server, path: '/synod' } })).rejects.toMatchObject(refusal('set token'));
});

it('peers and operators share the server of the application', async () => {
  const token = 'a-secret-of-this-test-cluster';
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const address = `ws://${host}/synod`;
  await using first = await open({
    machine: locks,
    id: 'n1',
    directory: join(directory, 'n1'),
    address,
    listen: { server, path: undefined },
    token,
  });
  const operators = await first.requestHandler({ token, path: '/ops' });
  server.on('request', (incoming, response) =>
    operators(incoming, response, () => response.end('application')),
  );
  // The smaller id opens the connection, so a0 connects to the shared server.
  const own = `ws://${await reserveAddress()}`;
  await using second = await open({
    machine: locks,
    id: 'a0',
    directory: join(directory, 'a0'),
    address: own,
    join: address,
    token,
  });

  await first.commands.acquire(request);
  expect(await second.read((state) => state.held.get('db')?.owner)).toBe('a');
  expect((await fetch(`http://${host}/ops/v1/health`)).status).toBe(200);
  expect(await (await fetch(`http://${host}/shop`)).text()).toBe('application');
});

it('a node that waits for others says so', async () => {
  const peers = { n1: 'ws://127.0.0.1:0', n2: 'ws://127.0.0.1:1', n3: 'ws://127.0.0.1:1' };
  await using node = await open({ machine: locks, id: 'n1', directory, peers });
  await expect(node.commands.acquire(request, { timeoutMs: 100 })).rejects.toMatchObject({
    effect: 'none',
    message: expect.stringMatching(/acquire was not answered within 100 ms.*Start the other nodes/),
  });
});

it('wrong options are refused with an error that names them', async () => {
  const first = await open({ machine: locks, id: 'n1', directory });
  await first.commands.acquire(request);
  await first.close();
  const opened = (options: object) =>
    open({ machine: locks, id: 'n1', directory, ...options }).then((node) => node.close());
  const unlisted = {
    directory: join(directory, 'new'),
    address: 'ws://127.0.0.1:0',
    peers: { n2: 'ws://127.0.0.1:1' },
  };
  await expect(opened(unlisted)).rejects.toThrow(/n1 belongs to no cluster yet, and its peers are n2/);
  await expect(opened({ engine: 'paxos' })).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
  await expect(opened({ peers: { n2: 'ws://127.0.0.1:1' } })).rejects.toThrow(/peers has no address for n1/);
  await expect(opened({ peers: { n1: 'localhost' } })).rejects.toThrow(/must have the form ws:\/\/host:port/);
  await expect(opened({ directory: '' })).rejects.toThrow(/directory is missing/);
  // The directory is free again after each failure.
  await opened({});
});

it('nodes restart without any address, also after wrong addresses were refused', async () => {
  const n1 = `ws://${await reserveAddress()}`;
  const n2 = `ws://${await reserveAddress()}`;
  const openNode = (id: string, options = {}) =>
    open({ machine: locks, id, directory: join(directory, id), ...options });
  {
    await using first = await openNode('n1', { peers: { n1, n2 } });
    await using second = await openNode('n2', { peers: { n1, n2 } });
    await second.commands.acquire(request);
    for (const address of ['ws://host:70000', 'ws://host/?query'])
      await expect(first.members.add('n3', address)).rejects.toThrow(/must have the form/);
  }
  await expect(
    openNode('n1', { peers: { n1, n2: 'ws://127.0.0.1:1' }, cluster: 'other' }),
  ).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
  await using _first = await openNode('n1');
  await using second = await openNode('n2');
  expect(await second.commands.acquire({ ...request, owner: 'b' })).toMatchObject({ granted: false });
});

it('a node that is refused, waits or has failed emits a warning', async () => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => {
    vi.useRealTimers();
    warnings.mockRestore();
  });
  const warned = (text: RegExp) =>
    vi.waitFor(() => expect(warnings.mock.calls.join('\n')).toMatch(text), 10_000);
  const n1 = `ws://${await reserveAddress()}`;
  const n2 = `ws://${await reserveAddress()}`;
  const options = (id: string) => ({
    machine: locks,
    id,
    directory: join(directory, id),
    token: id.repeat(8),
  });
  await using _second = await open({ ...options('n2'), peers: { n1, n2 } });
  await using _first = await open({ ...options('n1'), peers: { n1, n2 } });
  await warned(/cannot work together.*token/);
  vi.advanceTimersByTime(5000);
  await warned(/n1 has no leader: .*Start the other nodes/);
  const alone = await open(options('n3'));
  await alone.commands.acquire(request);
  await alone.close();
  await using failing = await open({ ...options('n3'), machine: { ...locks, version: 2 } });
  await expect(failing.failed).rejects.toThrow('version 1');
  await warned(/n3 has stopped: .*version 1/);
});
