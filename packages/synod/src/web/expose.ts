/** A WebSocket server that offers the declared commands and views of a machine. */
/// <reference lib="esnext.disposable" preserve="true" />
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseFunction, parseInteger, parseKnown, timerDelayMsMax } from '@synod/core/toolkit';
import {
  type ClientIdentity,
  createWebSocketServer,
  type DrainOptions,
  type WebSocketServer,
  type WebSocketServerOptions,
} from '@synod/transport-ws';
import type { CallArguments } from '../machine/machine.js';
import type { NotPlain, PlainDataOnly } from '../machine/plain-types.js';
import type { Exposable } from '../node/exposable.js';
import type { Node } from '../node/node.js';
import { callTimeoutMs } from '../options.js';
import { Availability } from './availability.js';
import { InputTurns } from './client-inputs.js';
import { type CommandDefinition, ExposedCommands } from './exposed-commands.js';
import { type AnyViewDefinition, ExposedViews, type ViewDefinition } from './exposed-views.js';
import type { Api } from './protocol.js';

/** Options of {@link expose}. All but `staleMs` are those of a WebSocket server. */
export interface ExposeOptions<User extends ClientIdentity> extends WebSocketServerOptions<User> {
  /**
   * The server ends and refuses connections while its node cannot confirm that it is at most this many milliseconds out
   * of date. Default 10 000.
   */
  readonly staleMs?: number | undefined;
  /**
   * Milliseconds between heartbeats. Each end closes the connection after three silent periods. Default: a quarter of
   * `staleMs`, so that clients leave a silent server as soon as one that is cut off from its cluster.
   */
  readonly heartbeatMs?: number | undefined;
}

/** What the handler of a command returns. */
export type ResultOfCommand<Handler> = Handler extends (...all: never[]) => infer Result ? Result : never;

/** A server for the clients of `createClient`. Export it, so that the page can import its type. */
export interface Exposed<State, Commands, Old, User extends ClientIdentity, Calls = unknown, Views = unknown>
  extends Api<Calls, Views> {
  /**
   * Lets clients call a command of the machine. They get its result, or the `CallRefusedError` that its handler throws.
   * Of any other error they learn only the code.
   *
   * @returns This server, with a type that includes the command.
   * @throws InvalidArgumentError when the machine has no such command, it is exposed already, or the definition is invalid.
   */
  command<Name extends keyof Commands & string, Sent, Input>(
    name: Name,
    definition: CommandDefinition<Sent, Input, User, CallArguments<Commands[Name]>[0]>,
  ): Exposed<
    State,
    Commands,
    Old,
    User,
    Calls & Record<Name, [Sent, ResultOfCommand<Commands[Name]>]>,
    Views
  >;
  /**
   * Lets clients follow a function of the state. Its first value is linearizable, and it never goes back. `allow` decides
   * for each viewer and each change who sees it.
   *
   * @returns This server, with a type that includes the view.
   * @throws InvalidArgumentError when the name is taken, or the definition is invalid.
   *
   * @example
   * ```ts
   * api.view('room', {
   *   input: z.string(),
   *   allow: (state, id, user) => state.rooms.get(id)?.members.has(user.id) === true,
   *   select: (state, id) => state.rooms.get(id)?.messages.slice(-50),
   * });
   * ```
   */
  view<Name extends string, Sent, Input, Value, Args = Input>(
    this: PlainDataOnly<
      NotPlain<'the arguments of the view', Args> | NotPlain<'the value of the view', Value>
    >,
    name: Name,
    definition: ViewDefinition<State, Old, User, Sent, Input, Args, Value>,
  ): Exposed<State, Commands, Old, User, Calls, Views & Record<Name, [Sent, Value]>>;
  /** The underlying server, for `address`, `disconnect` and further `typedCalls`. */
  readonly server: WebSocketServer<User>;
  /**
   * Starts to listen. It waits at most a second for the node to become ready. Until it is, clients are told to try again.
   *
   * @throws TransportListenError when it cannot listen.
   */
  start(): Promise<void>;
  /** Answers the open commands, and sends the clients elsewhere. Call it before `node.close`. */
  close(options?: DrainOptions): Promise<void>;
  /** Calls `close`, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const optionNames = [
  'listen',
  'authenticate',
  'around',
  'origins',
  'limits',
  'heartbeatMs',
  'onEvent',
  'staleMs',
];

/**
 * Creates a WebSocket server through which pages use a machine. It offers only what is declared on it, and does not
 * listen before `start`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 *
 * @example
 * ```ts
 * export const api = expose(node, { listen: { server, path: '/api' }, origins, authenticate })
 *   .command('bid', { input: z.int(), args: (amount, user) => ({ amount, user: user.id }) })
 *   .view('top', { input: z.void(), allow: () => true, select: (state) => state.top });
 * await api.start();
 * ```
 */
export function expose<State, Commands, Old, User extends ClientIdentity>(
  node: Node<State, Commands, Old>,
  options: ExposeOptions<User>,
): Exposed<State, Commands, Old, User> {
  const { staleMs = callTimeoutMs, authenticate, ...others } = parseKnown(options, 'options', optionNames);
  const internals = internalsOf(node);
  parseInteger(staleMs, 'staleMs', 1, timerDelayMsMax);
  parseFunction(authenticate, 'authenticate');
  const availability = new Availability(node, staleMs);
  const server = createWebSocketServer<User>({
    ...others,
    heartbeatMs: others.heartbeatMs ?? Math.ceil(staleMs / 4),
    async authenticate(request) {
      // `authenticate` may read the state, and would then wait for a node that cannot serve.
      availability.check();
      const user = await authenticate(request);
      availability.check();
      return user;
    },
  });
  const turns = new InputTurns();
  const commands = new ExposedCommands(internals, server, turns);
  const views = new ExposedViews(internals, server, turns, options.limits);
  const exposed = {
    server,
    command(name: string, definition: Parameters<ExposedCommands['add']>[1]) {
      commands.add(name, definition);
      return exposed;
    },
    view(name: string, definition: AnyViewDefinition) {
      views.add(name, definition);
      return exposed;
    },
    async start() {
      await availability.start(() => {
        for (const id of server.connected()) server.disconnect(id);
      });
      await server.start();
    },
    close: (limits?: DrainOptions) => server.close(limits).finally(() => availability.close()),
    [Symbol.asyncDispose]: (): Promise<void> => exposed.close(),
  };
  return exposed as never;
}

function internalsOf(node: unknown): Exposable {
  const internals: Exposable | undefined = Object(node)['~expose'];
  if (internals !== undefined) return internals;
  throw new InvalidArgumentError(`node is ${describeValue(node)}: it must be the result of await open(…)`);
}
