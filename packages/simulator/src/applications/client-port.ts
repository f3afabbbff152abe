/** The server's end of simulated gRPC connections. Calls reach the real services, through the real codec. */
import type { Socket } from 'node:net';
import {
  type Call,
  decode,
  encodeFrame,
  type Method,
  methods,
  prefixBytes,
  RpcError,
  type Sink,
  type Streaming,
  type StreamListener,
  status,
  type Unary,
} from '@synod/etcd-client/internal/wire';
import type { SimulatePort } from '@synod/etcd-server/internal';
import { sleep } from '@synod/node/internal/tasks';
import type { Machine } from '../machine.js';

type Protocols = Parameters<SimulatePort>[0];

/** What a server can send on a connection. */
export interface ClientEnd {
  /** The client's host. */
  readonly address: string;
  /** The calls in progress, by the id of their stream. */
  readonly calls: Map<number, PortCall>;
  goAway(): void;
  reset(): void;
}

/** A stream, and what a server can send on it. */
export interface StreamEnd {
  readonly id: number;
  readonly headers: Record<string, string>;
  data(frame: Buffer): void;
  end(code: number, message: string): void;
}

/** Number of the port. */
export const clientPort = 2379;
const methodsByPath = new Map(methods.map((each) => [`/${each.service}/${each.method}`, each]));
const stopped = new RpcError(status.unavailable, 'etcdserver: server stopped');
const canceled = new RpcError(status.canceled, 'context canceled');
/** Maximum time for which `drain` waits for calls in progress, in milliseconds. */
const drainMs = 2000;

/** The client port of one process. */
export class SimulatedPort {
  readonly url: string;
  readonly protocols: Protocols;
  readonly connections = new Set<ClientEnd>();
  state: 'open' | 'draining' | 'closed' = 'open';
  readonly #host: Machine;

  /** @param atExit - Callbacks that run when the process ends. The port adds one that resets its connections. */
  constructor(host: Machine, atExit: Set<() => void>, protocols: Protocols) {
    this.url = `http://${host.id}:${clientPort}`;
    this.protocols = protocols;
    this.#host = host;
    atExit.add(() => this.#reset());
  }

  /** Starts a call. Its requests follow with {@link PortCall.receive}. */
  start(connection: ClientEnd, stream: StreamEnd): void {
    const { id, headers } = stream;
    const method = methodsByPath.get(headers[':path'] ?? '');
    if (method === undefined || method.service.startsWith('grpc.')) return stream.end(status.ok, '');
    const socket = { remoteAddress: connection.address } as Socket;
    this.protocols.authorize?.({ authorization: headers.authorization }, socket);
    const call = new PortCall(this.protocols, method, connection, stream);
    connection.calls.set(id, call);
  }

  /** Sends GOAWAY, ends the streaming calls, and waits up to `drainMs` for the unary calls. */
  async drain(): Promise<void> {
    const { clock } = this.#host;
    this.state = 'draining';
    for (const connection of this.connections) {
      connection.goAway();
      for (const call of connection.calls.values()) if (call.method.kind !== 'unary') call.end(stopped);
    }
    const endMs = clock.now() + drainMs;
    while (clock.now() < endMs && [...this.connections].some(({ calls }) => calls.size > 0))
      await sleep(clock, 10);
  }

  close(): void {
    for (const { calls } of this.connections) for (const call of calls.values()) call.end(stopped);
    this.#reset();
  }

  #reset(): void {
    this.state = 'closed';
    for (const connection of this.connections) connection.reset();
    this.connections.clear();
  }
}

/** One call on the port. */
export class PortCall implements Call, Sink<object> {
  readonly method: Method;
  readonly address: string;
  readonly commonName = undefined;
  readonly timeoutMs = undefined;
  readonly startMs = performance.now();
  requestBytes = 0;
  responseBytes = 0;
  readonly #protocols: Protocols;
  readonly #connection: ClientEnd;
  readonly #stream: StreamEnd;
  #listener: StreamListener<object> | undefined;
  /** Resolves when all requests so far have been handled. */
  #handled = Promise.resolve();
  #isEnded = false;
  #error: RpcError | undefined;
  /** Created on demand, because creating an `AbortController` is slow and few handlers use `signal`. */
  #controller: AbortController | undefined;

  constructor(protocols: Protocols, method: Method, connection: ClientEnd, stream: StreamEnd) {
    this.method = method;
    this.address = connection.address;
    this.#protocols = protocols;
    this.#connection = connection;
    this.#stream = stream;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#error !== undefined) this.#controller.abort(this.#error);
    return this.#controller.signal;
  }

  metadata(name: string): string | undefined {
    return this.#stream.headers[name];
  }

  /** Handles a request after the earlier ones. */
  receive(frame: Buffer | undefined, isLast: boolean): void {
    this.#handled = this.#handled
      .then(async () => {
        if (frame !== undefined && !this.#isEnded) await this.#handle(frame);
        if (isLast && !this.#isEnded) this.#listener?.onHalfClose?.();
      })
      // Compare names instead of using `instanceof`: in mutation tests, the server has its own copy of `RpcError`.
      .catch((error: RpcError) =>
        this.end(error.name === 'RpcError' ? error : new RpcError(status.unknown, error.message)),
      );
  }

  write(response: object): boolean {
    if (this.#isEnded) return false;
    const frame = encodeFrame(this.method.response, response);
    this.responseBytes = frame.length;
    if (this.method.kind !== 'unary') this.#protocols.onStreamed?.(this.method, this);
    this.#stream.data(frame);
    return true;
  }

  end(error?: RpcError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#connection.calls.delete(this.#stream.id);
    this.#stream.end(error?.code ?? status.ok, error?.message ?? '');
    this.#protocols.onCall?.(this.method, error?.code ?? status.ok, error?.message, this);
    this.#error = error;
    if (error !== undefined) this.#controller?.abort(error);
    // Deferred, because a streaming handler can call `end` before it has returned the value for `#listener`.
    queueMicrotask(() => this.#listener?.onClose?.());
  }

  /** Ends the call because the client has reset the stream or has disconnected. */
  cancel(): void {
    this.end(canceled);
  }

  async #handle(frame: Buffer): Promise<void> {
    const { group, method, kind, request } = this.method;
    const handler = Reflect.get(Reflect.get(this.#protocols.services, group), method);
    const message = decode(request.name, frame, prefixBytes);
    this.requestBytes = frame.length - prefixBytes;
    if (kind === 'unary') {
      this.write(await (handler as Unary<object, object>)(message, this));
      return this.end();
    }
    this.#listener ??= (handler as Streaming<object, object>)(this, this);
    await this.#listener.onMessage(message);
  }
}
