import type { ServerResponse } from 'node:http';
import * as net from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type HttpHandler, HttpServer, json } from '@synod/etcd-server/internal/http';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { bodyOf, NodeClient } from './node-client.js';

const resources: { close(): unknown }[] = [];

afterEach(async () => {
  for (const each of resources.splice(0)) await each.close();
});

function clientOf(port: number): NodeClient {
  const client = new NodeClient(`http://127.0.0.1:${port}`, 2);
  resources.push(client);
  return client;
}

/** Starts a server that only calls a function with each connection. */
async function listen(onConnection: (socket: net.Socket) => void): Promise<number> {
  const server = net.createServer((socket) => {
    socket.on('error', () => {});
    onConnection(socket);
  });
  resources.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

const put = { method: 'PUT', target: '/v1/kv/a', body: Buffer.from('b'), timeoutMs: 60_000 };

const authority = createAuthority({ name: 'test', days: 1 });
const ca = Buffer.from(authority.cert);

function issue(by = authority): { readonly cert: Buffer; readonly key: Buffer } {
  const pair = issueCertificate(by, { dnsNames: ['localhost'], days: 1 });
  return { cert: Buffer.from(pair.cert), key: Buffer.from(pair.key) };
}

describe('a request to a server', () => {
  it.each([
    [
      'whose certificate is not trusted by the client',
      { ca: Buffer.from(createAuthority({ name: 'other', days: 1 }).cert), ...issue() },
    ],
    ['that requires a client certificate', { ca }],
  ])('%s has no effect', async (_name, security) => {
    const route = { method: 'PUT', path: '/*', access: 'client', handler: () => json({}) } as const;
    const server = new HttpServer([route], {}, { tls: { ...issue(), ca } });
    resources.push({ close: () => server.close(0) });
    const client = new NodeClient(
      `https://localhost:${await server.listen({ host: 'localhost', port: 0 })}`,
      2,
      security,
    );
    resources.push(client);
    await expect(client.send(put)).rejects.toMatchObject({ code: 'NODE_UNREACHABLE', effect: 'none' });
  });

  it('that answers with status 101 fails without a timeout', async () => {
    const answer = 'HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
    const port = await listen((socket) => socket.once('data', () => socket.write(answer)));
    const sent = clientOf(port).send({ ...put, timeoutMs: undefined });
    await expect(sent).rejects.toMatchObject({ code: 'NODE_UNREACHABLE', effect: 'unknown' });
  });

  it('whose certificate is that of another host is not sent', async () => {
    const handler = vi.fn(() => json({}));
    const route = { method: 'PUT', path: '/*', access: 'client', handler } as const;
    const server = new HttpServer([route], {}, { tls: issue() });
    resources.push({ close: () => server.close(0) });
    const port = await server.listen({ host: '127.0.0.1', port: 0 });
    const client = new NodeClient(`https://127.0.0.1:${port}`, 2, { ca });
    resources.push(client);
    await expect(client.send(put)).rejects.toThrow(/altnames/);
    expect(handler).not.toHaveBeenCalled();
  });

  it('uses a renewed client certificate, and keeps the old one if the new one is invalid', async () => {
    const next = createAuthority({ name: 'next', days: 1 });
    const route = { method: 'PUT', path: '/*', access: 'client', handler: () => json({}) } as const;
    const own = issue();
    const server = new HttpServer([route], {}, { tls: { ...own, ca } });
    resources.push({ close: () => server.close(0) });
    const client = new NodeClient(
      `https://localhost:${await server.listen({ host: 'localhost', port: 0 })}`,
      2,
      {
        ca,
        ...issue(),
      },
    );
    resources.push(client);
    const send = async () => (await client.send(put)).status;
    expect(await send()).toBe(200);
    expect(() => client.renew({ ca, cert: issue().cert, key: issue().key })).toThrow();
    expect(await send()).toBe(200);
    server.renew({ ...own, ca: Buffer.from(next.cert) });
    client.renew({ ca, ...issue(next) });
    expect(await send()).toBe(200);
  });
});

describe('a request to a node', () => {
  it('that was never sent, because the connection was refused, has no effect', async () => {
    const port = await listen(() => {});
    resources.splice(0).map((server) => server.close());
    await expect(clientOf(port).send(put)).rejects.toMatchObject({
      code: 'NODE_UNREACHABLE',
      effect: 'none',
    });
  });

  it('whose connection breaks after it was sent has an unknown effect', async () => {
    const port = await listen((socket) => socket.once('data', () => socket.destroy()));
    await expect(clientOf(port).send(put)).rejects.toMatchObject({ effect: 'unknown' });
  });

  it('that times out after it was sent has an unknown effect', async () => {
    // Only the first request is answered. It opens the connection, so that the second is sent at once.
    const answer = 'HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n';
    const client = clientOf(await listen((socket) => socket.once('data', () => socket.write(answer))));
    await client.send({ method: 'GET', target: '/', timeoutMs: put.timeoutMs });
    await expect(client.send({ ...put, timeoutMs: 300 })).rejects.toMatchObject({
      effect: 'unknown',
      message: expect.stringContaining('no response within 300 ms'),
    });
  });

  it('whose response is truncated has an unknown effect', async () => {
    const head = 'HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{"revision"';
    const port = await listen((socket) => socket.once('data', () => socket.end(head)));
    await expect(clientOf(port).send(put)).rejects.toMatchObject({ effect: 'unknown' });
  });

  it('that times out while it waits for a connection has no effect', async () => {
    const port = await listen((socket) => socket.on('data', () => {}).on('end', () => socket.end()));
    const client = clientOf(port);
    const blocking = [client.send({ ...put, timeoutMs: 1_000 }), client.send({ ...put, timeoutMs: 1_000 })];
    await expect(client.send({ ...put, timeoutMs: 300 })).rejects.toMatchObject({ effect: 'none' });
    for (const blocked of blocking) await expect(blocked).rejects.toMatchObject({ effect: 'unknown' });
  });

  it('reuses the connection of the previous one', async () => {
    let connections = 0;
    const server = new HttpServer([{ method: 'GET', path: '/', access: 'client', handler: () => json({}) }]);
    const port = await server.listen({ host: '127.0.0.1', port: 0 });
    const proxy = await listen((socket) => {
      connections += 1;
      socket.pipe(net.connect(port, '127.0.0.1')).pipe(socket);
    });
    const client = clientOf(proxy);
    for (let count = 0; count < 5; count++) {
      expect((await client.send({ method: 'GET', target: '/', timeoutMs: 5_000 })).status).toBe(200);
    }
    expect(connections).toBe(1);
    client.close();
    await server.close(0);
  });
});

it.each(['stalls', 'is reset'])('a download that %s fails without an uncaught exception', async (fault) => {
  let response: ServerResponse | undefined;
  const handler: HttpHandler = (_, outgoing) => {
    response = outgoing;
    outgoing.write('first');
    return 'streamed';
  };
  const server = new HttpServer([{ method: 'GET', path: '/', access: 'client', handler }]);
  onTestFinished(() => server.close(0));
  const client = new NodeClient(`http://127.0.0.1:${await server.listen({ host: '127.0.0.1', port: 0 })}`);
  const incoming = await client.send({ method: 'GET', target: '/', allowsStream: true });
  if (fault === 'is reset') response?.socket?.resetAndDestroy();
  await expect(buffer(Readable.from(bodyOf(incoming, 50)))).rejects.toThrow(/no data received|aborted/);
});
