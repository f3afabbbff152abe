/** The typed streams of exposed views. They check what a client sends, and pass it to the node's `Views`. */
import { type Optional, parseFunction, parseKnown, parseString } from '@synod/core/toolkit';
import {
  type ClientCall,
  type InputLimits,
  type Schema,
  type ServerLimits,
  typedCalls,
  type WebSocketServer,
} from '@synod/transport-ws';
import type { Exposable } from '../node/exposable.js';
import { parsePrevious } from '../options.js';
import { type InputTurns, validatorOf } from './client-inputs.js';
import { methodOf } from './protocol.js';
import { StreamQuota } from './stream-quota.js';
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

/** The views that one server offers. */
export class ExposedViews {
  readonly #node: Exposable;
  readonly #server: WebSocketServer;
  readonly #turns: InputTurns;
  readonly #quota: StreamQuota;

  constructor(
    node: Exposable,
    server: WebSocketServer,
    turns: InputTurns,
    limits: Optional<ServerLimits> = {},
  ) {
    this.#node = node;
    this.#server = server;
    this.#turns = turns;
    this.#quota = new StreamQuota(limits, (user) => server.disconnect(user));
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
    const validate = validatorOf(schema, { membersMax, bytes });
    const views = this.#node.views();
    const turns = this.#turns;
    async function* updates(sent: unknown, call: ClientCall) {
      await turns.wait(call);
      let given: unknown;
      try {
        const { value } = await validate(sent, call);
        given = await args(value, call.identity);
      } catch (error) {
        views.failed(view, error);
        throw error;
      }
      yield* views.follow(view, given, call.identity, call.signal);
    }
    const follow = (sent: unknown, call: ClientCall) => {
      if (this.#quota.admits(call.from)) return this.#quota.counted(call.from, updates(sent, call));
      views.failed(view, this.#quota.refusal);
      throw this.#quota.refusal;
    };
    typedCalls(this.#server, { [methodOf('view', name)]: follow });
  }
}
