/** The typed calls of exposed commands. They check what a client sends, and pass it to the `CommandService`. */
import { randomUUID } from 'node:crypto';
import { CallRefusedError } from '@synod/core';
import {
  describeStack,
  describeThrown,
  emitWarning,
  isCallRefusal,
  parseChoice,
  parseFunction,
  parseKnown,
} from '@synod/core/toolkit';
import {
  type ClientCall,
  type InputLimits,
  type Schema,
  typedCalls,
  type WebSocketServer,
} from '@synod/transport-ws';
import type { Exposable } from '../node/exposable.js';
import { type InputTurns, validatorOf } from './client-inputs.js';
import { CommandService, hiddenMessage } from './command-service.js';
import { type CommandAnswer, type CommandRequest, methodOf, sessionMethod } from './protocol.js';

/** How a client's input becomes the input of a command. */
export interface CommandDefinition<Sent, Input, User, Args> extends InputLimits {
  /** Validates what the client sends. Any Standard Schema, such as one of Zod, Valibot or ArkType. */
  readonly input: Schema<Input, Sent>;
  /**
   * Returns the input of the machine's command, usually with the user's id added. To refuse the call, throw a
   * `CallRefusedError`. It runs for each attempt, so it must change nothing. It may draw random ids.
   */
  readonly args: (input: Input, user: User) => Args | Promise<Args>;
}

/** A command warns of its failures at most this often, because clients decide how often it fails. */
const warningMs = 1000;
const sessionPattern = /^[\da-f-]{36}$/;

/** The commands that one server offers. */
export class ExposedCommands {
  readonly #node: Exposable;
  readonly #server: WebSocketServer;
  readonly #turns: InputTurns;
  readonly #service: CommandService;
  /** For each exposed command, the time before which it does not warn again. */
  readonly #quietUntilMs = new Map<string, number>();

  constructor(node: Exposable, server: WebSocketServer, turns: InputTurns) {
    this.#node = node;
    this.#server = server;
    this.#turns = turns;
    this.#service = new CommandService({
      call: node.call,
      newSessionId: randomUUID,
      report: (name, error) => this.#warn(name, error.message, error.cause),
    });
    typedCalls(server, { [sessionMethod]: (name: unknown, call: ClientCall) => this.#open(name, call) });
  }

  /** @throws InvalidArgumentError when the machine has no such command, it is exposed already, or the definition is invalid. */
  add(name: string, definition: CommandDefinition<unknown, unknown, unknown, unknown>): void {
    parseChoice(name, 'the command', Object.keys(this.#node.machine.commands as object));
    const known = ['input', 'args', 'membersMax', 'bytes'];
    const { input: schema, args, ...limits } = parseKnown(definition, `the definition of ${name}`, known);
    parseFunction(args, `args of ${name}`);
    const validate = validatorOf(schema, limits);
    const prepare = async (sent: unknown, call: ClientCall) => {
      const { value } = await validate(sent, call);
      return await args(value, call.identity);
    };
    const attempt = async (request: unknown, call: ClientCall): Promise<CommandAnswer> => {
      const { input: sent, ...position } = parseRequest(request);
      await this.#turns.wait(call);
      const input = await prepare(sent, call).catch((error: unknown) => this.#refuse(name, error));
      return await this.#service.run(name, { ...position, input }, call);
    };
    const method = methodOf('command', name);
    typedCalls(this.#server, {
      [method]: (request: unknown, call: ClientCall) =>
        this.#node.monitoring.traceRequest(method, () => attempt(request, call), errorCodeOf),
    });
    this.#quietUntilMs.set(name, 0);
  }

  #open(name: unknown, call: ClientCall): Promise<string> {
    if (typeof name === 'string' && this.#quietUntilMs.has(name))
      return this.#node.monitoring.traceRequest(sessionMethod, () => this.#service.open(name, call));
    throw new CallRefusedError({
      code: 'NO_SUCH_METHOD',
      message: 'the server does not expose this command',
    });
  }

  /** Ends an attempt that has failed before it reached the node. */
  #refuse(name: string, error: unknown): never {
    this.#node.monitoring.failed(name, error);
    if (isCallRefusal(error)) throw error;
    this.#warn(name, `the schema or args of ${name} failed: ${describeThrown(error)}`, error);
    throw new CallRefusedError({ code: 'HANDLER_FAILED', message: hiddenMessage(name) });
  }

  #warn(name: string, message: string, thrown: unknown): void {
    const nowMs = performance.now();
    if (nowMs < (this.#quietUntilMs.get(name) ?? 0)) return;
    this.#quietUntilMs.set(name, nowMs + warningMs);
    emitWarning(message, { detail: describeStack(thrown) });
  }
}

function parseRequest(request: unknown): CommandRequest {
  const { session, number, input } = Object(request);
  const isValid = typeof session === 'string' && sessionPattern.test(session) && Number.isSafeInteger(number);
  // The number 0 would open a session under an id that the client has chosen.
  if (isValid && number > 0) return { session, number, input };
  const message = 'the call has no valid session and number: make it with createClient of synod/client';
  throw new CallRefusedError({ code: 'INVALID_ARGUMENT', message });
}

function errorCodeOf(answer: CommandAnswer): string | undefined {
  if ('refusal' in answer) return answer.refusal.code;
  if ('failure' in answer) return answer.failure.code;
  return 'isSessionLost' in answer ? 'SESSION_LOST' : undefined;
}
