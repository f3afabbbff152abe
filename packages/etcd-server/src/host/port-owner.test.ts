import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { askPortOwner } from './port-owner.js';

it('does not wait for a server that has answered with status 101', async () => {
  const server = createServer((_, response) => {
    response.writeHead(101, { connection: 'upgrade', upgrade: 'websocket' }).end();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await askPortOwner('127.0.0.1', port, '.')).toBe('unknown');
});
