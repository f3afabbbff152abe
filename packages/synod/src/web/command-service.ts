/**
 * Passes the commands of clients to a node, and decides what the clients learn of the outcomes. It knows no sockets.
 *
 * Each user has one command at the node at a time. The node's limits on open calls and results are shared by all
 * callers, so a user with many calls at once could otherwise get the commands of others refused.
 */
import { CallRefusedError, isSynodError, type SynodError } from '@synod/core';
import { isCallRefusal } from '@synod/core/toolkit';
import { CallFailedError } from '@synod/transport-ws';
import type { ClientStamp } from '../machine/requests.js';
import { Mutex } from './mutex.js';
import { type CommandAnswer, type CommandRequest, refusalOf } from './protocol.js';

/** What the service works with. */
export interface ServiceParts {
  /** Calls a command through the session of a client. With the number 0, it opens that session instead. */
  call(name: string, input: unknown, client: ClientStamp): Promise<unknown>;
  /** Returns an id that no server has ever returned. */
  newSessionId(): string;
  /** Gets the errors of which a client learns only the code, if no other attempt would avoid them. */
  report(name: string, error: SynodError): void;
}

/** Who makes a call. */
export interface Caller {
  /** The id of the user. */
  readonly from: string;
  /** Aborted when nobody waits for the answer. */
  readonly signal: AbortSignal;
}

/** The failures that another attempt would meet again, at least within a minute. */
const lastingCodes = new Set([
  'INVALID_ARGUMENT',
  'INVALID_INPUT',
  'NOT_DETERMINISTIC',
  'NOT_PLAIN_DATA',
  'STATE_ACCESS',
  'STORAGE_FULL',
  'TOO_LARGE',
  'UNKNOWN_COMMAND',
]);

/**
 * The commands of one server. Its methods reject with a `CallRefusedError` if this attempt has no effect, and otherwise
 * with a `CallFailedError`.
 */
export class CommandService {
  readonly #parts: ServiceParts;
  readonly #turns = new Map<string, Mutex>();

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  /**
   * Opens a session, and returns its id. The server chooses the id, so that a deleted session can never return.
   *
   * @param name - The command for which the client needs the session.
   */
  async open(name: string, caller: Caller): Promise<string> {
    const session = this.#parts.newSessionId();
    try {
      await this.#call(name, undefined, { user: caller.from, session, number: 0 }, caller.signal);
      return session;
    } catch (error) {
      if (!isSynodError(error)) throw error;
      const { code } = error;
      throw new CallRefusedError({ code, message: hiddenMessage(name), retryable: code !== 'STORAGE_FULL' });
    }
  }

  /** Makes one attempt of a command. The `input` of the request must be what the machine is to get. */
  async run(
    name: string,
    { session, number, input }: CommandRequest,
    caller: Caller,
  ): Promise<CommandAnswer> {
    try {
      return { value: await this.#call(name, input, { user: caller.from, session, number }, caller.signal) };
    } catch (error) {
      if (!isSynodError(error)) throw error;
      return this.#answerOf(name, error);
    }
  }

  /** The signal does not reach the node. An aborted call would end its turn while its request still burdens the leader. */
  async #call(name: string, input: unknown, client: ClientStamp, signal: AbortSignal): Promise<unknown> {
    const turns = this.#turns.getOrInsertComputed(client.user, () => new Mutex());
    try {
      return await turns.run(() => this.#parts.call(name, input, client), signal);
    } finally {
      if (turns.isIdle && this.#turns.get(client.user) === turns) this.#turns.delete(client.user);
    }
  }

  #answerOf(name: string, error: SynodError): CommandAnswer {
    const { code, effect, cause } = error;
    if (code === 'SESSION_LOST') return { isSessionLost: true };
    if (code === 'SUPERSEDED') return { failure: { code, effect } };
    if (code === 'COMMAND_FAILED' && isCallRefusal(cause)) return refusalOf(cause);
    // Only a session has these outcomes. The other codes can also come from the node, before the session was asked.
    const isStored = code === 'COMMAND_FAILED' || code === 'RESULT_LOST';
    const retryable = !isStored && !lastingCodes.has(code);
    if (!retryable) this.#parts.report(name, error);
    if (isStored) return { failure: { code, effect } };
    const failure = { code, message: hiddenMessage(name), retryable };
    throw effect === 'none' ? new CallRefusedError(failure) : new CallFailedError(failure);
  }
}

/** Replaces the message of an error, which may quote the state or name the nodes. */
export function hiddenMessage(name: string): string {
  return `${name} failed on the server`;
}
