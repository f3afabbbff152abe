/** The typed streams of exposed views. They check what a client sends, and pass it to the node's `Views`. */
import { CallRefusedError, isSynodError } from '@synod/core';
import { type Optional, parseFunction, parseKnown, parseString } from '@synod/core/toolkit';
import {
  type ClientCall, defaultServerLimits, type ServerLimits,
  type InputLimits,
  type Schema,
  typedCalls,
  type WebSocketServer,
  withSchema,
} from '@synod/transport-ws';
import type { Exposable } from '../node/exposable.js';
import { parsePrevious } from '../options.js';
import { methodOf } from './protocol.js';
import type { DeclaredView } from './viewer.js';

/**
 * What clients can see of the state. `allow`, `select` and `previous` are synchronous, and run again when a part of the
 * state that they have read changes. Nothing else makes them run, so they must not depend on a variable or a clock.
 */
export interface ViewDefinition<State, Old, User, Sent, Input, Args, Value> extends InputLimits {
  /** Validates what the client sends. Any Standard Schema, such as one of Zod, Valibot or ArkType. */
  readonly input: Schema<Input, Sent>;
  /**
   * Returns the arguments of the other functions, as plain data. Add the user's id if the value depends on it. It runs
   * when a view begins and after each reconnection. If it throws a `CallRefusedError`, the view fails. Default: the input.
   */
  readonly args?: ((input: Input, user: User) => Args | Promise<Args>) | undefined;
  /**
   * Returns whether a user may see the view. While it returns `false`, the user gets only the code `FORBIDDEN`, or the
   * `CallRefusedError` that it throws. It also guards `previous`. Required: a public view has `allow: () => true`.
   */
  readonly allow: (state: State, args: NoInfer<Args>, user: User) => boolean;
  /**
   * Returns the value, as plain data. All viewers with equal arguments share each run. While it throws a
   * `CallRefusedError`, they get that instead of a value. Of any other error they learn only a code.
   */
  readonly select: (state: State, args: NoInfer<Args>) => Value;
  /**
   * A function for each earlier version of the machine, as in `{ 1: (old, args) => … }`. It runs instead of `select`
   * while that version is active. Default: the view is `stale` with `MIGRATING` if it reads a key that a migration changes.
   */
  readonly previous?: Readonly<Record<number, (old: Old, args: NoInfer<Args>) => NoInfer<Value>>> | undefined;
}

/** A definition whose types are not known. */
export type AnyViewDefinition = ViewDefinition<never, never, unknown, unknown, unknown, unknown, unknown>;

const definitionNames = ['input', 'args', 'allow', 'select', 'previous', 'membersMax', 'bytes'];
/** A user may follow this many views for each connection that the limits allow, however the views are spread. */
const viewsPerConnection = 128;

/** The views that one server offers. */
export class ExposedViews {
  readonly #node: Exposable;
  readonly #server: WebSocketServer;
  /**
   * The streams of a user begin, and end, in one turn of the event loop if the user wants that. With all that the
   * transport allows, that turn would last longer than an election timeout.
   */
  readonly #viewsPerUserMax: number;
  /** Shared by all refusals, because creating an error costs as much as opening the stream. */
  readonly #tooMany: CallRefusedError;
  /** The number of open streams of each user who has one. */
  readonly #counts = new Map<string, number>();

  constructor(node: Exposable, server: WebSocketServer, limits: Optional<ServerLimits> = {}) {
    const {
      connectionsPerIdMax = defaultServerLimits.connectionsPerIdMax,
      streamsOpenMax = defaultServerLimits.streamsOpenMax,
    } = limits;
    this.#node = node;
    this.#server = server;
    this.#viewsPerUserMax = Math.max(2 * streamsOpenMax, viewsPerConnection * connectionsPerIdMax);
    const message = `a user may follow at most ${this.#viewsPerUserMax} views on one server: leave some`;
    this.#tooMany = new CallRefusedError({ code: 'OVERLOADED', message, retryable: true });
  }

  /** @throws InvalidArgumentError when the name is taken, or the definition is invalid. */
  add(name: string, definition: AnyViewDefinition): void {
    const subject = `the view ${parseString(name, 'the name of the view')}`;
    parseKnown(definition, `the definition of ${subject}`, definitionNames);
    const { input: schema, args = (input: unknown) => input, membersMax, bytes } = definition;
    parseFunction(args, `args of ${subject}`);
    const view: DeclaredView = {
      name,
      allow: parseFunction(definition.allow, `allow of ${subject}, which says who may see it,`),
      select: parseFunction(definition.select, `select of ${subject}`),
      previous: parsePrevious(definition.previous),
    };
    // The schema runs inside the stream, so that a view whose inputs are all refused is counted as failing.
    const validate = withSchema(schema, (value) => ({ value }), { membersMax, bytes });
    const views = this.#node.views();
    async function* updates(sent: unknown, call: ClientCall) {
      let given: unknown;
      try {
        const { value } = await validate(sent, call).catch(refuseInput);
        given = await args(value, call.identity);
      } catch (error) {
        views.failed(view, error);
        throw error;
      }
      yield* views.follow(view, given, call.identity, call.signal);
    }
    const follow = (sent: unknown, call: ClientCall) => {
      if (this.#countOf(call.from) < this.#viewsPerUserMax) return this.#counted(call.from, updates(sent, call));
      views.failed(view, this.#tooMany);
      throw this.#tooMany;
    };
    typedCalls(this.#server, { [methodOf('view', name)]: follow });
  }

  #countOf(user: string): number {
    return this.#counts.get(user) ?? 0;
  }

  async *#counted<Item>(user: string, items: AsyncIterable<Item>): AsyncGenerator<Item, undefined> {
    this.#counts.set(user, this.#countOf(user) + 1);
    try {
      yield* items;
    } finally {
      if (this.#countOf(user) > 1) this.#counts.set(user, this.#countOf(user) - 1);
      else this.#counts.delete(user);
    }
  }
}

/** The issues of an input are for the client. An exception of the schema, which is the error's cause, is not. */
function refuseInput(error: unknown): never {
  throw isSynodError(error) && error.cause === undefined ? new CallRefusedError(error) : error;
}
