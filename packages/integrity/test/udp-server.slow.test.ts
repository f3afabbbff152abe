/** A server and its clients on simulated sockets, in virtual time. */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { EventEmitter } from 'node:events';
import { buffer, text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { InvalidArgumentError, Random } from '@synod/core';
import { expect, it, onTestFinished, vi } from 'vitest';
import { decodeHeartbeat, encodeHeartbeat, type Phase } from '../src/stream/heartbeat.js';
import { type DeliveryStream, type StreamOptions, udpServer, udpStream } from '../src/stream/index.js';
import { after, useVirtualTime, wait } from './stream-link.js';

useVirtualTime();

const port = 9000;
const echo = (stream: DeliveryStream) => stream.pipe(stream);
const heartbeat = (phase: Phase, from: number, to: number) =>
  encodeHeartbeat({ phase, from, to, limit: 0, receivedBytes: 0, hasSentAll: false, hasReceivedAll: false });

/** Hosts that are up to 10 ms apart. A socket that is removed or replaced stands for a killed process. */
class Network {
  loss = 0;
  readonly sockets = new Map<string, EventEmitter>();
  readonly #random = new Random(1);
  readonly #travelling: (() => void)[] = [];

  bind(address: string, ownPort = port): Socket {
    const key = `${address}:${ownPort}`;
    const socket: EventEmitter = Object.assign(new EventEmitter(), {
      send: (datagram: Uint8Array, toPort: number, to: string) => {
        if (this.sockets.get(key) !== socket || this.#random.chance(this.loss)) return;
        const arrive = () =>
          this.sockets.get(`${to}:${toPort}`)?.emit('message', datagram, { address, port: ownPort });
        if (this.#travelling.push(arrive) === 1) setTimeout(() => this.#deliver(), 10);
      },
      close: () => {
        if (this.sockets.get(key) === socket) this.sockets.delete(key);
        socket.emit('close');
      },
      remoteAddress() {
        throw new Error('not connected');
      },
    });
    this.sockets.set(key, socket);
    return socket as Socket;
  }

  #deliver(): void {
    for (const arrive of this.#travelling.splice(0)) arrive();
  }
}

function start(onStream: (stream: DeliveryStream) => unknown, options?: StreamOptions) {
  const network = new Network();
  const socket = network.bind('server');
  const server = udpServer(socket, onStream, options);
  const connect = (address: string, ownPort?: number) =>
    udpStream(network.bind(address, ownPort), { host: 'server', port });
  /** Sends one datagram, and returns the answers. */
  const ask = async (address: string, datagram: Uint8Array) => {
    const answers: Uint8Array[] = [];
    const asker = network.bind(address).on('message', (answer) => answers.push(answer));
    asker.send(datagram, port, 'server');
    await wait(1000);
    return answers;
  };
  return { network, socket, server, connect, ask };
}

it('receives the files of 200 clients with 5 % loss, and keeps no stream, also of 10 killed clients', async () => {
  const received = new Map<string, unknown>();
  const accepted: DeliveryStream[] = [];
  const { network, server, connect } = start(async (stream) => {
    accepted.push(stream);
    const outcome = await buffer(stream).then(String, ({ code }) => code);
    received.set(`${stream.remoteAddress}:${stream.remotePort}`, outcome);
  });
  network.loss = 0.05;
  const expected = new Map<string, unknown>();
  const senders: Promise<void>[] = [];
  for (let number = 0; number < 210; number++) {
    const [address, ownPort] = [`host${number % 20}`, 1 + Math.floor(number / 20)];
    const key = `${address}:${ownPort}`;
    const client = connect(address, ownPort).on('error', () => {});
    const file = randomBytes(4000).toString('hex');
    client.write(file);
    if (number < 200) senders.push(finished(client.end()));
    else setTimeout(() => network.sockets.delete(key), 2000);
    expected.set(key, number < 200 ? file : 'PEER_DEAD');
  }
  expect(await after(40_000, ...senders)).toEqual(Array(200).fill(undefined));
  expect(Object.fromEntries(received)).toEqual(Object.fromEntries(expected));
  expect(accepted.map(({ closed }) => closed)).toEqual(Array(210).fill(true));
  expect(server.streams.size).toBe(0);
  await server.close();
  expect(vi.getTimerCount()).toBe(0);
});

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

it('fails its streams with its socket, and the next server tells their clients', async () => {
  const { network, socket, server, connect } = start(echo);
  const client = connect('client');
  await wait(500);
  const sides = [...server.streams, client].map((stream) => finished(stream));
  socket.close();
  udpServer(network.bind('server'), echo);
  expect(await after(2000, ...sides, server.close())).toEqual(['CLOSED', 'PEER_CLOSED', undefined]);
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

it('destroys only the stream whose listener throws, and warns', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { connect } = start((stream) => {
    if (stream.remoteAddress === 'a') throw new Error('a bug');
    echo(stream);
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
