import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as net from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Fault } from '../rest/fault-documents.js';
import { wrapSockets } from './faulty-sockets.js';
import { faultsOfNode } from './node-faults.js';

const { connect } = net.Socket.prototype;
const server = net.createServer({ allowHalfOpen: true });
let port: number;
let faults: Fault[];

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  port = (server.address() as net.AddressInfo).port;
  wrapSockets((to) =>
    faultsOfNode('n1', faults, new Map([['n2', port]])).links.find((link) => link.port === to),
  );
});

afterAll(() => {
  net.Socket.prototype.connect = connect;
  server.close();
});

async function connectPair(): Promise<Record<'n1' | 'n2', net.Socket>> {
  const n1 = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  const [n2] = await once(server, 'connection');
  return { n1, n2 };
}

it('passes more than a window of bytes unchanged over a slow link, in both directions', async () => {
  faults = [{ type: 'delay', nodes: ['n1', 'n2'], amount: 20 }];
  const { n1, n2 } = await connectPair();
  const chunks = Array.from({ length: 400 }, () => randomBytes(10_000));
  n2.pipe(n2);
  Readable.from(chunks).pipe(n1);
  expect((await buffer(n1)).equals(Buffer.concat(chunks))).toBe(true);
});

it.each([
  ['n1', 'n2'],
  ['n2', 'n1'],
] as const)('holds only what %s sends to %s during a one-way cut', async (from, to) => {
  faults = [];
  const sockets = await connectPair();
  faults = [{ type: 'cut-one-way', nodes: [from, to] }];
  const held = once(sockets[to], 'data');
  sockets[from].end('held');
  sockets[to].end('passed');
  expect(String(await once(sockets[from], 'data'))).toBe('passed');
  expect(await Promise.race([held, setTimeout(50, 'nothing')])).toBe('nothing');
  faults = [];
  expect(String(await held)).toBe('held');
});

it('opens no connection across a partition, but within one side', async () => {
  faults = [{ type: 'partition', nodes: ['n2', 'n3'] }];
  const pair = connectPair();
  expect(await Promise.race([pair, setTimeout(50, 'nothing')])).toBe('nothing');
  faults = [{ type: 'partition', nodes: ['n1', 'n2'] }];
  for (const socket of Object.values(await pair)) socket.destroy();
});
