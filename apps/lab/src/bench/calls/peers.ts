/** The service of the benchmark of calls, with other libraries. Those are loaded from the working directory. */
import { EventEmitter, on, once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { WebSocket, WebSocketServer } from 'ws';
import { type Candidate, calls, publishing, readAll, streams } from './service.js';

const loadPeer = createRequire(path.resolve('package.json'));

/** `ws` alone, which serves only the method `bytes`, one call at a time. A request is the length as text. */
export function bareWs(): Candidate {
  return {
    serve: (port) =>
      listen(port, (socket) => socket.on('message', (length) => socket.send(calls.bytes(Number(length))))),
    async connect(port) {
      const socket = await openSocket(port);
      let onReply = (_reply: unknown): void => {};
      socket.on('message', (reply) => onReply(reply));
      return {
        call: (_, length) =>
          new Promise((resolve) => {
            onReply = resolve;
            socket.send(String(length));
          }),
        stream: () => Promise.reject(new Error('bare ws has no streams')),
      };
    },
  };
}

/** birpc over `ws`. Its user chooses the encoding: JSON, and for bytes that of `node:v8`. */
export function birpc(): Candidate {
  const { createBirpc } = loadPeer('birpc');
  const over = (socket: WebSocket, carriesBytes: boolean, functions: object) =>
    createBirpc(functions, {
      post: (message: string | Buffer) => socket.send(message),
      on: (listener: () => void) => socket.on('message', listener),
      ...(carriesBytes ? { serialize, deserialize } : { serialize: JSON.stringify, deserialize: JSON.parse }),
    });
  return {
    serve(port) {
      const subscribers: ((change: unknown) => void)[] = [];
      const publish = publishing((change) => {
        for (const send of subscribers) send(change);
      });
      return listen(port, (socket, carriesBytes) => {
        const send = (item: unknown): void => remote.item.asEvent(item);
        const stream = async (method: keyof typeof streams, count: number) => {
          for await (const item of streams[method](count)) send(item);
        };
        const subscribe = () => send(subscribers.push(send));
        const remote = over(socket, carriesBytes, { ...calls, publish, stream, subscribe });
      });
    },
    async connect(port, carriesBytes) {
      let onItem = (): void => {};
      const remote = over(await openSocket(port, carriesBytes), carriesBytes, { item: () => onItem() });
      return {
        call: (method, input) => remote[method](input),
        stream(method, count, listener) {
          onItem = listener;
          return remote.stream(method, count);
        },
        subscribe(listener) {
          onItem = listener;
          return remote.subscribe();
        },
      };
    },
  };
}

/** socket.io, without HTTP polling. Changes go to a room. It is imported on demand, to keep other candidates' heaps small. */
export function socketIo(): Candidate {
  return {
    async serve(port) {
      const { Server } = await import('socket.io');
      const http = createServer().listen(port, '127.0.0.1');
      const server = new Server(http);
      const publish = publishing((change) => server.to('all').emit('item', change));
      server.on('connection', (socket) => {
        for (const [name, method] of Object.entries({ ...calls, publish }))
          socket.on(name, (input, answer) => answer(method(input as never)));
        socket.on('stream', (method: keyof typeof streams, count, answer) => {
          const send = async () => {
            for await (const item of streams[method](count)) socket.emit('item', item);
          };
          void send().then(answer);
        });
        socket.on('subscribe', () => {
          void socket.join('all');
          socket.emit('item');
        });
      });
      return once(http, 'listening');
    },
    async connect(port) {
      const { io } = await import('socket.io-client');
      const socket = io(`ws://127.0.0.1:${port}`, { transports: ['websocket'], forceNew: true });
      return {
        call: (method, input) => socket.emitWithAck(method, input),
        stream: (method, count, onItem) =>
          socket.off('item').on('item', onItem).emitWithAck('stream', method, count),
        subscribe: (onUpdate) => socket.on('item', onUpdate).emit('subscribe'),
      };
    },
  };
}

/** tRPC's adapter for `ws`, without a transformer. It sends JSON, and for bytes the encoding of `node:v8`. */
export function trpc(): Candidate {
  const encoderFor = (carriesBytes: boolean) =>
    carriesBytes && {
      experimental_encoder: {
        encode: serialize,
        decode: (data: ArrayBuffer) => deserialize(Buffer.from(data)),
      },
    };
  return {
    serve(port) {
      const t = loadPeer('@trpc/server').initTRPC.create();
      const { getWSConnectionHandler } = loadPeer('@trpc/server/adapters/ws');
      const { publish, changes } = createChanges();
      const procedure = t.procedure.input((input: unknown) => input);
      const router = t.router({
        ...mapMethods({ ...calls, publish }, (method) => procedure.mutation(method)),
        ...mapMethods({ ...streams, changes }, (method) => procedure.subscription(method)),
      });
      return listen(port, (socket, carriesBytes) =>
        getWSConnectionHandler({ router, ...encoderFor(carriesBytes) })(socket, { url: '/', headers: {} }),
      );
    },
    async connect(port, carriesBytes) {
      const { createTRPCClient, createWSClient, wsLink } = loadPeer('@trpc/client');
      const client = createWSClient({
        url: urlOf(port, carriesBytes),
        WebSocket,
        ...encoderFor(carriesBytes),
      });
      const remote = createTRPCClient({ links: [wsLink({ client })] });
      return {
        call: (method, input) => remote[method].mutate(input),
        stream: (method, count, onData) =>
          new Promise((onStopped, onError) =>
            remote[method].subscribe(count, { onData, onStopped, onError }),
          ),
        subscribe: (onData) => remote.changes.subscribe(undefined, { onData }),
      };
    },
  };
}

/** oRPC's adapter for WebSockets. It carries bytes as a `Blob`, and streams them as a `ReadableStream`. */
export function orpc(): Candidate {
  return {
    serve(port) {
      const { os } = loadPeer('@orpc/server');
      const { RPCHandler } = loadPeer('@orpc/server/websocket');
      const { publish, changes } = createChanges();
      const methods = {
        ...calls,
        ...streams,
        bytes: (length: number) => new Blob([calls.bytes(length)]),
        chunks: (count: number) => ReadableStream.from(streams.chunks(count)),
        publish,
        changes,
      };
      const handler = new RPCHandler(mapMethods(methods, (method) => os.handler(method)));
      return listen(port, (socket) => handler.upgrade(socket));
    },
    async connect(port) {
      const { RPCLink } = loadPeer('@orpc/client/websocket');
      const socket = await openSocket(port);
      const remote = loadPeer('@orpc/client').createORPCClient(new RPCLink({ connect: () => socket }));
      return {
        call: (method, input) =>
          method === 'bytes' ? remote.bytes(input).then((blob: Blob) => blob.bytes()) : remote[method](input),
        stream: async (method, count, onItem) => readAll(await remote[method](count), onItem),
        subscribe: async (onUpdate) => readAll(await remote.changes(), onUpdate),
      };
    },
  };
}

/** Cap'n Web, which streams a `ReadableStream`. */
export function capnWeb(): Candidate {
  const { RpcTarget, newWebSocketRpcSession } = loadPeer('capnweb');
  return {
    serve(port) {
      const { publish, changes } = createChanges();
      class Target extends RpcTarget {}
      Object.assign(Target.prototype, calls, {
        publish,
        items: (count: number) => ReadableStream.from(streams.items(count)),
        chunks: (count: number) => ReadableStream.from(streams.chunks(count)),
        changes: () => ReadableStream.from(changes()),
      });
      return listen(port, (socket) => newWebSocketRpcSession(socket, new Target()));
    },
    async connect(port) {
      const remote = newWebSocketRpcSession(await openSocket(port));
      return {
        call: (method, input) => remote[method](input),
        stream: async (method, count, onItem) => readAll(await remote[method](count), onItem),
        subscribe: async (onUpdate) => readAll(await remote.changes(), onUpdate),
      };
    },
  };
}

/** Returns `publish`, and a generator of its changes, for libraries that give each subscriber a stream. */
function createChanges() {
  const emitter = new EventEmitter().setMaxListeners(0);
  return {
    publish: publishing((change) => emitter.emit('change', change)),
    async *changes() {
      const events = on(emitter, 'change');
      yield 'subscribed';
      for await (const [change] of events) yield change;
    },
  };
}

/** Makes a procedure of each method. The handlers of tRPC and oRPC get their input as a field. */
function mapMethods(
  methods: Readonly<Record<string, (input: never) => unknown>>,
  procedureOf: (handler: (call: { input: never }) => unknown) => unknown,
): object {
  return Object.fromEntries(
    Object.entries(methods).map(([name, method]) => [name, procedureOf(({ input }) => method(input))]),
  );
}

function listen(
  port: number,
  onSocket: (socket: WebSocket, carriesBytes: boolean) => void,
): Promise<unknown> {
  const server = new WebSocketServer({ host: '127.0.0.1', port });
  server.on('connection', (socket, { url }) => onSocket(socket, url === '/bytes'));
  return once(server, 'listening');
}

async function openSocket(port: number, carriesBytes = false): Promise<WebSocket> {
  const socket = new WebSocket(urlOf(port, carriesBytes));
  await once(socket, 'open');
  return socket;
}

function urlOf(port: number, carriesBytes: boolean): string {
  return `ws://127.0.0.1:${port}/${carriesBytes ? 'bytes' : ''}`;
}
