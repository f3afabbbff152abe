/** Tests a cluster with a low limit of file descriptors and clients that open as many connections as possible. */
import * as net from 'node:net';
import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';

const descriptors = 160;
const sockets: net.Socket[] = [];

let cluster: ClusterProcess;

beforeAll(async () => {
  // Frequent snapshots and new segments, each of which needs a descriptor.
  cluster = await ClusterProcess.start({ descriptorsMax: descriptors, args: ['--snapshot-entries', '20'] });
});

afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await cleanUp();
});

/** Opens a connection, sends one request, and keeps the connection open. */
async function holdConnection(url: string): Promise<void> {
  const { hostname, port } = new URL(url);
  const socket = net.connect(Number(port), hostname);
  sockets.push(socket);
  socket.on('error', () => {});
  await new Promise<void>((resolve) => {
    socket.once('data', () => resolve()).once('close', () => resolve());
    socket.write('GET /v1/health HTTP/1.1\r\nhost: localhost\r\n\r\n');
  });
}

it('nodes can write their logs and serve other clients while many connections are open', async () => {
  const pids = await cluster.pids();
  const urls = (await cluster.cluster()).nodes.map(({ url }) => url);
  for (const url of [...urls, cluster.gatewayUrl])
    for (let count = 0; count < 2 * descriptors; count += 20)
      await Promise.all(Array.from({ length: 20 }, () => holdConnection(url)));
  for (let count = 0; count < 100; count++) await cluster.put('key', String(count));
  expect(await cluster.get('key')).toBe('99');
  expect(await cluster.pids()).toEqual(pids);
  for (const id of ['n1', 'n2', 'n3']) {
    const { clients } = await cluster.status(id);
    expect(clients.connections).toBeLessThan(descriptors - 60);
    expect(clients.refusals.CONNECTION_CROWDED_OUT).toBeGreaterThan(0);
  }
});
