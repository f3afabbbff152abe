/** The service of the benchmark of calls, with `@synod/transport-ws`. */
import {
  type ClientCall,
  createTopics,
  createWebSocketServer,
  createWebSocketTransport,
  typedCalls,
  type Update,
} from '@synod/transport-ws';
import { createWebSocketClient } from '@synod/transport-ws/client';
import { type Candidate, type Client, calls, publishing, readAll, streams } from './service.js';

type Remote = Record<Parameters<Client['call']>[0], (input: unknown) => unknown> &
  Record<keyof typeof streams, (count: number) => AsyncGenerator<unknown>> & {
    changes(): AsyncGenerator<Update>;
  };

/** A server and its clients. Changes go through a topic. */
export function clientAndServer(): Candidate {
  return {
    serve(port) {
      const topics = createTopics<number, unknown>({ load: () => ({ version, state: 0 }) });
      let version = 0;
      const server = createWebSocketServer({
        listen: port,
        authenticate: ({ guestId }) => ({ id: guestId }),
        // All clients come from one address.
        limits: { handshakeBurst: 1000, handshakeBurstPerAddress: 1000 },
      });
      typedCalls(server, {
        ...calls,
        ...streams,
        publish: publishing((change) => topics.publish('all', ++version, change)),
        changes: (_: undefined, call: ClientCall) => topics.subscribe('all', call),
      });
      return server.start();
    },
    async connect(port) {
      const client = createWebSocketClient({ url: `ws://127.0.0.1:${port}` });
      const call = typedCalls<Remote>(client);
      await client.start();
      return {
        call: (method, input) => call(method, input),
        stream: (method, count, onItem) => readAll(call.stream(method, count), onItem),
        subscribe: (onUpdate) => readAll(call.follow('changes'), onUpdate),
      };
    },
  };
}

/** Two nodes of a mesh, which has no subscribers. */
export function mesh(): Candidate {
  const create = (id: string, port: number) =>
    createWebSocketTransport({ id, peers: { a: `ws://127.0.0.1:${port + 1}`, b: `ws://127.0.0.1:${port}` } });
  const connect = async (port: number): Promise<Client> => {
    const a = create('a', port);
    const call = typedCalls<Remote>(a);
    await Promise.all([a.start(), a.waitForPeer('b')]);
    return {
      call: (method, input) => call('b', method, input),
      stream: (method, count, onItem) => readAll(call.stream('b', method, count), onItem),
    };
  };
  /** Two nodes have only one connection. */
  let connected: Promise<Client> | undefined;
  return {
    serve(port) {
      const b = create('b', port);
      typedCalls(b, { ...calls, ...streams });
      return b.start();
    },
    connect: (port) => (connected ??= connect(port)),
  };
}
