/** The connection of a client on Node.js: TLS, addresses and its end. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { getCACertificates, setDefaultCACertificates, type TLSSocket } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createAuthority, issueCertificate } from '../src/certificates.js';
import { callItem, createClient, messageOf, openRaw, startClient, startServer } from './test-server.js';

describe('with TLS', () => {
  const authority = createAuthority({ name: 'test authority', days: 1 });

  async function startTlsServer(names: { dnsNames: string[]; ipAddresses?: string[] }) {
    const server = createTlsServer(issueCertificate(authority, { ...names, days: 1 }));
    const serverNames: unknown[] = [];
    server.on('secureConnection', (socket: TLSSocket) => serverNames.push(socket.servername));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    await startServer({ listen: { server, path: '/calls' } });
    const { port } = server.address() as AddressInfo;
    return { serverNames, urlOf: (host: string) => `wss://${host}:${port}/calls` };
  }

  function trustAuthority(): void {
    const before = getCACertificates();
    setDefaultCACertificates([authority.cert]);
    onTestFinished(() => setDefaultCACertificates(before));
  }

  it.each([
    ['localhost', 'localhost'],
    ['127.0.0.1', false],
  ])('a client of %s sends the server name %s, and long values stay intact', async (host, serverName) => {
    trustAuthority();
    const hub = await startTlsServer({ dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] });
    const { call } = await startClient(hub.urlOf(host));
    const values = [10, 5000, 70_000, 300_000, 5000, 300_000].map((length) => randomBytes(length));
    const echoes = await Promise.all(values.map((value) => call('echo', value)));
    expect(echoes.map((echo, at) => values[at]?.equals(echo as Uint8Array))).not.toContain(false);
    expect(hub.serverNames).toEqual([serverName]);
  });

  it('a certificate of an unknown authority, or for another name, is refused', async () => {
    const { urlOf } = await startTlsServer({ dnsNames: ['other'] });
    const start = () => createClient(urlOf('localhost'), { reconnect: false }).client.start();
    await expect(start()).rejects.toThrow(/unable to verify/);
    trustAuthority();
    await expect(start()).rejects.toThrow(/does not match/);
  });
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

it.runIf(hasIpv6)('a client connects to an IPv6 address (needs ::1)', async () => {
  const { url } = await startServer({ listen: { host: '::1', port: 0 } });
  const { call } = await startClient(url);
  expect([url, await call('echo', 1)]).toEqual([expect.stringContaining('[::1]'), 1]);
});

describe('an end that stops reading and then ends its stream', () => {
  /** More than the buffers of the operating system hold. */
  const [count, length] = [40, 500_000];

  it('is lost to the client at once', async () => {
    const hub = await startServer();
    const relay = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
    onTestFinished(() => void relay.close());
    await once(relay, 'listening');
    const { client, call, events } = createClient(`ws://127.0.0.1:${(relay.address() as AddressInfo).port}`);
    const started = client.start();
    const [near] = (await once(relay, 'connection')) as [Socket];
    const far = connect(Number(new URL(hub.url).port), '127.0.0.1');
    onTestFinished(() => void [near.destroy(), far.destroy()]);
    near.pipe(far).pipe(near);
    await started;
    near.unpipe(far).pause();
    const calls = Array.from({ length: count }, () => call('echo', new Uint8Array(length)));
    near.end();
    await expect(Promise.race(calls)).rejects.toMatchObject({ code: 'PEER_LOST' });
    expect(events).toContainEqual(expect.objectContaining({ type: 'down' }));
  });

  it('is lost to the server at once', async () => {
    const hub = await startServer();
    const { socket, tcp } = await openRaw(hub.url, 'ada');
    socket.pause();
    socket.send(messageOf(...Array.from({ length: count }, (_, id) => callItem(id + 1, 'bytes', length))));
    await expect.poll(() => hub.counts.made).toBeGreaterThan(2);
    tcp.end();
    await expect.poll(hub.downs).toEqual(['ada: the connection was lost']);
  });
});
