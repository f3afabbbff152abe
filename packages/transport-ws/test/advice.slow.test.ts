/** Follows the documentation's advice on access and buffers, with restarts, broken connections and concurrent calls. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer, request, type ServerOptions } from 'node:https';
import { FaultProxy, reservePorts } from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { createAuthority, issueCertificate } from '../src/certificates.js';
import { connectTls, type TransportTls } from '../src/index.js';
import { bytesOf, closeNodes, portOf, startNode, type TestNode, untilDown, untilUp } from './test-node.js';

afterEach(closeNodes);

const old = 'the old token of enough bytes';
const young = 'the new token of enough bytes';

async function expectRefused({ recorder, transport }: TestNode, code = 'UNAUTHENTICATED'): Promise<void> {
  await recorder.until(() => recorder.all('refusedByPeer').length + recorder.all('peerUp').length > 0);
  expect(recorder.all('refusedByPeer')[0]).toMatchObject({ refusal: { code } });
  await transport.close();
}

it.each(['ab', 'ba'])('a token is changed in three rounds of restarts in the order %s', async (order) => {
  const port = await reservePorts(2);
  const peers = { a: `ws://127.0.0.1:${port}`, b: `ws://127.0.0.1:${port + 1}` };
  const start = (id: string, token: readonly string[]) =>
    startNode(id, { peers, token, listen: { port: id === 'a' ? port : port + 1 } });
  const nodes = { a: await start('a', [old]), b: await start('b', [old]) };
  for (const token of [[old, young], [young, old], [young]])
    for (const id of order === 'ab' ? (['a', 'b'] as const) : (['b', 'a'] as const)) {
      await nodes[id].transport.close();
      nodes[id] = await start(id, token);
      await nodes[id].transport.waitForPeer(id === 'a' ? 'b' : 'a');
    }
  await nodes.a.transport.close();
  await expectRefused(await start('a', [old]));
});

it('a token protects a path that a proxy publishes, also after a restart of the node', async () => {
  const port = await reservePorts();
  const server = createServer().listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const proxy = await FaultProxy.start(`ws://127.0.0.1:${port}`);
  onTestFinished(() => proxy.close());
  const peers = { a: 'ws://127.0.0.1:1', b: `${proxy.url}/peers` };
  const start = () => startNode('b', { peers, token: young, listen: { server, path: '/peers' } });
  let b = await start();
  const a = await startNode('a', { peers, token: young });
  for (let round = 0; round < 2; round++) {
    await untilUp(a, 'b');
    await expectRefused(await startNode('a', { peers }));
    await expectRefused(await startNode('a', { peers, token: old }));
    await b.transport.close();
    await untilDown(a, 'b');
    b = await start();
  }
});

it('acceptsCertificate keeps out other certificates of the authority, also after a renewal', async () => {
  const authority = createAuthority({ name: 'authority', days: 1 });
  const tlsOf = (name: string): TransportTls => ({
    ...issueCertificate(authority, { dnsNames: [name], days: 1 }),
    ca: authority.cert,
    acceptsCertificate: ({ subject }, peer) => subject === `CN=host-of-${peer}`,
  });
  const b = await startNode('b', { peers: { a: 'wss://127.0.0.1:1' }, tls: tlsOf('host-of-b') });
  const peers = { b: `wss://127.0.0.1:${portOf(b)}` };
  for (let round = 0; round < 2; round++) {
    // The default rule would accept this certificate.
    await expectRefused(await startNode('a', { peers, tls: tlsOf('a') }), 'WRONG_CERTIFICATE');
    const a = await startNode('a', { peers, tls: tlsOf('host-of-a') });
    await a.transport.waitForPeer('b');
    await a.transport.close();
    b.transport.renewTls(tlsOf('host-of-b'));
  }
});

it('a request through connectTls reaches no other server that takes over the port', async () => {
  const authority = createAuthority({ name: 'authority', days: 1 });
  const foreign = createAuthority({ name: 'authority', days: 1 });
  const tlsOf = (name: string, signer = authority): TransportTls => ({
    ...issueCertificate(signer, { dnsNames: [name], days: 1 }),
    ca: authority.cert,
  });
  const port = await reservePorts();
  const createConnection = () => connectTls(`wss://127.0.0.1:${port}`, tlsOf('a'), { peer: 'b' });
  const ask = () =>
    new Promise((resolve) => request({ createConnection }, resolve).on('error', resolve).end());
  const requestCounts: number[] = [];
  for (const tls of [tlsOf('b'), tlsOf('c'), tlsOf('b', foreign), tlsOf('b')]) {
    let requests = 0;
    const server = createTlsServer(tls as ServerOptions, (_, response) => response.end(`${++requests}`));
    await once(server.listen(port, '127.0.0.1'), 'listening');
    await Promise.all([ask(), ask()]);
    server.closeAllConnections();
    await once(server.close(), 'close');
    requestCounts.push(requests);
  }
  expect(requestCounts).toEqual([2, 0, 0, 2]);
});

it('concurrent calls get their own answers from copies of a reused buffer, also after a restart', async () => {
  const peers = { a: 'ws://127.0.0.1:1', b: `ws://127.0.0.1:${await reservePorts()}` };
  const a = await startNode('a', { peers });
  const reused = new Uint8Array(1);
  const questions = [...'0123456789'].map(bytesOf);
  for (let start = 0; start < 2; start++) {
    const b = await startNode('b', { peers, listen: { port: Number(new URL(peers.b).port) } });
    b.transport.handle('echo', ({ payload }) => {
      reused.set(payload);
      return new Uint8Array(reused);
    });
    await untilUp(a, 'b');
    const answers = await Promise.all(questions.map((question) => a.transport.call('b', 'echo', question)));
    expect(answers.map((answer) => new Uint8Array(answer))).toEqual(questions);
    await b.transport.close();
    await untilDown(a, 'b');
  }
});
