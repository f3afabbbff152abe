/** Validates what clients send for commands and views. */
import { setImmediate } from 'node:timers/promises';
import { CallRefusedError, isSynodError } from '@synod/core';
import { type ClientCall, type InputLimits, type Schema, withSchema } from '@synod/transport-ws';
import { Turns } from './turns.js';

/** Time after which the node's other work runs between two inputs, in milliseconds. */
const sliceMs = 10;

/**
 * Lets the users of one server take turns for the work on their inputs. The transport starts calls as fast as they
 * arrive, and a schema can take milliseconds for each. So the calls of one user could outlast an election timeout.
 */
export class InputTurns {
  readonly #turns = new Turns<{ readonly user: string; start(): void }>();
  #isWorking = false;

  /**
   * Waits for the turn of a call. The turn lasts until the caller waits for anything but a settled promise.
   *
   * @throws The reason of the call's signal, if that is aborted by then.
   */
  async wait(call: Pick<ClientCall, 'from' | 'signal'>): Promise<void> {
    const { promise, resolve: start } = Promise.withResolvers<void>();
    this.#turns.add({ user: call.from, start });
    if (!this.#isWorking) void this.#work();
    await promise;
    call.signal.throwIfAborted();
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    while (!this.#turns.isEmpty) {
      await setImmediate();
      const endMs = performance.now() + sliceMs;
      do {
        this.#turns.take()?.start();
        // The tick comes after all microtasks, so the slice includes the work of the call that was started.
        await new Promise((resolve) => process.nextTick(resolve));
      } while (!this.#turns.isEmpty && performance.now() < endMs);
    }
    this.#isWorking = false;
  }
}

/**
 * Returns a function that validates an input, and returns the schema's output. It rejects with a `CallRefusedError` that
 * names the issues of an input, or with what the schema throws.
 *
 * @throws InvalidArgumentError when the schema or a limit is invalid.
 */
export function validatorOf(
  schema: Schema<unknown, unknown>,
  limits: InputLimits,
): (sent: unknown, call: ClientCall) => Promise<{ readonly value: unknown }> {
  const validate = withSchema(schema, (value) => ({ value }), limits);
  return (sent, call) => validate(sent, call).catch(refuseInput);
}

/** The issues of an input are for the client. An exception of the schema, which is the error's cause, is not. */
function refuseInput(error: unknown): never {
  if (!isSynodError(error)) throw error;
  throw error.cause ?? new CallRefusedError(error);
}
