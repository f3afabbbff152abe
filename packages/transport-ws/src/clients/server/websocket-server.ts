/** A server: authenticates clients, and keeps their connections by id. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { IncomingHttpHeaders } from 'node:http';
import { InvalidArgumentError } from '@synod/core';
import { deferred, describeValue, parseFunction, parseKnown, parseString } from '@synod/core/toolkit';
import type { WebSocket } from 'ws';
import type { CallTarget, Connection } from '../../calls/call-handler.js';
import type { CallPort, CallServer } from '../../calls/call-port.js';
import type { Exchange } from '../../calls/exchange.js';
import { definiteFailure, ExchangeError } from '../../calls/exchange-error.js';
import { type RejectReason, ThrottledCounts } from '../../sockets/events.js';
import type { ListenAddress } from '../../sockets/listen-options.js';
import { Listener } from '../../sockets/listener/listener.js';
import type { RemoteEnd } from '../../sockets/listener/listener-contract.js';
import { PendingHandshakes } from '../../sockets/listener/listener-limits.js';
import { type DrainLink, type DrainOptions, GracefulClose } from '../link/graceful-close.js';
import { closeCode } from '../link/link-handshake.js';
import { Authentications } from './authentications.js';
import { BufferBudget } from './buffer-budget.js';
import { ClientConnection, type ConnectionHost } from './client-connection.js';
import { HeapBudget } from './heap-budget.js';
import {
  type ClientIdentity,
  type LimitEvent,
  parseServerOptions,
  type ServerSettings,
  type WebSocketServerOptions,
} from './server-options.js';

/** Callbacks of a server. They follow `connected()`; the events `up` and `down` report each connection. */
export interface ServerCallbacks<Identity> {
  /** Called when an id gets its first connection. The client can be called from here. */
  readonly onClientUp?: ((id: string, identity: Identity) => unknown) | undefined;
  /** Called when the last connection of an id has ended. */
  readonly onClientDown?: ((id: string, reason: string) => unknown) | undefined;
}

/** A server for clients of `createWebSocketClient`. Pass it to `typedCalls` to answer and make calls. */
export interface WebSocketServer<Identity extends ClientIdentity = ClientIdentity>
  extends CallServer<Identity> {
  /** Where it listens; `undefined` unless it is running on a TCP port. */
  readonly address: ListenAddress | undefined;
  /**
   * Starts to accept clients.
   *
   * @throws {@link TransportListenError} when it cannot listen. `start` may then be called again.
   */
  start(callbacks?: ServerCallbacks<Identity>): Promise<void>;
  /** Returns the ids that have a connection. */
  connected(): readonly string[];
  /**
   * Returns the connections of an id, oldest first. Pass one to a call to reach that tab or device. A connection whose
   * credentials expire within a second is left out, because its client is already opening the next one.
   */
  connectionsOf(id: string): readonly Connection[];
  /**
   * Ends all connections of an id, including those that are being authenticated. Its clients connect again, so first
   * make `authenticate` refuse them if they are to stay away.
   */
  disconnect(id: string): void;
  /** Stops accepting clients, waits for open calls, and closes all connections. Clients then try to reconnect. */
  close(options?: DrainOptions): Promise<void>;
  /** Calls `close`, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Creates a server for clients that are not known in advance, including browsers. It does not listen before `start`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 *
 * @example
 * ```ts
 * import { createWebSocketServer, typedCalls } from '@synod/transport-ws';
 *
 * const users = new Map([['a long random token', { id: 'ada' }]]);
 * const server = createWebSocketServer({ listen: 0, authenticate: ({ credentials }) => users.get(credentials) });
 * typedCalls(server, { greet: (name: string) => `Hello, ${name}` });
 * await server.start();
 * await server.close();
 * ```
 */
export function createWebSocketServer<Identity extends ClientIdentity>(
  options: WebSocketServerOptions<Identity>,
): WebSocketServer<Identity> {
  return new Server(parseServerOptions(options));
}

class Server<Identity extends ClientIdentity> implements WebSocketServer<Identity> {
  readonly '~calls': CallPort<'server'>;
  readonly #settings: ServerSettings<Identity>;
  readonly #host: ConnectionHost;
  readonly #pending: PendingHandshakes;
  /** Every connection whose socket is not closed yet. */
  readonly #connections = new Set<ClientConnection>();
  readonly #authentications: Authentications<Identity>;
  /** The connections that are up, oldest first. */
  readonly #byId = new Map<string, readonly ClientConnection[]>();
  /** The connection that each value of the user's code stands for, or `undefined` once it has ended. */
  readonly #byHandle = new WeakMap<Connection, ClientConnection | undefined>();
  readonly #rejections = new ThrottledCounts<RejectReason>();
  readonly #shortages = new ThrottledCounts<string>();
  readonly #allClosed = deferred();
  #clients = 0;
  #callbacks: ServerCallbacks<Identity> = {};
  #listener: Listener | undefined;
  #listening: Promise<void> | undefined;
  readonly #closing = new GracefulClose((drain) => this.#shutDown(drain));

  constructor(settings: ServerSettings<Identity>) {
    const { clock, limits } = settings;
    this.#settings = settings;
    this['~calls'] = {
      role: 'server',
      settings,
      exchangeWith: (target, method) => this.#exchangeWith(target, method),
    };
    this.#pending = new PendingHandshakes(
      clock,
      limits.pendingHandshakesMax,
      limits.handshakeTimeoutMs,
      (reason, remote) => this.#onRejected(reason, remote),
    );
    this.#authentications = new Authentications(settings, {
      onAuthenticated: (connection, identity) => this.#admit(connection, identity),
      onTimedOut: ({ remote }) => this.#onRejected('TIMED_OUT', remote),
    });
    this.#host = {
      settings,
      budget: new BufferBudget(this.#connections, limits.bufferedBytesMax),
      heap: new HeapBudget(limits.heapBytesMax, (action, id, method) =>
        this.#onLimit({ limit: 'heapBytesMax', action, id, method }),
      ),
      onBuffersFull: (id, method) =>
        this.#onLimit({ limit: 'bufferedBytesMax', action: 'refused', id, method }),
      onEnded: (connection, reason) => this.#onEnded(connection, reason),
      onClosed: (connection) => {
        this.#connections.delete(connection);
        if (this.#closing.hasBegun && this.#connections.size === 0) this.#allClosed.resolve();
      },
    };
  }

  /** Vue does not wrap an object with a tag in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'WebSocketServer';
  }

  get address(): ListenAddress | undefined {
    return this.#closing.hasBegun ? undefined : this.#listener?.address;
  }

  async start(callbacks: ServerCallbacks<Identity> = {}): Promise<void> {
    if (this.#closing.hasBegun) throw new InvalidArgumentError('the server is closed: create another one');
    if (this.#listener !== undefined)
      throw new InvalidArgumentError('the server is already started: call start() only once');
    for (const [name, callback] of Object.entries(
      parseKnown(callbacks, 'callbacks', ['onClientUp', 'onClientDown']),
    ))
      if (callback !== undefined) parseFunction(callback, `callbacks.${name}`);
    this.#callbacks = callbacks;
    this.#listener = new Listener(
      this.#settings,
      this.#pending,
      {
        onSocket: (socket, end, { headers }) => this.#onSocket(socket, end, headers),
        onRejected: (reason, remote) => this.#onRejected(reason, remote),
        onFailed: (reason) => this.#settings.callbacks.onEvent({ type: 'listenerFailed', reason }),
      },
      undefined,
    );
    try {
      this.#listening = this.#listener.listen();
      await this.#listening;
    } catch (error) {
      this.#listener = undefined;
      throw error;
    }
  }

  connected(): readonly string[] {
    return [...this.#byId.keys()];
  }

  connectionsOf(id: string): readonly Connection[] {
    const connections = this.#byId.get(parseString(id, 'id')) ?? [];
    return connections.flatMap(({ handle, isExpiring }) => (isExpiring ? [] : (handle ?? [])));
  }

  disconnect(id: string): void {
    parseString(id, 'id');
    this.#authentications.disconnect(id);
    for (const connection of this.#byId.get(id) ?? [])
      connection.end('the server disconnected the client', closeCode.unavailable);
  }

  async close(options: DrainOptions = {}): Promise<void> {
    await this.#closing.run(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #shutDown(drain: DrainLink): Promise<void> {
    await this.#listening?.catch(() => {});
    await this.#listener?.close();
    if (this.#connections.size === 0) return;
    // Each connection ends as soon as it is idle, so that its client can move to another server.
    const close = async (connection: ClientConnection): Promise<void> => {
      if (connection.link !== undefined && !connection.isEnded) await drain(connection.link);
      connection.end('the server was closed', closeCode.closing);
    };
    await Promise.all([...this.#connections].map(close));
    await this.#allClosed.promise;
  }

  #exchangeWith(target: CallTarget, method: string): Exchange {
    const exchange = this.#connectionOf(target)?.link?.exchange;
    // A close waits for open calls, so their handlers may still call their callers.
    const isClosed = this.#closing.hasBegun && !exchange?.isServing;
    if (exchange !== undefined && !isClosed) return exchange;
    const id = typeof target === 'string' ? target : target.id;
    const failure = isClosed
      ? definiteFailure('CLOSED', 'the server is closed')
      : definiteFailure('NOT_CONNECTED', `the client ${describeValue(id)} is not connected`);
    throw new ExchangeError(id, method, failure);
  }

  #connectionOf(target: CallTarget): ClientConnection | undefined {
    if (typeof target !== 'string') {
      if (this.#byHandle.has(target)) return this.#byHandle.get(target);
      throw new InvalidArgumentError(
        "the target of the call is no connection of this server: pass a handler's connection or one of connectionsOf(id), and no copy of it",
      );
    }
    if (this.#settings.limits.connectionsPerIdMax === 1) return this.#byId.get(target)?.at(-1);
    // Also while the id has only one connection, so that the mistake shows before a user opens a second tab.
    throw new InvalidArgumentError(
      `the id ${describeValue(target)} may have several connections: pass a handler's connection or one of connectionsOf(id), or set limits.connectionsPerIdMax to 1`,
    );
  }

  #onSocket(socket: WebSocket, end: RemoteEnd, headers: IncomingHttpHeaders): void {
    const connection = new ClientConnection(socket, end, this.#host, (credentials) =>
      this.#onHello(connection, credentials, headers),
    );
    this.#connections.add(connection);
  }

  #onHello(connection: ClientConnection, credentials: string, headers: IncomingHttpHeaders): void {
    if (this.#authentications.isFull)
      return connection.end('the server has reached its limit pendingHandshakesMax', closeCode.unavailable);
    this.#pending.remove(connection.remote);
    void this.#authentications.run(connection, credentials, headers);
  }

  #admit(connection: ClientConnection, identity: Identity): void {
    // The server may not have noticed that the client has lost its earlier connection. But on one that expires, the
    // client still waits for answers.
    const twin = this.#byId
      .get(identity.id)
      ?.find(({ instance, isExpiring }) => instance === connection.instance && !isExpiring);
    // The authentication of an abandoned attempt can end after that of the next one.
    if (twin !== undefined)
      (twin.serial < connection.serial ? twin : connection).end('the client has connected again');
    if (connection.isEnded) return;
    const obstacle = this.#obstacleFor(identity.id, connection);
    if (obstacle === undefined) this.#onUp(connection, identity);
    else connection.end(obstacle, closeCode.unavailable);
  }

  /** Returns why an authenticated client cannot be admitted now. */
  #obstacleFor(id: string, { instance }: ClientConnection): string | undefined {
    const { clientsMax, connectionsPerIdMax } = this.#settings.limits;
    if (this.#closing.hasBegun) return 'the server was closed';
    if (this.#clients >= clientsMax) return 'the server has reached its limit clientsMax';
    const others = this.#byId.get(id)?.filter((other) => other.instance !== instance) ?? [];
    if (others.length >= connectionsPerIdMax)
      return "this id has reached the server's limit connectionsPerIdMax";
    return undefined;
  }

  #onUp(connection: ClientConnection, identity: Identity): void {
    const { id } = identity;
    const { remote } = connection;
    const others = this.#byId.get(id) ?? [];
    const handle: Connection = Object.freeze({ id });
    connection.admit(identity, handle);
    this.#byHandle.set(handle, connection);
    this.#byId.set(id, others.concat(connection));
    this.#clients++;
    if (others.length === 0)
      this.#settings.guard.run('onClientUp', () => this.#callbacks.onClientUp?.(id, identity));
    this.#settings.callbacks.onEvent({ type: 'up', id, remote });
  }

  #onEnded(connection: ClientConnection, reason: string): void {
    const { remote, handle } = connection;
    const { callbacks, guard } = this.#settings;
    this.#authentications.abort(connection);
    if (handle === undefined) return callbacks.onEvent({ type: 'handshakeFailed', remote, reason });
    const { id } = handle;
    this.#byHandle.set(handle, undefined);
    const others = this.#byId.get(id)?.filter((other) => other !== connection) ?? [];
    if (others.length > 0) this.#byId.set(id, others);
    else this.#byId.delete(id);
    this.#clients--;
    callbacks.onEvent({ type: 'down', id, remote, reason });
    if (others.length === 0) guard.run('onClientDown', () => this.#callbacks.onClientDown?.(id, reason));
  }

  #onLimit(details: Omit<LimitEvent, 'type' | 'times'>): void {
    const times = this.#shortages.add(`${details.limit} ${details.action}`, this.#settings.clock.now());
    // Later, because the listener may end a connection that is in the middle of sending an item.
    if (times > 0)
      queueMicrotask(() => this.#settings.callbacks.onEvent({ type: 'limitReached', ...details, times }));
  }

  #onRejected(reason: RejectReason, remote: string): void {
    const times = this.#rejections.add(reason, this.#settings.clock.now());
    if (times > 0) this.#settings.callbacks.onEvent({ type: 'connectionRejected', reason, remote, times });
  }
}
