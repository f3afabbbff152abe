/** A server: authenticates clients, and keeps their connections by id. */
import type { IncomingHttpHeaders } from 'node:http';
import { isDate } from 'node:util/types';
import { InvalidArgumentError } from '@synod/core';
import {
  deferred,
  describeValue,
  parseFunction,
  parseKnown,
  parseString,
  parseText,
} from '@synod/core/toolkit';
import type { WebSocket } from 'ws';
import type { CallTarget, Connection } from '../../calls/call-handler.js';
import type { CallPort, CallServer } from '../../calls/call-port.js';
import type { Exchange } from '../../calls/exchange.js';
import { definiteFailure, ExchangeError } from '../../calls/exchange-error.js';
import { createGuardedController } from '../../calls/guarded-signal.js';
import { type RejectReason, ThrottledCounts } from '../../sockets/events.js';
import type { ListenAddress } from '../../sockets/listen-options.js';
import { Listener } from '../../sockets/listener/listener.js';
import type { RemoteEnd } from '../../sockets/listener/listener-contract.js';
import { PendingHandshakes } from '../../sockets/listener/listener-limits.js';
import { type DrainOptions, drain, parseDrainMs } from '../link/graceful-close.js';
import { closeCode, type Hello } from '../link/link-handshake.js';
import { BufferBudget } from './buffer-budget.js';
import { ClientConnection, type ConnectionHost, renewalMs } from './client-connection.js';
import {
  type ClientIdentity,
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
  /** Returns the connections of an id, oldest first, without those that are being renewed. */
  connectionsOf(id: string): readonly Connection[];
  /**
   * Ends all connections of an id, including those that are being authenticated. Its clients connect again, so first
   * make `authenticate` refuse them if they are to stay away.
   */
  disconnect(id: string): void;
  /** Stops accepting clients, waits for open calls, and closes all connections. Clients then try to reconnect. */
  close(options?: DrainOptions): Promise<void>;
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

const idCharactersMax = 256;

/** A call of `authenticate` that has not returned. */
interface Authentication {
  readonly controller: AbortController;
  /** The ids that were disconnected meanwhile. The result may predate the withdrawal of their access. */
  readonly disconnected: Set<string>;
}

class Server<Identity extends ClientIdentity> implements WebSocketServer<Identity> {
  readonly '~calls': CallPort<'server'>;
  readonly #settings: ServerSettings<Identity>;
  readonly #host: ConnectionHost;
  readonly #pending: PendingHandshakes;
  /** Every connection whose socket is not closed yet. */
  readonly #connections = new Set<ClientConnection>();
  readonly #authentications = new Map<ClientConnection, Authentication>();
  /** The connections that are up, oldest first. */
  readonly #byId = new Map<string, readonly ClientConnection[]>();
  /** The connection that each value of the user's code stands for, until it ends. */
  readonly #byHandle = new Map<unknown, ClientConnection>();
  readonly #rejections = new ThrottledCounts<RejectReason>();
  readonly #allClosed = deferred();
  #clients = 0;
  #callbacks: ServerCallbacks<Identity> = {};
  #listener: Listener | undefined;
  #listening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(settings: ServerSettings<Identity>) {
    const { clock, limits } = settings;
    this.#settings = settings;
    this['~calls'] = {
      role: 'server',
      settings,
      exchangeWith: (id, method) => this.#exchangeWith(id, method),
    };
    this.#pending = new PendingHandshakes(
      clock,
      limits.pendingHandshakesMax,
      limits.handshakeTimeoutMs,
      (reason, remote) => this.#onRejected(reason, remote),
    );
    this.#host = {
      settings,
      budget: new BufferBudget(this.#connections, limits.bufferedBytesMax),
      onEnded: (connection, reason) => this.#onEnded(connection, reason),
      onClosed: (connection) => {
        this.#connections.delete(connection);
        if (this.#closing !== undefined && this.#connections.size === 0) this.#allClosed.resolve();
      },
    };
  }

  get address(): ListenAddress | undefined {
    return this.#closing === undefined ? this.#listener?.address : undefined;
  }

  async start(callbacks: ServerCallbacks<Identity> = {}): Promise<void> {
    if (this.#closing !== undefined)
      throw new InvalidArgumentError('the server is closed: create another one');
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
    return connections
      .filter(({ isExpiring }) => !isExpiring)
      .map(({ link }) => link?.connection as Connection);
  }

  disconnect(id: string): void {
    parseString(id, 'id');
    for (const { disconnected } of this.#authentications.values()) disconnected.add(id);
    for (const connection of this.#byId.get(id) ?? [])
      connection.end('the server disconnected the client', closeCode.unavailable);
  }

  async close(options: DrainOptions = {}): Promise<void> {
    const drainMs = parseDrainMs(options);
    this.#closing ??= this.#shutDown(drainMs);
    await this.#closing;
  }

  async #shutDown(drainMs: number): Promise<void> {
    await this.#listening?.catch(() => {});
    await this.#listener?.close();
    if (this.#connections.size === 0) return;
    // Each connection ends as soon as it is idle, so that its client can move to another server.
    const close = async (connection: ClientConnection): Promise<void> => {
      if (connection.link !== undefined && !connection.isEnded) await drain(connection.link, drainMs);
      connection.end('the server was closed', closeCode.closing);
    };
    await Promise.all([...this.#connections].map(close));
    await this.#allClosed.promise;
  }

  #exchangeWith(target: CallTarget, method: string): Exchange {
    const isHandle = typeof target === 'object' && target !== null;
    const id = parseString(isHandle ? target.id : target, 'id');
    const refuse = (...failure: Parameters<typeof definiteFailure>): never => {
      throw new ExchangeError(id, method, definiteFailure(...failure));
    };
    // Also while the id has only one connection, so that the mistake shows before a user opens a second tab.
    if (!isHandle && this.#settings.limits.connectionsPerIdMax > 1)
      throw new InvalidArgumentError(
        `the id ${describeValue(id)} may have several connections: pass a handler's connection or one of connectionsOf(id), or set limits.connectionsPerIdMax to 1`,
      );
    const exchange = (isHandle ? this.#byHandle.get(target) : this.#byId.get(id)?.at(-1))?.link?.exchange;
    if (this.#closing !== undefined && !exchange?.isServing) return refuse('CLOSED', 'the server is closed');
    return exchange ?? refuse('NOT_CONNECTED', `the client ${describeValue(id)} is not connected`);
  }

  #onSocket(socket: WebSocket, end: RemoteEnd, headers: IncomingHttpHeaders): void {
    const connection = new ClientConnection(socket, end, this.#host, (hello) => {
      void this.#authenticate(connection, hello, headers);
    });
    this.#connections.add(connection);
  }

  async #authenticate(
    connection: ClientConnection,
    hello: Hello,
    headers: IncomingHttpHeaders,
  ): Promise<void> {
    const { authenticate, guard, clock, limits: ownLimits } = this.#settings;
    // Newcomers must not displace a running authentication, or under load none would ever end.
    if (this.#authentications.size >= ownLimits.pendingHandshakesMax)
      return connection.end('the server has reached its limit pendingHandshakesMax', closeCode.unavailable);
    this.#pending.remove(connection.remote);
    const stopTimer = clock.after(ownLimits.handshakeTimeoutMs, () => {
      this.#onRejected('TIMED_OUT', connection.remote);
      connection.end('authenticate did not return within handshakeTimeoutMs', closeCode.unavailable);
    });
    const controller = createGuardedController(guard);
    const { signal } = controller;
    signal.addEventListener('abort', stopTimer);
    const disconnected = new Set<string>();
    this.#authentications.set(connection, { controller, disconnected });
    try {
      const { credentials, limits, instance } = hello;
      const identity = await authenticate({ credentials, headers, remote: connection.remote, signal });
      this.#authentications.delete(connection);
      if (connection.isEnded) return;
      if (!identity) return connection.end('the server refused the credentials', closeCode.refused);
      const id = parseId(identity);
      if (parseExpiry(identity) <= Date.now() + renewalMs)
        return connection.end('the credentials have expired', closeCode.unavailable);
      connection.instance = instance;
      // The client still waits for answers on a connection that expires.
      for (const earlier of this.#byId.get(id) ?? [])
        if (earlier.instance === instance && !earlier.isExpiring)
          earlier.end('the client has connected again');
      const obstacle = this.#obstacleFor(id, instance, disconnected);
      if (obstacle !== undefined) return connection.end(obstacle, closeCode.unavailable);
      connection.admit(identity, limits);
      this.#onUp(connection, identity);
    } catch (error) {
      this.#authentications.delete(connection);
      if (!signal.aborted) guard.report('authenticate', error);
      connection.end('the server could not check the credentials', closeCode.unavailable);
    } finally {
      stopTimer();
    }
  }

  /** Returns why an authenticated client cannot be admitted now. */
  #obstacleFor(id: string, instance: string, disconnected: ReadonlySet<string>): string | undefined {
    const { clientsMax, connectionsPerIdMax } = this.#settings.limits;
    if (this.#closing !== undefined) return 'the server was closed';
    if (disconnected.has(id)) return 'the server disconnected the client';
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
    if (connection.link !== undefined) connection.link.connection = handle;
    this.#byHandle.set(handle, connection);
    this.#byId.set(id, others.concat(connection));
    this.#clients++;
    if (others.length === 0)
      this.#settings.guard.run('onClientUp', () => this.#callbacks.onClientUp?.(id, identity));
    this.#settings.callbacks.onEvent({ type: 'up', id, remote });
  }

  #onEnded(connection: ClientConnection, reason: string): void {
    const { remote, link } = connection;
    const { callbacks, guard } = this.#settings;
    this.#authentications.get(connection)?.controller.abort();
    this.#authentications.delete(connection);
    if (link === undefined) return callbacks.onEvent({ type: 'handshakeFailed', remote, reason });
    const id = link.peer;
    this.#byHandle.delete(link.connection);
    const others = this.#byId.get(id)?.filter((other) => other !== connection) ?? [];
    if (others.length > 0) this.#byId.set(id, others);
    else this.#byId.delete(id);
    this.#clients--;
    callbacks.onEvent({ type: 'down', id, remote, reason });
    if (others.length === 0) guard.run('onClientDown', () => this.#callbacks.onClientDown?.(id, reason));
  }

  #onRejected(reason: RejectReason, remote: string): void {
    const times = this.#rejections.add(reason, this.#settings.clock.now());
    if (times > 0) this.#settings.callbacks.onEvent({ type: 'connectionRejected', reason, remote, times });
  }
}

function parseExpiry({ expiresAt }: ClientIdentity): number {
  if (expiresAt === undefined) return Number.POSITIVE_INFINITY;
  if (isDate(expiresAt) && !Number.isNaN(expiresAt.getTime())) return expiresAt.getTime();
  throw new InvalidArgumentError(
    `authenticate returned the expiresAt ${describeValue(expiresAt)}: it must be a Date, such as new Date(claims.exp * 1000)`,
  );
}

function parseId({ id }: ClientIdentity): string {
  if (typeof id === 'string' && id !== '' && id.length <= idCharactersMax) return parseText(id, 'id');
  throw new InvalidArgumentError(
    `authenticate returned the id ${describeValue(id)}: it must return undefined, or an object whose id is a string of 1 to ${idCharactersMax} characters`,
  );
}
