import { once } from 'node:events';
import { chmodSync, copyFileSync, readFileSync, statSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { cleanUp, needs, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { openSharedStore } from '../embedded/embedded-store.js';
import { connectToNode, publishAccess } from './shared-access.js';

afterAll(cleanUp);
const fileOf = (directory: string) => join(directory, 'shared-port');
const noNode = 'no process serves the node';

async function openShared() {
  const directory = await temporaryDirectory('shared');
  const shared = await openSharedStore({ id: 'n1', directory });
  onTestFinished(() => shared.close());
  return { shared, directory, port: Number.parseInt(readFileSync(fileOf(directory), 'utf8'), 10) };
}

/** Returns all bytes that arrive on a socket until it closes. */
async function received(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await new Promise((resolve) =>
    socket
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('error', () => {})
      .on('close', resolve),
  );
  return Buffer.concat(chunks);
}

it('closes a connection that returns the proof of the node as its own, before HTTP/2 begins', async () => {
  const socket = connect((await openShared()).port, '127.0.0.1');
  socket.once('data', (answer: Buffer) => socket.write(answer.subarray(32))).write(Buffer.alloc(32));
  expect(await received(socket)).toHaveLength(64);
});

it('sends only a nonce to another program that has the port in the file', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const directory = await temporaryDirectory('shared');
  await publishAccess(directory, (server.address() as AddressInfo).port);
  const refused = expect(connectToNode(directory, new AbortController().signal)).rejects.toThrow(noNode);
  const [socket] = (await once(server, 'connection')) as [Socket];
  socket.write(Buffer.alloc(64));
  expect(await received(socket)).toHaveLength(32);
  await refused;
});

it('does not connect a copy of the directory to the node of the original', async () => {
  const { directory } = await openShared();
  const copy = await temporaryDirectory('shared');
  copyFileSync(fileOf(directory), fileOf(copy));
  const { signal } = new AbortController();
  (await connectToNode(directory, signal)).destroy();
  await expect(connectToNode(copy, signal)).rejects.toThrow(noNode);
});

it('serves its processes while many other connections stay silent', async () => {
  const { shared, port } = await openShared();
  const silent = Array.from({ length: 100 }, () =>
    connect(port, '127.0.0.1')
      .on('error', () => {})
      .resume(),
  );
  await expect.poll(() => silent.filter(({ closed }) => closed).length).toBeGreaterThanOrEqual(36);
  await shared.client.keys('').put('a', 1);
  await shared.close();
  await expect.poll(() => silent.every(({ closed }) => closed)).toBe(true);
});

it(...needs('POSIX', 'overwrites the file in place with a new secret, for its owner only'), async () => {
  const directory = await temporaryDirectory('shared');
  const first = await publishAccess(directory, 50_000);
  const { ino, size } = statSync(fileOf(directory));
  chmodSync(fileOf(directory), 0o644);
  expect((await publishAccess(directory, 1024)).secret).not.toBe(first.secret);
  expect(statSync(fileOf(directory))).toMatchObject({ ino, size, mode: 0o100600 });
});
