/** The diagnosis learns of failures and waits of remote callers that no error status shows. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTls } from 'node:tls';
import { afterReading } from '@synod/etcd-client/internal/wire';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { connect, type EmbedOptions, embed } from '../src/index.js';
import { jsonClient } from './support/clients.js';

afterAll(cleanUp);
const patience = { timeout: 25_000, interval: 200 };

async function start(options: Partial<EmbedOptions> = {}) {
  const store = await embed({
    id: 'n1',
    directory: await temporaryDirectory('callers'),
    serve: { port: 0 },
    ...options,
  });
  onTestFinished(() => store.close());
  const { endpoint = '' } = store;
  const history = async () => (await store.explain()).history.map(({ fact }) => fact).join('\n');
  const reported = (fact: RegExp) => expect.poll(history, patience).toMatch(fact);
  return { store, history, endpoint, call: jsonClient({ endpoint }), reported };
}

it('reports a waiter without a time limit, but neither candidates nor the holders of a semaphore', async () => {
  const { endpoint, reported } = await start();
  await using client = connect(endpoint);
  const untilEnd = ({ signal }: { signal: AbortSignal }) => once(signal, 'abort');
  // Only one lock is described, which would be one of these, because they are older.
  for (const _ of [1, 2]) void client.lead('chief', untilEnd);
  await using _first = await client.lock('pool', { limit: 2 });
  await using _second = await client.lock('pool', { limit: 2 });
  await using _held = await client.lock('orders', { value: 'worker-1' });
  client.withLock('orders', () => {}).catch(() => {});
  await reported(/"orders" has been held by worker-1.*first of 1 /);
});

it('reports a waiter of the service Lock', async () => {
  const { call, reported } = await start();
  await call('lock/lock', { name: btoa('orders') });
  const waiter = call.send('lock/lock', { name: btoa('orders') }).on('error', () => {});
  await reported(/"orders" has been held/);
  waiter.destroy();
});

it("reports a waiter that behaves like the mutex of etcd's Go client", async () => {
  const { call, reported } = await start();
  for (const ID of [1, 2]) {
    await call('lease/grant', { ID, TTL: 60 });
    await call('kv/put', { key: btoa(`orders/${ID}`), lease: ID });
  }
  await call.stream('watch', { create_request: { key: btoa('orders/1') } });
  await reported(/"orders" has been held by lease 1/);
});

it('reports such a waiter behind a lock of Synod, and names the process of the holder', async () => {
  const { store, call, reported } = await start();
  await using _held = await store.client.lock('other');
  const [own] = await Array.fromAsync(store.client.keys('other/', 'bytes').list());
  // A copy of its key has no watch of its own, like that of a holder that has died.
  for (const [ID, value] of [own?.value ?? [], []].entries()) {
    await call('lease/grant', { ID: ID + 1, TTL: 60 });
    await call('kv/put', {
      key: btoa(`orders/${ID + 1}`),
      value: Buffer.from(value).toString('base64'),
      lease: ID + 1,
    });
  }
  await call.stream('watch', { create_request: { key: btoa('orders/1') } });
  await reported(new RegExp(`"orders" has been held by \\S+:${process.pid} `));
});

it('reports waiters that give up after half a second', async () => {
  const { store, history } = await start();
  await using _held = await store.client.lock('orders');
  const giveUp = () => store.client.lock('orders', { timeoutMs: 500 }).then(() => 'acquired', history);
  await expect.poll(giveUp, patience).toMatch(/"orders" has been held by .* others leave its queue/);
});

it('reports a lock that expires, and the late renewal', async () => {
  const { call, reported } = await start();
  do await call('lease/grant', { ID: 7, TTL: 2 });
  while ((await call('lock/lock', { name: btoa('orders'), lease: 7 })).key === undefined);
  await reported(/LEASE_LOST.*lease 7.*"orders"/);
  await call('lease/keepalive', { ID: 7 });
  await reported(/lease 7 was renewed too late/);
});

it('counts work that has failed, but no other warning of the client', async () => {
  const { store, history, reported } = await start({ client: { onWarning: () => {} } });
  const startJob = () => store.client.schedule('mail', '0 0 1 1 *', () => {});
  await startJob();
  // Warns that it replaces the first.
  await startJob();
  expect(await history()).not.toContain('JOB_FAILED');
  void store.client.lead('mailer', () => Promise.reject(new Error('no server')));
  await reported(/JOB_FAILED.*no server/);
});

it('reports a connection that uses all its streams', async () => {
  const { endpoint, reported } = await start({ streamsMax: 1 });
  const session = connectHttp2(endpoint).on('error', () => {});
  onTestFinished(() => afterReading(() => session.destroy()));
  session
    .request({ ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' })
    .on('error', () => {});
  await reported(/TOO_MANY_STREAMS.*127.0.0.1/);
});

it('names the address of a client whose certificate is refused, and the reason', async () => {
  const issue = () => {
    const authority = createAuthority({ name: 'other', days: 90 });
    return { ...issueCertificate(authority, { dnsNames: ['n1'], days: 90 }), ca: authority.cert };
  };
  const { endpoint, reported } = await start({ serve: { port: 0, tls: issue() } });
  const port = Number(new URL(endpoint).port);
  const socket = connectTls({ host: '127.0.0.1', port, ...issue(), rejectUnauthorized: false });
  socket.on('error', () => {}).resume();
  await reported(/TLS_FAILED.*no trusted authority.*client 127.0.0.1/);
});

it('reports a client that refuses the certificate without an alert', async () => {
  const { cert, key } = issueCertificate(createAuthority({ name: 'other', days: 90 }), {
    dnsNames: ['n1'],
    days: 90,
  });
  const { endpoint, reported } = await start({ serve: { port: 0, tls: { cert, key } } });
  await once(connectTls({ host: '127.0.0.1', port: Number(new URL(endpoint).port) }), 'error');
  await reported(/TLS_FAILED/);
});
