/**
 * Compares the typed calls of `@synod/transport-ws` with birpc over `ws`, socket.io and Cap'n Web. Both ends run in this
 * process, over loopback.
 */
import { reservePorts } from '@synod/testing/internal/processes';
import { createWebSocketServer, createWebSocketTransport, typedCalls } from '@synod/transport-ws';
import { createWebSocketClient } from '@synod/transport-ws/client';
import { connectBirpc, connectCapnWeb, connectSocketIo, methods, order, type Service } from './peers.js';
import type { Comparison, Repeat } from '../packages/comparison.js';

/** The RPC benchmark. The time per call includes the work of both the caller and the receiver. */
export const calls: Comparison = {
  peers: ['birpc@4.2.0', 'capnweb@0.12.0'],
  imports: [
    ['@synod/transport-ws', 'createWebSocketTransport, typedCalls'],
    ['@synod/transport-ws/client', 'createWebSocketClient, typedCalls', 'browser'],
    ['birpc', 'createBirpc', 'browser'],
    ['capnweb', 'newWebSocketRpcSession, RpcTarget', 'browser'],
  ],
  async jobs(loadPeer, closed) {
    const services = Object.entries({
      'birpc over ws': await connectBirpc(loadPeer('birpc').createBirpc, closed),
      'socket.io': await connectSocketIo(closed),
      capnweb: await connectCapnWeb(loadPeer, closed),
      '@synod/transport-ws, client and server': await connectClient(closed),
      '@synod/transport-ws, mesh': await connectTransports(closed),
    });
    const each = (job: (service: Service) => Repeat) =>
      Object.fromEntries(services.map(([name, service]) => [name, job(service)]));
    return {
      'a call, 64 in flight': each((service) => concurrently(service.place, 64)),
      'a call, 1 in flight': each((service) => concurrently(service.place, 1)),
      'a streamed item of 100 bytes': each((service) => service.items),
      'a result of 1 MiB of bytes': each((service) => concurrently(service.bytes, 1)),
    };
  },
};

async function connectClient(closed: AbortSignal): Promise<Service> {
  const server = createWebSocketServer({ listen: 0, authenticate: () => ({ id: 'client' }) });
  typedCalls(server, methods);
  await server.start();
  const client = createWebSocketClient({ url: server.address?.url ?? '' });
  const call = typedCalls<typeof methods>(client);
  await client.start();
  closed.addEventListener('abort', () => void Promise.all([client.close(), server.close()]));
  return {
    place: () => call('place', order),
    bytes: () => call('bytes'),
    async items(count) {
      for await (const _ of call.stream('items', count));
    },
  };
}

async function connectTransports(closed: AbortSignal): Promise<Service> {
  const port = await reservePorts(2);
  const peers = { a: `ws://127.0.0.1:${port}`, b: `ws://127.0.0.1:${port + 1}` };
  const a = createWebSocketTransport({ id: 'a', peers });
  const b = createWebSocketTransport({ id: 'b', peers });
  typedCalls(b, methods);
  const call = typedCalls(a, methods);
  await Promise.all([a.start(), b.start(), a.waitForPeer('b')]);
  closed.addEventListener('abort', () => void Promise.all([a.close(), b.close()]));
  return {
    place: () => call('b', 'place', order),
    bytes: () => call('b', 'bytes'),
    async items(count) {
      for await (const _ of call.stream('b', 'items', count));
    },
  };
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
