/**
 * Client for web pages and other programs that are not nodes of the cluster. It calls commands, and reads and watches
 * views (named queries). A node offers both through its option `serve`.
 *
 * @example A page that switches a flag.
 * ```ts
 * import { connect } from 'synod/client';
 * import type { Config } from './config.js'; // export type Config = typeof config;
 *
 * const config = connect<Config>('ws://localhost:8080');
 * document.onclick = () => config.commands.set({ name: 'dark', on: true });
 * for await (const flags of config.watch('flags', { staleMs: Infinity }))
 *   document.body.className = flags.dark ? 'dark' : 'light';
 * ```
 *
 * @packageDocumentation
 */

import { InvalidArgumentError } from '@synod/core';
import { parseFunction, parseKnown } from '@synod/core/toolkit';
import { call, events, parseInput, read, watch } from './clients/client-requests.js';
import { ClientConnection, type ClientSocket } from './clients/connection.js';
import type { EventLog, LoggedEvent } from './machine/event-log.js';
import type { CallOptions, Calls, CommandInput, Machine } from './machine/machine.js';
import type { EventOptions, ReadOptions, WatchOptions } from './node/node.js';
import { parseCursor, parseWatchOptions } from './options.js';

export type { ClientSocket } from './clients/connection.js';
export type { CallOptions, Calls } from './machine/machine.js';

/** Options of {@link connect}. */
export interface ConnectOptions {
  /**
   * The WebSocket class to use, for example from the package `ws`. Default: the global `WebSocket`, which Node.js has
   * from version 22.
   */
  readonly WebSocket?: new (
    url: never,
  ) => ClientSocket;
  /**
   * Called with the new `context.epoch` when the client finds that the cluster was restored or recovered. Acknowledged
   * commands may then be lost, so give up what they have granted, such as a lock. From then on, the client uses no node
   * of an earlier epoch.
   */
  readonly onEpoch?: ((epoch: number) => void) | undefined;
}

/** What a view returns. */
export type ViewResult<View> = View extends (...parameters: never[]) => infer Value ? Value : never;

/** The option `input`, which is required if the view takes an input. */
export type ViewInput<View> =
  undefined extends CommandInput<View>
    ? { readonly input?: CommandInput<View> }
    : { readonly input: CommandInput<View> };

/** The options of a read or watch as a list of parameters. They are optional if the view takes no input. */
export type ViewOptions<View, Options> =
  undefined extends CommandInput<View>
    ? [options?: Options & ViewInput<View>]
    : [options: Options & ViewInput<View>];

/** Commands and views of a cluster. */
export interface Client<Commands, Views> {
  /**
   * Calls commands. If the connection is lost, calls are retried, but each command is still executed only once, and
   * in the order of the calls. A call that fails does not stop later ones. The time limit is at most five minutes.
   */
  readonly commands: Calls<Commands>;
  /**
   * Reads a view. The answer is linearizable, unless you pass `staleMs`. Unlike a call, a read writes nothing to the log.
   *
   * @param options - Input of the view, time limit, signal, and how old the answer may be.
   */
  read<Name extends keyof Views & string>(
    view: Name,
    ...options: ViewOptions<Views[Name], ReadOptions>
  ): Promise<ViewResult<Views[Name]>>;
  /**
   * Watches a view. Yields the current value, and then the new value after each change. After a reconnect it continues
   * with the newest value. If the value changes several times before the consumer asks for the next one, only the
   * latest value is yielded. After its first value, the watch throws an error with the code `STALE` if no node confirms
   * within `staleMs` that it is up to date.
   *
   * @param options - Input of the view, signal, and how old the value may be.
   */
  watch<Name extends keyof Views & string>(
    view: Name,
    ...options: ViewOptions<Views[Name], WatchOptions>
  ): AsyncGenerator<ViewResult<Views[Name]>, undefined>;
  /**
   * Yields every event of a view that returns an `EventLog`, in order and without gaps, also across reconnects. Throws
   * like a watch, with the code `EVENTS_TRIMMED` when the next event has been deleted, and with `EVENTS_RESTORED` when the
   * position is from before a restore.
   *
   * @param options - First position, input of the view, signal, and how long new events may go unnoticed.
   */
  events<Name extends keyof Views & string>(
    view: Name,
    options: EventOptions & ViewInput<Views[Name]>,
  ): AsyncGenerator<
    ViewResult<Views[Name]> extends EventLog<infer Event> ? LoggedEvent<Event> : never,
    undefined
  >;
  /** Closes the connection. */
  close(): void;
}

/** Client for a machine: `ClientOf<typeof locks>`. */
export type ClientOf<M> =
  M extends Machine<infer _State, infer Commands, infer Views> ? Client<Commands, Views> : never;

/**
 * Connects to a node that offers commands and views. The client reconnects whenever the connection is lost, until it is
 * closed.
 *
 * @param url - Address of the node, such as `wss://example.org/state`, or a list of addresses. The client switches to
 * the next address when the connection is lost, or when the node has been silent or without a leader for six seconds.
 * @throws InvalidArgumentError when there is no address or the platform has no WebSocket.
 *
 * @example
 * ```ts
 * const client = connect<typeof locks>('ws://localhost:8080');
 * await client.commands.acquire({ name: 'db', owner: 'me' });
 * client.close();
 * ```
 */
export function connect<M>(url: string | readonly string[], options: ConnectOptions = {}): ClientOf<M> {
  const { WebSocket = globalThis.WebSocket as ConnectOptions['WebSocket'], onEpoch } = parseKnown(
    options,
    'options',
    ['WebSocket', 'onEpoch'],
  );
  if (onEpoch !== undefined) parseFunction(onEpoch, 'onEpoch');
  if (WebSocket === undefined)
    throw new InvalidArgumentError(
      'this platform has no WebSocket: install the package ws, and pass its WebSocket class in the options',
    );
  const connection = new ClientConnection([url].flat(), (address) => new WebSocket(address as never));
  connection.onEpoch = onEpoch;
  const commands = new Proxy(
    {},
    {
      get: (_, name) =>
        // Do not treat `then` and `toJSON` as commands. Otherwise awaiting this object, or serializing it for a log,
        // would call them on the cluster.
        typeof name === 'symbol' || name === 'then' || name === 'toJSON'
          ? undefined
          : (input: unknown, callOptions?: CallOptions) => call(connection, name, input, callOptions),
    },
  );
  const subscription = (
    view: string,
    given: WatchOptions & { input?: unknown },
    others: readonly string[],
  ) => ({
    view,
    ...parseWatchOptions(given, ['input', ...others]),
    input: parseInput(view, given.input).input,
  });
  const client: Record<keyof Client<never, never>, unknown> = {
    commands,
    read: (view: string, given?: ReadOptions) => read(connection, view, given),
    watch: (view: string, given: WatchOptions = {}) => watch(connection, subscription(view, given, [])),
    events: (view: string, given: EventOptions) =>
      events(connection, subscription(view, given, ['from', 'epoch']), parseCursor(given)),
    close: () => connection.close(),
  };
  return client as ClientOf<M>;
}
