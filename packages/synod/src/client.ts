/**
 * Client for web pages and other programs that are not nodes of the cluster. It calls commands and watches views (named
 * parts of the state). A node offers both through its option `serve`.
 *
 * @example A page that switches a flag.
 * ```ts
 * import { connect } from 'synod/client';
 * import type { Config } from './config.js'; // export type Config = typeof config;
 *
 * const config = connect<Config>('ws://localhost:8080');
 * document.onclick = () => config.commands.set({ name: 'dark', on: true });
 * for await (const flags of config.watch('flags')) document.body.className = flags.dark ? 'dark' : 'light';
 * ```
 *
 * @packageDocumentation
 */

import { InvalidArgumentError } from '@synod/core';
import { parseKnown } from '@synod/core/internal';
import { ClientConnection, type ClientSocket } from './clients/connection.js';
import type { CallOptions, Calls, Machine } from './machine/machine.js';
import { parseSignal } from './options.js';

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
}

/** Commands and views of a cluster. */
export interface Client<Commands, Views> {
  /**
   * Calls commands. If the connection is lost, calls are retried, but each command is still executed only once. The
   * time limit is at most five minutes.
   */
  readonly commands: Calls<Commands>;
  /**
   * Watches a view. Yields the current value, and then the new value after each change. After a reconnect it continues
   * with the newest value. If the value changes several times before the consumer asks for the next one, only the
   * latest value is yielded.
   *
   * @param options - Abort signal that stops the watch.
   */
  watch<Name extends keyof Views & string>(
    view: Name,
    options?: { readonly signal?: AbortSignal },
  ): AsyncGenerator<Views[Name], undefined>;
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
 * @param options - WebSocket class.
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
  const { WebSocket = globalThis.WebSocket as ConnectOptions['WebSocket'] } = parseKnown(options, 'options', [
    'WebSocket',
  ]);
  if (WebSocket === undefined)
    throw new InvalidArgumentError(
      'this platform has no WebSocket: install the package ws, and pass its WebSocket class in the options',
    );
  const connection = new ClientConnection([url].flat(), (address) => new WebSocket(address as never));
  const commands = new Proxy(
    {},
    {
      get: (_, name) =>
        // Do not treat `then` and `toJSON` as commands. Otherwise awaiting this object, or serializing it for a log,
        // would call them on the cluster.
        typeof name === 'symbol' || name === 'then' || name === 'toJSON'
          ? undefined
          : (input: unknown, callOptions?: CallOptions) => connection.call(name, input, callOptions),
    },
  );
  const client: Client<unknown, Readonly<Record<string, unknown>>> = {
    commands,
    watch: (view, { signal } = {}) => connection.watch(view, parseSignal(signal)),
    close: () => connection.close(),
  };
  return client as ClientOf<M>;
}
