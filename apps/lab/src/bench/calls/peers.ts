/** The service of the RPC benchmark, and its implementations with other libraries. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { deserialize, serialize } from 'node:v8';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { WebSocket, WebSocketServer } from 'ws';

/** The client's side of the service. */
export interface Service {
  /** Makes a call with a small input and a small result. */
  place(): Promise<unknown>;
  /** Makes a call that returns 1 MiB. */
  bytes(): Promise<unknown>;
  /** Receives `count` items: as a stream, or as plain messages if the library has no streams. */
  items(count: number): Promise<unknown>;
}

/** The input of `place`. */
export const order = { customer: 'customer-4711', items: [1, 2, 3].map((id) => ({ id, count: 2 })) };
const mebibyte = new Uint8Array(randomBytes(2 ** 20));

/** The server's side of the service. */
export const methods = {
  place: ({ customer, items }: typeof order) => ({ customer, lines: items.length, isAccepted: true }),
  bytes: () => mebibyte,
  async *items(count: number) {
    for (let index = 0; index < count; index++)
      yield { index, kind: 'token', conversation: 'conversation-4711', text: 'a few words of the answer' };
  },
};

interface Remote<Items = unknown> {
  place(input: typeof order): Promise<unknown>;
  bytes(): Promise<unknown>;
  items(count: number): Promise<Items>;
}

type CreateBirpc = (
  functions: object,
  channel: object,
) => Remote & { item: { asEvent(item: unknown): void } };

/** Connects birpc, whose user chooses the encoding: JSON, and for bytes that of `node:v8`. */
export async function connectBirpc(createBirpc: CreateBirpc, closed: AbortSignal): Promise<Service> {
  const connect = async (encoding: object) => {
    const over = (socket: WebSocket) => {
      const items = async (count: number) => {
        for await (const item of methods.items(count)) remote.item.asEvent(item);
      };
      const post = (message: string | Buffer) => socket.send(message);
      const on = (listener: () => void) => socket.on('message', listener);
      const remote = createBirpc({ ...methods, items, item: () => {} }, { post, on, ...encoding });
      return remote;
    };
    return over(await openSocket(over, closed));
  };
  const json = await connect({ serialize: JSON.stringify, deserialize: JSON.parse });
  const binary = await connect({ serialize, deserialize });
  return { place: () => json.place(order), bytes: () => binary.bytes(), items: (count) => json.items(count) };
}

/** Connects socket.io, without HTTP polling. */
export async function connectSocketIo(closed: AbortSignal): Promise<Service> {
  const http = createServer().listen(0, '127.0.0.1');
  const server = new Server(http);
  server.on('connection', (socket) => {
    socket.on('place', (input, answer) => answer(methods.place(input)));
    socket.on('bytes', (answer) => answer(methods.bytes()));
    socket.on('items', (count, answer) => {
      const send = async () => {
        for await (const item of methods.items(count)) socket.emit('item', item);
      };
      void send().then(answer);
    });
  });
  await once(http, 'listening');
  const socket = io(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] });
  socket.on('item', () => {});
  closed.addEventListener('abort', () => {
    socket.close();
    void server.close();
  });
  return {
    place: () => socket.emitWithAck('place', order),
    bytes: () => socket.emitWithAck('bytes'),
    items: (count) => socket.emitWithAck('items', count),
  };
}

interface CapnWeb {
  readonly RpcTarget: new () => object;
  newWebSocketRpcSession(socket: WebSocket, target?: object): Remote<AsyncIterable<unknown>>;
}

/** Connects Cap'n Web, which streams a `ReadableStream`. */
export async function connectCapnWeb(loadPeer: NodeJS.Require, closed: AbortSignal): Promise<Service> {
  const { RpcTarget, newWebSocketRpcSession }: CapnWeb = loadPeer('capnweb');
  class Target extends RpcTarget {}
  Object.assign(Target.prototype, methods, {
    items(count: number) {
      const source = methods.items(count);
      return new ReadableStream({
        async pull(controller) {
          const { done, value } = await source.next();
          if (done) controller.close();
          else controller.enqueue(value);
        },
      });
    },
  });
  const socket = await openSocket((accepted) => newWebSocketRpcSession(accepted, new Target()), closed);
  const remote = newWebSocketRpcSession(socket);
  return {
    place: () => remote.place(order),
    bytes: () => remote.bytes(),
    async items(count) {
      for await (const _ of await remote.items(count));
    },
  };
}

/** Starts a server of `ws`, and returns an open connection to it. */
async function openSocket(onAccepted: (socket: WebSocket) => void, closed: AbortSignal): Promise<WebSocket> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', onAccepted);
  await once(server, 'listening');
  const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await once(socket, 'open');
  closed.addEventListener('abort', () => {
    socket.terminate();
    server.close();
  });
  return socket;
}
