/** What a client without the token can still cause after its handshake has failed. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { ManualClock } from '@synod/core/memory';
import { sealFrame } from '@synod/integrity';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Handshake } from '../src/mesh/handshake/handshake.js';
import { sealHello, sealRefusal, sealWelcome } from '../src/mesh/handshake/handshake-frames.js';
import { helloOfA, linkSettings, RawPeer } from './raw-peer.js';
import { closeNodes, portOf, startNode, type TestNode, urlOf } from './test-node.js';

afterEach(closeNodes);

const token = 'a token of enough bytes';
const peers = { a: 'ws://127.0.0.1:1' };
const hello = sealHello(helloOfA({ nonce: new Uint8Array(32) }));
const refusal = sealRefusal({ code: 'WRONG_CERTIFICATE', reason: 'made up' });
/** A masked WebSocket frame without data (RFC 6455 §5.2). */
const emptyMessage = Buffer.of(0x82, 0x80, 0, 0, 0, 0);

async function connectTo(node: TestNode) {
  const tcp = connect(portOf(node), '127.0.0.1');
  onTestFinished(() => void tcp.destroy());
  const rawPeer = new RawPeer(new WebSocket(urlOf(node), { createConnection: () => tcp }));
  await once(rawPeer.socket, 'open');
  return { tcp, rawPeer };
}

it.each([
  ['a malformed hello', new Uint8Array(0)],
  ['a hello without a token', sealHello(helloOfA())],
  ['a refusal', refusal],
  ['a text message', 'text'],
])('the limit on bytes holds after %s', async (_, first) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
  // The clock is not advanced, so no timeout closes the connection.
  const b = await startNode('b', { peers, token, listen: { server, path: '/b' }, clock: new ManualClock() });
  const { rawPeer } = await connectTo(b);
  rawPeer.socket.send(first);
  rawPeer.socket.send(new Uint8Array(1_200_000));
  await rawPeer.closed;
  expect((await accepted).bytesRead).toBeLessThan(200_000);
});

it('only four of the messages in one read are decoded', async () => {
  using receive = vi.spyOn(Handshake.prototype, 'receive');
  const { tcp, rawPeer } = await connectTo(await startNode('b', { peers, token }));
  tcp.write(Buffer.alloc(3000, emptyMessage));
  await rawPeer.closed;
  expect(receive).toHaveBeenCalledTimes(4);
});

it.each(['ping', 'pong'] as const)(
  'a %s counts as a message, because Bun reports no bytes',
  async (frame) => {
    const b = await startNode('b', { peers, token });
    const { rawPeer } = await connectTo(b);
    for (let sent = 0; sent < 5; sent++) rawPeer.socket[frame]();
    await rawPeer.closed;
    expect(b.recorder.events('handshakeFailed')).toMatchObject([
      { reason: 'received more than 4 messages during the handshake' },
    ]);
  },
);

it('neither limit applies to the batches that arrive in one read with the welcome', async () => {
  const b = await startNode('b', { peers });
  const { tcp, rawPeer } = await connectTo(b);
  rawPeer.socket.send(sealHello(helloOfA()));
  await rawPeer.frame(1);
  tcp.cork();
  rawPeer.socket.send(sealWelcome(linkSettings));
  for (let batch = 0; batch < 1000; batch++) rawPeer.socket.send(sealFrame(Uint8Array.of(4, 0, 0)));
  tcp.uncork();
  await expect.poll(() => b.recorder.payloads.length).toBe(1000);
  expect(b.transport.connected()).toEqual(['a']);
});

it.each([
  ['instead of a hello', [refusal]],
  ['instead of a proof', [hello, refusal]],
  ['after its own', [sealHello(helloOfA()), refusal]],
])('a listener does not quote a refusal that arrives %s', async (_, messages) => {
  const b = await startNode('b', { peers, token });
  const { rawPeer } = await connectTo(b);
  for (const message of messages) rawPeer.socket.send(message);
  await b.recorder.until(() => b.recorder.events('refused').some(({ by }) => by === 'peer'));
  expect(JSON.stringify(b.recorder.calls)).not.toMatch(/made up|WRONG_CERTIFICATE/);
});

it('a listener does not quote a close frame that arrives before the proof', async () => {
  const b = await startNode('b', { peers, token });
  const { rawPeer } = await connectTo(b);
  rawPeer.socket.send(hello);
  rawPeer.socket.close(4001, 'made up');
  await b.recorder.until(() => b.recorder.events('handshakeFailed').length > 0);
  expect(b.recorder.events('handshakeFailed')[0]?.reason).toBe('the peer closed the connection (4001)');
});
