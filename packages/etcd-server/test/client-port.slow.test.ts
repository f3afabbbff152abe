/** The hardening of the client port, as users of `embed` and `startEtcd` get it. */
import { once } from 'node:events';
import { promises, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import * as net from 'node:net';
import { join } from 'node:path';
import * as tls from 'node:tls';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { openChannels } from '@synod/etcd-client/internal';
import { encodeFrame, methods } from '@synod/etcd-client/internal/wire';
import { memoryPlatform } from '@synod/node';
import { CertificatesInUse, parseSettings } from '@synod/node/internal';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { ClientPort } from '../src/host/client-port.js';
import { StoreHost } from '../src/host/store-host.js';
import { connect, embed, startEtcd, type TlsOptions } from '../src/index.js';
import { jsonClient } from './support/clients.js';

afterAll(cleanUp);

it.each([
  ['embed', async () => embed({ id: 'n1', directory: await temporaryDirectory('port'), serve: { port: 0 } })],
  ['startEtcd', () => startEtcd({ connectionsMax: 1000 })],
])('%s answers a put while 1,100 connections are silent', async (_name, open) => {
  await using store = await open();
  await store.client.keys('').get('a');
  const endpoint = store.endpoint ?? '';
  let closed = 0;
  for (let count = 0; count < 1100; count++) {
    const socket = net.connect(Number(new URL(endpoint).port), '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    await once(
      socket.on('close', () => closed++),
      'connect',
    );
  }
  // This client does not retry.
  expect(await jsonClient({ endpoint })('kv/put', { key: btoa('a') })).toHaveProperty('header');
  await using client = connect(endpoint);
  await client.keys('').put('a', 1);
  await expect.poll(() => closed).toBeGreaterThanOrEqual(100);
});

it('the port and the client each refuse a certificate of another authority, and the client one of another host', async () => {
  const ours = createAuthority({ name: 'ours', days: 1 });
  const theirs = createAuthority({ name: 'theirs', days: 1 });
  const names = { dnsNames: ['n1'], ipAddresses: ['127.0.0.1'], days: 1 };
  const valid = { ...issueCertificate(ours, names), ca: ours.cert };
  const directory = await temporaryDirectory('port');
  await using store = await embed({ id: 'n1', directory, serve: { port: 0, tls: valid } });
  // A channel makes one attempt. In each case only one side has a reason to refuse.
  const errorWith = (change: TlsOptions) =>
    new Promise((resolve) => {
      const [channel] = openChannels(store.endpoint ?? '', { ...valid, ...change });
      onTestFinished(() => channel?.close());
      const method = methods.find((each) => each.method === 'Status') ?? expect.unreachable();
      const request = { method, frame: encodeFrame(method.request, {}), metadata: {} };
      channel?.start(request, { onFrame: () => true, onEnd: (error) => resolve(error?.message) });
    });
  await store.client.keys('').get('a');
  expect(await errorWith({})).toBeUndefined();
  expect(await errorWith(issueCertificate(theirs, names))).toBeDefined();
  expect(await errorWith({ ca: theirs.cert })).toMatch(/certificate/);
  expect(await errorWith({ servername: 'n2' })).toMatch(/n2/);
});

it('the separate addresses for gRPC, HTTP and metrics all use the renewed certificates', async () => {
  const issue = (name: string) => {
    const authority = createAuthority({ name, days: 365 });
    return { ...issueCertificate(authority, { dnsNames: ['n1'], days: 365 }), ca: authority.cert };
  };
  const first = await reservePorts(3);
  const at = (offset: number) => ({ host: '127.0.0.1', port: first + offset });
  const settings = parseSettings({}, 'store');
  const security = { tls: issue('old') };
  const port = new ClientPort('n1', settings, {
    addresses: [at(0)],
    http: [at(1)],
    metrics: [at(2)],
    security,
  });
  const host = new StoreHost({ id: 'n1', settings, port });
  onTestFinished(() => host.close());
  await port.listen();
  const renewed = issue('new');
  const certificates = new CertificatesInUse(() => {});
  onTestFinished(() => certificates.close());
  vi.spyOn(certificates, 'follow').mockImplementation((_use, _tls, renew) => renew?.(renewed));
  const platform = memoryPlatform('n1', new MemoryNetwork(), new MemoryNodeStorage('0'.repeat(32)));
  await host.open({ platform: { ...platform, certificates } });
  for (const offset of [0, 1, 2]) {
    const socket = tls.connect({ ...renewed, ...at(offset), servername: 'n1' });
    await once(socket, 'secureConnect');
    expect(socket.authorized).toBe(true);
    socket.destroy();
  }
});

it('embed reloads the certificates for clients and peers from their files, and warns before they expire', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  // So that a check of the files ends before the next fake timer fires.
  const stat = vi
    .spyOn(promises, 'stat')
    .mockImplementation(
      async (file, options) => statSync(file, { ...options, throwIfNoEntry: true }) as never,
    );
  onTestFinished(() => stat.mockRestore());
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const folder = await temporaryDirectory('port');
  const port = await reservePorts(2);
  const files = { key: join(folder, 'key.pem'), cert: join(folder, 'cert.pem'), ca: join(folder, 'ca.pem') };
  const authority = createAuthority({ name: 'test', days: 3650 });
  const issue = async (days: number) => {
    const pems = { ...issueCertificate(authority, { dnsNames: ['n1'], days }), ca: authority.cert };
    for (const name of ['key', 'cert', 'ca'] as const) await writeFile(files[name], pems[name]);
    return pems;
  };
  const own = await issue(40);
  const servedDays = () =>
    Promise.all(
      [port, port + 1].map(async (each) => {
        const socket = tls.connect({ ...own, host: '127.0.0.1', port: each, servername: 'n1' });
        await once(socket, 'secureConnect');
        const { valid_to } = socket.getPeerCertificate();
        socket.destroy();
        return Math.round((Date.parse(valid_to) - Date.now()) / 86_400_000);
      }),
    );
  await using store = await embed({
    id: 'n1',
    directory: join(folder, 'n1'),
    peers: { n1: `wss://127.0.0.1:${port}` },
    tls: files,
    serve: { port: port + 1, tls: files },
  });
  expect(await servedDays()).toEqual([40, 40]);

  vi.setSystemTime(Date.now() + 15 * 86_400_000);
  vi.advanceTimersByTime(60_000);
  expect(warn).toHaveBeenCalledWith(
    expect.stringMatching(/certificate .* expires within 25 days/),
    expect.anything(),
  );
  expect((await store.status()).problems).toMatchObject(Array(2).fill({ code: 'CERTIFICATE_EXPIRES' }));

  vi.setSystemTime(vi.getRealSystemTime());
  await issue(90);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await servedDays()).toEqual([90, 90]);
  expect((await store.status()).problems).toBeUndefined();
});
