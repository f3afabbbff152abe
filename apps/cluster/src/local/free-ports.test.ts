import * as net from 'node:net';
import { reservePorts } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { choosePorts } from './free-ports.js';

const servers: net.Server[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) await new Promise((resolve) => server.close(resolve));
});

async function occupy(port: number): Promise<void> {
  const server = net.createServer();
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
}

describe('the ports of a cluster', () => {
  it('are all different', async () => {
    const { gateway, clients, peers } = await choosePorts('127.0.0.1', 9, 0, true);
    expect(new Set([gateway, ...clients, ...peers]).size).toBe(19);
  });

  it('are adjacent, unless one of them is in use', async () => {
    const { gateway: base } = await choosePorts('127.0.0.1', 1, 0, true);
    const adjacent = await choosePorts('127.0.0.1', 3, base, false);
    await occupy(adjacent.gateway);
    const next = await choosePorts('127.0.0.1', 3, base, false);
    expect(next.gateway).not.toBe(adjacent.gateway);
  });

  it('a requested port is never replaced by another one', async () => {
    const port = await reservePorts();
    await occupy(port);
    await expect(choosePorts('127.0.0.1', 3, port, true)).rejects.toThrow(
      `port ${port} on 127.0.0.1 is in use`,
    );
    const other = await reservePorts(60);
    await occupy(other + 1);
    expect((await choosePorts('127.0.0.1', 3, other, true)).gateway).toBe(other);
  });
});
