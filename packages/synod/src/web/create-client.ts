/** A client of an exposed machine. It joins the socket to the commands and views. */
/// <reference lib="esnext.disposable" preserve="true" />
import { type Clock, InvalidArgumentError } from '@synod/core';
import { parseFunction, parseObject, parseString } from '@synod/core/toolkit';
import {
  type ClientEvent,
  createWebSocketClient,
  typedCalls,
  type Update,
  type WebSocketClient,
  type WebSocketClientOptions,
} from '@synod/transport-ws/client';
import { ClientState } from './client-state.js';
import { type CommandOptions, CommandQueue, repeatMs } from './command-queue.js';
import { copyInput } from './copy-input.js';
import { type Api, methodOf, sessionMethod } from './protocol.js';
import { type View, ViewStores } from './view-stores.js';

/** Options of {@link createClient}: those of a WebSocket client, except that it always reconnects. */
export interface ClientOptions extends WebSocketClientOptions {
  /**
   * The longest wait after the first failure to connect, which doubles with each further failure up to `delayMsMax`, in
   * milliseconds. Default `{ baseMs: 250, delayMsMax: 5000 }`.
   */
  readonly reconnect?: Exclude<WebSocketClientOptions['reconnect'], false> | undefined;
  /** Called with each event of the connection. Default: the errors of handlers on `socket` are logged. */
  readonly onEvent?: ((event: ClientEvent) => void) | undefined;
}

/** The input of a command or view, as a list of arguments. It may be left out if the schema accepts `undefined`. */
export type InputOf<Entry> = Entry extends [infer Sent, unknown]
  ? undefined extends Sent
    ? [input?: Sent]
    : [input: Sent]
  : never;

/** The result of a command, or the value of a view. */
export type OutputOf<Entry> = Entry extends [unknown, infer Output] ? Output : never;

/** A client of a server that `expose` has created. */
export interface Client<
  Server extends Api,
  Commands = NonNullable<Server['~types']>['commands'],
  Views = NonNullable<Server['~types']>['views'],
> {
  /**
   * Calls a command, after the client's earlier calls have ended. It is repeated through reconnections, failovers and
   * deploys, and takes effect at most once. If it resolves, it has taken effect.
   *
   * @throws CallRefusedError if the server has refused it, so that nothing has changed. Otherwise a SynodError, whose
   * `effect` says whether any attempt may take effect.
   */
  call<Name extends keyof Commands & string>(
    name: Name,
    ...rest: [...InputOf<Commands[Name]>, options?: CommandOptions]
  ): Promise<OutputOf<Commands[Name]>>;
  /**
   * Returns the store of a view. It follows the view while it has a listener, also through reconnections. Equal inputs of
   * plain data give the same store, so a component may call this method each time it renders.
   *
   * @example
   * ```ts
   * const { subscribe, get } = client.view('auction', id);
   * const { status, value } = useSyncExternalStore(subscribe, get);
   * ```
   */
  view<Name extends keyof Views & string>(
    name: Name,
    ...input: InputOf<Views[Name]>
  ): View<OutputOf<Views[Name]>>;
  /** The underlying client, for its `id` and for further `typedCalls`. Closing it ends this client too. */
  readonly socket: WebSocketClient;
  /** Refuses further calls, waits until the earlier ones have ended, and closes the connection for good. */
  close(): Promise<void>;
  /** Calls `close`, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const closedMessage = 'the client is closed';

const clock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/**
 * Creates a client, and connects. The client belongs to the user of its first connection, so create another after a login
 * or logout. If the server refuses it or takes it for another user, it ends, and its calls fail with `REFUSED` or
 * `USER_CHANGED`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 *
 * @example
 * ```ts
 * import type { api } from './server.ts';
 *
 * const client = createClient<typeof api>({ url: '/api' });
 * client.view('top').subscribe(({ value }) => console.log(value));
 * await client.call('bid', 100);
 * ```
 */
export function createClient<Server extends Api>(options: ClientOptions): Client<Server> {
  const state = new ClientState();
  const socket = connect(options, state);
  const send = typedCalls<Record<string, (input: unknown) => never>>(socket);
  // Heartbeats detect a silent server, so an attempt needs no short time limit, which a slow upload could exceed.
  const commands = new CommandQueue({
    state,
    clock,
    timeOfDay: Date.now,
    random: Math.random,
    open: (name, signal) => send(sessionMethod, name, { signal, timeoutMs: repeatMs }),
    send: (name, request, signal) =>
      send(methodOf('command', name), request, { signal, timeoutMs: repeatMs }),
  });
  const { follow } =
    typedCalls<Record<string, (input: unknown) => AsyncIterable<Update<Uint8Array>>>>(socket);
  const views = new ViewStores({
    ended: state.ended,
    clock,
    follow: (name, input, signal) => follow(methodOf('view', name), input, { signal }),
  });
  async function close(): Promise<void> {
    await commands.close();
    state.end('CLOSED', closedMessage);
    await socket.close();
  }
  const client = {
    call: async (name: string, input?: unknown, limits?: CommandOptions) =>
      await commands.call(parseString(name, 'the name of the command'), copyInput(input), limits),
    view: (name: string, input?: unknown) =>
      views.get(parseString(name, 'the name of the view'), copyInput(input)),
    socket,
    close,
    [Symbol.asyncDispose]: close,
  };
  return client as never;
}

/** Starts a socket that keeps the state up to date, and closes when the client ends. */
function connect(options: ClientOptions, state: ClientState): WebSocketClient {
  const { onEvent = logError, reconnect } = parseObject(options, 'options') as WebSocketClientOptions;
  parseFunction(onEvent, 'onEvent');
  if (reconnect === false)
    throw new InvalidArgumentError(
      'reconnect is false: leave it out, because commands are repeated after a reconnection',
    );
  const socket = createWebSocketClient({
    ...options,
    onEvent(event) {
      if (event.type === 'up') state.up(event.id);
      else if (event.type === 'down' || event.type === 'retrying') state.outage = event.reason;
      else if (event.type === 'refused') state.end('REFUSED', event.reason);
      return onEvent(event);
    },
  });
  // The socket has no event for a close while it is not connected. Calls would wait for it to reconnect.
  const closeSocket = socket.close.bind(socket);
  socket.close = async (drain) => {
    await closeSocket(drain);
    state.end('CLOSED', closedMessage);
  };
  // Calls and views report why the socket has failed.
  socket.start().catch(() => undefined);
  state.ended.addEventListener('abort', () => void socket.close().catch(() => undefined));
  return socket;
}

function logError(event: ClientEvent): void {
  if (event.type === 'handlerFailed') console.error(event.error);
  else if (event.type === 'callbackFailed') console.error(event.stack ?? event.reason);
}
