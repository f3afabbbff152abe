/** A UDP server and its clients on simulated sockets, for tests in virtual time. */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { EventEmitter } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { Random } from '@synod/core';
import { expect, vi } from 'vitest';
import { type DeliveryStream, type StreamOptions, udpServer, udpStream } from '../src/stream/index.js';
import { after, hasClosed, noteClose, wait } from './stream-link.js';

/** The port of the server, and of a client that names none. */
export const port = 9000;

/** Hosts that are up to 10 ms apart. A socket that is removed or replaced stands for a killed process. */
class Network {
  loss = 0;
  readonly sockets = new Map<string, EventEmitter>();
  readonly #random = new Random(1);
  readonly #travelling: (() => void)[] = [];

  bind(address: string, ownPort = port): Socket {
    const key = `${address}:${ownPort}`;
    const socket: EventEmitter = Object.assign(new EventEmitter(), {
      send: (datagram: Uint8Array, toPort: number, to: string, done?: (error: null) => void) => {
        done?.(null);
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

/** Starts a server on a network of its own. */
export function start(onStream: (stream: DeliveryStream) => unknown, options?: StreamOptions) {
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

/** Lets clients send a file each with 5 % loss, while others are killed. Checks all outcomes, and that nothing is left. */
export async function expectUploads(count: number, killedCount: number): Promise<void> {
  const received = new Map<string, unknown>();
  const accepted: DeliveryStream[] = [];
  const { network, server, connect } = start(async (stream) => {
    accepted.push(stream);
    noteClose(stream);
    const outcome = await buffer(stream).then(String, ({ code }) => code);
    received.set(`${stream.remoteAddress}:${stream.remotePort}`, outcome);
  });
  network.loss = 0.05;
  const expected = new Map<string, unknown>();
  const senders: Promise<void>[] = [];
  for (let number = 0; number < count + killedCount; number++) {
    const address = `host${Math.floor(number / 4)}`;
    const ownPort = 1 + (number % 4);
    const key = `${address}:${ownPort}`;
    const client = connect(address, ownPort).on('error', () => {});
    const file = randomBytes(4000).toString('hex');
    client.write(file);
    if (number < count) senders.push(finished(client.end()));
    else setTimeout(() => network.sockets.delete(key), 2000);
    expected.set(key, number < count ? file : 'PEER_DEAD');
  }
  expect(await after(40_000, ...senders)).toEqual(Array(count).fill(undefined));
  expect(Object.fromEntries(received)).toEqual(Object.fromEntries(expected));
  expect(accepted.map(hasClosed)).toEqual(Array(count + killedCount).fill(true));
  expect(server.streams.size).toBe(0);
  await server.close();
  expect(vi.getTimerCount()).toBe(0);
}
