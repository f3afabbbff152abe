/** A server and its clients on simulated sockets, in virtual time. */
import { randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { InvalidArgumentError } from '@synod/core';
import { expect, it, onTestFinished, vi } from 'vitest';
import { decodeHeartbeat, encodeHeartbeat, type Phase } from '../src/stream/heartbeat.js';
import { type DeliveryStream, udpServer, udpStream } from '../src/stream/index.js';
import { after, useVirtualTime, wait } from './stream-link.js';
import { expectUploads, port, start } from './udp-network.js';

useVirtualTime();

const echo = (stream: DeliveryStream) => stream.pipe(stream);
const heartbeat = (phase: Phase, from: number, to: number) =>
  encodeHeartbeat({
    phase,
    from,
    to,
    limit: 0,
    receivedBytes: 0,
    hasSentAll: false,
    hasReceivedAll: false,
    isEndAutomatic: false,
  });

it('receives the files of 6 clients with 5 % loss, and keeps no stream, also of a killed client', () =>
  expectUploads(6, 1));

it('opens no stream for foreign or late datagrams, and answers with at most three times their bytes', async () => {
  const onStream = vi.fn(echo);
  const { socket, connect, ask } = start(onStream);
  const recorded: Uint8Array[] = [];
  socket.on('message', (datagram) => recorded.push(datagram));
  expect(await after(1000, text(connect('client').end('hello')))).toEqual(['hello']);
  const phases = ['connecting', 'open', 'closing', 'closed'] as const;
  const smallest = phases.flatMap((phase) => [heartbeat(phase, 1, 0), heartbeat(phase, 1, 1)]);
  const datagrams = [...recorded, ...smallest, new Uint8Array(0), randomBytes(40)];
  // The rounds last longer than the server remembers a finished handshake.
  for (const address of ['client', 'other', 'client', 'client']) {
    for (const datagram of datagrams) {
      const answers = await ask(address, datagram);
      expect(Buffer.concat(answers).length).toBeLessThanOrEqual(3 * datagram.length);
      for (const answer of answers) expect(await ask(address, answer)).toEqual([]);
    }
  }
  expect(onStream).toHaveBeenCalledOnce();
});

it.each([
  ['client', 25_000, 1],
  ['client', 60_000, 0],
  ['forged', 0, 0],
])(
  'a handshake that continues from the address %s after %i ms opens %i streams',
  async (address, ms, count) => {
    const { server, ask } = start(echo);
    await wait(20_000);
    const answer = decodeHeartbeat(Buffer.concat(await ask('client', heartbeat('connecting', 1, 0))));
    await wait(ms);
    await ask(address, heartbeat('open', 1, answer?.from ?? 0));
    expect(server.streams.size).toBe(count);
    await wait(31_000);
    expect(server.streams.size).toBe(0);
  },
);

it('serves a client that is restarted on the same port, and fails its earlier stream', async () => {
  const { server, connect } = start(echo);
  connect('client').write('first');
  await wait(500);
  const earlier = [...server.streams].map((stream) => finished(stream));
  expect(await after(300, text(connect('client').end('second')), ...earlier)).toEqual([
    'second',
    'PEER_CLOSED',
  ]);
  expect(server.streams.size).toBe(0);
});

it('distinguishes clients whose address and port have the same digits', async () => {
  const { connect } = start(echo);
  const answers = [connect('10.0.0.1', 15_000).end('one'), connect('10.0.0.11', 5000).end('other')].map(text);
  expect(await after(1000, ...answers)).toEqual(['one', 'other']);
});

it('fails its streams with its socket, and the next server tells their clients', async () => {
  const { network, socket, server, connect } = start(echo);
  const client = connect('client');
  await wait(500);
  const [accepted] = server.streams;
  const sides = [...server.streams, client].map((stream) => finished(stream));
  socket.close();
  udpServer(network.bind('server'), echo);
  expect(await after(2000, ...sides, server.close())).toEqual(['CLOSED', 'PEER_CLOSED', undefined]);
  expect(accepted?.errored).toMatchObject({ effect: 'unknown' });
});

it('closes after its streams, and leaves new clients to the next server', async () => {
  const { network, server, connect } = start(async (stream) => stream.end(await text(stream)), {
    allowHalfOpen: true,
  });
  const client = connect('early');
  await wait(500);
  const closed = server.close();
  const late = text(connect('late').end('late'));
  expect(await after(2000, closed, late)).toEqual(['pending', 'pending']);
  expect(await after(1000, closed, text(client.end('early')))).toEqual([undefined, 'early']);
  udpServer(network.bind('server'), echo);
  expect(await after(1000, late)).toEqual(['late']);
});

it('closes while a disconnected stream still has data to read', async () => {
  const accepted: DeliveryStream[] = [];
  const { server, connect } = start((stream) => accepted.push(stream.end()));
  connect('client').end('file');
  await wait(1000);
  expect(await after(1000, server.close())).toEqual([undefined]);
  expect(await after(1000, ...accepted.map(text))).toEqual(['file']);
});

it('completes no handshake while it closes', async () => {
  const { server, connect, ask } = start(echo);
  connect('early');
  const answer = decodeHeartbeat(Buffer.concat(await ask('late', heartbeat('connecting', 1, 0))));
  void server.close();
  await ask('late', heartbeat('open', 1, answer?.from ?? 0));
  expect(server.streams.size).toBe(1);
});

it.each(['open', 'closing'] as const)(
  'forgets a silent client, and tells it so if it returns as %s',
  async (phase) => {
    const { ask } = start(echo, { deadAfterMs: 3000 });
    const { from = 0 } =
      decodeHeartbeat(Buffer.concat(await ask('client', heartbeat('connecting', 1, 0)))) ?? {};
    await ask('client', heartbeat('open', 1, from));
    await wait(4000);
    const answers = await ask('client', heartbeat(phase, 1, from));
    expect(answers.map(decodeHeartbeat)).toMatchObject([{ phase: 'closed', from, to: 1 }]);
  },
);

it.each(['throws', 'rejects'])('destroys only the stream whose listener %s, and warns', async (how) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { connect } = start((stream) => {
    if (stream.remoteAddress !== 'a') return echo(stream);
    if (how === 'throws') throw new Error('a bug');
    return Promise.reject(new Error('a bug'));
  });
  const answers = ['a', 'b'].map((address) => text(connect(address).end('hello')));
  expect(await after(1000, ...answers)).toEqual(['PEER_CLOSED', 'hello']);
  expect(warn).toHaveBeenCalledOnce();
});

it('rejects invalid arguments before a client connects', () => {
  expect(() => udpServer(port as never, echo)).toThrow(InvalidArgumentError);
  expect(() => start({} as never)).toThrow(InvalidArgumentError);
  for (const options of [null, { port }, { deadAfterMs: 1 }])
    expect(() => start(echo, options as never)).toThrow(InvalidArgumentError);
});

it('a client that waits for its server sends nothing to another host that connects from the same port', async () => {
  const received: string[] = [];
  const { network, socket, server, connect } = start(async (stream) => received.push(await text(stream)));
  network.sockets.delete(`server:${port}`);
  const sent = finished(connect('client').end('for the server'));
  const otherSocket = network.bind('other');
  const onMessage = vi.fn();
  otherSocket.on('message', onMessage);
  const other = udpStream(otherSocket, { host: 'client', port });
  await wait(3000);
  other.destroy();
  expect(onMessage).not.toHaveBeenCalled();
  network.sockets.set(`server:${port}`, socket);
  expect(await after(20_000, sent)).toEqual([undefined]);
  expect(received).toEqual(['for the server']);
  await server.close();
});
