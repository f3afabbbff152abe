/**
 * The commands of a client. It sends one at a time, and repeats it until it has an answer or its time is over. The
 * client's session in the machine recognizes the repetitions. This file knows no sockets.
 */
import { CallRefusedError, type Clock, type Effect, isSynodError, SynodError } from '@synod/core';
import { checkSignal, onAbort, parseKnown, parseTimeout } from '@synod/core/toolkit';
import type { ClientState } from './client-state.js';
import { Mutex } from './mutex.js';
import { createPauses } from './pauses.js';
import type { CommandAnswer, CommandRequest } from './protocol.js';

/** Options of a command of a client. */
export interface CommandOptions {
  /** Time limit in milliseconds, including the wait for earlier calls and all attempts. Default 60 000. */
  readonly timeoutMs?: number | undefined;
  /** Ends the call. An attempt that was sent may still take effect, but never after a later call of this client. */
  readonly signal?: AbortSignal | undefined;
}

/** What the queue works with. `open` and `send` reject with a SynodError whose `effect` is about that one attempt. */
export interface QueueParts {
  readonly state: ClientState;
  readonly clock: Clock;
  /** Returns the milliseconds since 1970. Unlike the clock, this time passes while the device sleeps. */
  timeOfDay(): number;
  /** Returns a number from 0 to 1. */
  random(): number;
  /** Asks the server for a new session, and returns its id. */
  open(name: string, signal: AbortSignal): Promise<string>;
  /** Makes one attempt of a command. */
  send(name: string, request: CommandRequest, signal: AbortSignal): Promise<CommandAnswer>;
}

/** A call that has not ended. */
interface OpenCall {
  readonly name: string;
  readonly number: number;
  readonly input: unknown;
  /** Aborted with the {@link Ending} of the call. */
  readonly signal: AbortSignal;
  /** Aborts the signal if the call's time has passed while the device slept. */
  readonly checkTime: () => void;
  /** Whether any attempt so far may take effect. */
  effect: Effect;
  /** The error of the last attempt. */
  failure: SynodError | undefined;
}

/** Why a call gets no further attempt. */
interface Ending {
  readonly code: string;
  readonly message: string;
  readonly cause?: unknown;
}

/** Default time limit of a call, in milliseconds. */
export const repeatMs = 60_000;
const pauseLimits = { baseMs: 50, delayMsMax: 1000 };

/** The commands of one client. */
export class CommandQueue {
  readonly #parts: QueueParts;
  readonly #turns = new Mutex();
  #session: string | undefined;
  #lastNumber = 0;
  #isClosed = false;

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  /** Calls a command after the earlier calls have ended. The input must not change afterwards. */
  async call(name: string, input: unknown, options: CommandOptions = {}): Promise<unknown> {
    const { timeoutMs = repeatMs, signal } = parseKnown(options, 'options', ['timeoutMs', 'signal']);
    parseTimeout(timeoutMs, 'timeoutMs');
    checkSignal(signal);
    if (this.#isClosed) throw new SynodError({ code: 'CLOSED', message: 'the client is closed' });
    const { release, ...limit } = this.#limit(name, timeoutMs, signal);
    const number = ++this.#lastNumber;
    const call: OpenCall = { name, number, input, effect: 'none', failure: undefined, ...limit };
    try {
      return resultOf(call, await this.#turns.run(() => this.#repeat(call), call.signal));
    } catch (error) {
      throw call.signal.aborted && error === call.signal.reason ? errorOfEnding(call) : error;
    } finally {
      release();
    }
  }

  /** Refuses further calls, and waits until the earlier ones have ended. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#turns.run(async () => undefined);
  }

  /** Combines the reasons to end a call in one signal. */
  #limit(name: string, timeoutMs: number, given: AbortSignal | undefined) {
    const { state, clock, timeOfDay } = this.#parts;
    const controller = new AbortController();
    const end = (ending: Ending) => controller.abort(ending);
    const timeOut = () => {
      const outage = state.outage === undefined ? '' : `: the client is not connected (${state.outage})`;
      end({ code: 'TIMED_OUT', message: `${name} was not answered within ${timeoutMs} ms${outage}` });
    };
    const follow = (signal: AbortSignal | undefined, onEnd: () => void) => {
      if (signal?.aborted) onEnd();
      return onAbort(signal, onEnd);
    };
    const stops = [
      follow(given, () => end({ code: 'ABORTED', message: `${name} was aborted`, cause: given?.reason })),
      follow(state.ended, () => end({ code: state.ended.reason.code, message: state.ended.reason.message })),
      clock.after(timeoutMs, timeOut),
    ];
    const endMs = timeOfDay() + timeoutMs;
    return {
      signal: controller.signal,
      checkTime() {
        if (timeOfDay() > endMs) timeOut();
      },
      release() {
        for (const stop of stops) stop();
      },
    };
  }

  /** Makes attempts until one is answered. Throws the reason of the call's signal once that is aborted. */
  async #repeat(call: OpenCall): Promise<CommandAnswer> {
    const pause = createPauses(pauseLimits, this.#parts.clock, this.#parts.random, [call.signal]);
    for (;;) {
      try {
        const answer = await this.#attempt(call);
        if (!('isSessionLost' in answer)) return answer;
        this.#session = undefined;
        // A new session would not know whether an earlier attempt has run.
        if (call.effect === 'unknown') return answer;
      } catch (error) {
        call.signal.throwIfAborted();
        if (!isSynodError(error)) throw error;
        if (!error.retryable) throw errorOfAttempt(call, error);
        call.failure = error;
      }
      await pause();
    }
  }

  async #attempt(call: OpenCall): Promise<CommandAnswer> {
    const { name, number, input, signal } = call;
    if (this.#session === undefined) {
      await this.#whenSendable(call);
      this.#session = await this.#parts.open(name, signal);
    }
    await this.#whenSendable(call);
    try {
      return await this.#parts.send(name, { session: this.#session, number, input }, signal);
    } catch (error) {
      if (!isSynodError(error) || error.effect !== 'none') call.effect = 'unknown';
      throw error;
    }
  }

  /** An attempt does not wait in the socket, which would still send it after the device has slept for hours. */
  async #whenSendable({ signal, checkTime }: OpenCall): Promise<void> {
    await this.#parts.state.whenUp(signal);
    checkTime();
    signal.throwIfAborted();
  }
}

function resultOf({ name }: OpenCall, answer: CommandAnswer): unknown {
  if ('refusal' in answer) throw new CallRefusedError(answer.refusal);
  if ('failure' in answer)
    throw new SynodError({ ...answer.failure, message: `${name} failed on the server` });
  if (!('isSessionLost' in answer)) return answer.value;
  const message = `${name} may or may not have taken effect: its answer was lost, and the server has deleted the client's session since`;
  throw new SynodError({ code: 'SESSION_LOST', message, effect: 'unknown' });
}

function errorOfEnding({ signal, effect, failure }: OpenCall): SynodError {
  const { code, message, cause = failure }: Ending = signal.reason;
  return new SynodError({
    code,
    message,
    effect,
    cause,
    retryable: code === 'TIMED_OUT' && effect === 'none',
  });
}

/** A server's refusal of one attempt is a refusal of the call only if no earlier attempt may take effect. */
function errorOfAttempt({ effect }: OpenCall, cause: SynodError & { remote?: boolean; data?: unknown }) {
  const { code, message, remote, data } = cause;
  if (remote === true && effect === 'none') return new CallRefusedError({ code, message, data, cause });
  return new SynodError({ code, message, effect, cause });
}
