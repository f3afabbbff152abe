/** Compares the typed calls of `@synod/transport-ws` with birpc over `ws`. Both ends run in this process, over loopback. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { reservePorts } from '@synod/testing/internal/processes';
import { createWebSocketTransport, typedCalls } from '@synod/transport-ws';
import { WebSocket, WebSocketServer } from 'ws';
import type { Comparison, Repeat } from './comparison.js';

interface Order {
  readonly customer: string;
  readonly items: readonly { readonly id: number; readonly count: number }[];
}

const order: Order = { customer: 'customer-4711', items: [1, 2, 3].map((id) => ({ id, count: 2 })) };
const methods = {
  place: ({ customer, items }: Order) => ({ customer, lines: items.length, isAccepted: true }),
};

type CreateBirpc = (functions: typeof methods, channel: object) => { place(input: Order): Promise<unknown> };

/** The RPC benchmark. The time per call includes the work of both the caller and the receiver. */
export const calls: Comparison = {
  peers: ['birpc@4.2.0'],
  imports: [
    ['@synod/transport-ws', 'createWebSocketTransport, typedCalls'],
    ['birpc', 'createBirpc'],
  ],
  async jobs(loadPeer, closed) {
    const theirs = await connectBirpc(loadPeer('birpc').createBirpc, closed);
    const ours = await connectTransports(closed);
    const candidates = (inFlight: number) => ({
      'birpc over ws': concurrently(theirs, inFlight),
      '@synod/transport-ws': concurrently(ours, inFlight),
    });
    return { 'a call, 64 in flight': candidates(64), 'a call, 1 in flight': candidates(1) };
  },
};

async function connectBirpc(createBirpc: CreateBirpc, closed: AbortSignal): Promise<() => Promise<unknown>> {
  const over = (socket: WebSocket) =>
    createBirpc(methods, {
      post: (text: string) => socket.send(text),
      on: (listener: () => void) => socket.on('message', listener),
      serialize: JSON.stringify,
      deserialize: JSON.parse,
    });
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', over);
  await once(server, 'listening');
  const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await once(socket, 'open');
  closed.addEventListener('abort', () => {
    socket.terminate();
    server.close();
  });
  const remote = over(socket);
  return () => remote.place(order);
}

async function connectTransports(closed: AbortSignal): Promise<() => Promise<unknown>> {
  const port = await reservePorts(2);
  const peers = { a: `ws://127.0.0.1:${port}`, b: `ws://127.0.0.1:${port + 1}` };
  const a = createWebSocketTransport({ id: 'a', peers });
  const b = createWebSocketTransport({ id: 'b', peers });
  typedCalls(b, methods);
  const call = typedCalls(a, methods);
  await Promise.all([a.start(), b.start(), a.waitForPeer('b')]);
  closed.addEventListener('abort', () => void Promise.all([a.close(), b.close()]));
  return () => call('b', 'place', order);
}

/** Makes the calls in `inFlight` loops, each of which waits for its answer. */
function concurrently(call: () => Promise<unknown>, inFlight: number): Repeat {
  return (count) => {
    let left = count;
    const loop = async (): Promise<void> => {
      while (left-- > 0) await call();
    };
    return Promise.all(Array.from({ length: inFlight }, loop));
  };
}
