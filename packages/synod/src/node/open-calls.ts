/**
 * Calls of this node that have no answer yet. All calls made in the same turn of the event loop are sent in one
 * request. A call is resent to the leader after an election, after a refusal, and when no answer arrives. Resending
 * stops when the call is applied on this node or times out.
 */

import { type Clock, type NodeId, SynodError } from '@synod/core';
import { AbortedError, ClosedError, OutcomeUnknownError, OverloadedError } from '@synod/replica';
import { CallTimeoutError } from '../errors.js';
import { checkInputSize } from '../machine/input-size.js';
import { type Command, encodeRequest, type NumberedCommand } from '../machine/log-format.js';
import type { Outcome } from '../machine/machine-state.js';
import type { Answer } from '../machine/sessions.js';
import type { CallSettings } from '../options.js';
import { copyPlain } from '../state/plain-data.js';

/** Functions that the calls need. */
export interface CallParts {
  /** This node. */
  readonly id: NodeId;
  readonly clock: Clock;
  /** Random string that identifies this process. */
  readonly token: string;
  /** Newest version of the machine that this node has. */
  readonly version: number;
  /**
   * Sends a request to the leader. The attempt number is used to match a refusal to the request. Returns the node to
   * which the request was sent, or `undefined` if there is no leader or no connection.
   */
  send(attempt: number, request: Uint8Array): NodeId | undefined;
  /** Explains what the cluster is waiting for. */
  explain(): string;
}

interface OpenCall {
  readonly command: Command;
  /** Approximate size in memory, in bytes. */
  readonly bytes: number;
  readonly timeoutMs: number;
  readonly endMs: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: SynodError) => void;
  /** Attempts that may still take effect. */
  attempts: readonly number[];
  /** Number of attempts so far. */
  count: number;
  /** Node to which the last attempt was sent; `undefined` if that attempt was refused. */
  sentTo: NodeId | undefined;
  /** Time at which the call is sent again. */
  againMs: number;
  /** Stops listening to the caller's signal. */
  ignoreSignal: (() => void) | undefined;
}

/** Calls that were sent together. */
interface Batch {
  readonly numbers: readonly number[];
  /** Number of calls in the batch that have no answer yet. */
  open: number;
}

/** Maximum total size of the open calls, and the fixed overhead per call, in bytes. */
const openBytesMax = 128 * 1024 * 1024;
const callBytes = 512;
/** Maximum number of calls in one request. */
const batchCallsMax = 128;
/** Size in bytes above which a request is split. */
const batchBytesMax = 128 * 1024;
/** Time between two checks of all calls, in milliseconds. */
const checkMs = 50;
/** Time after which a call is sent to the same leader again; it doubles with each attempt. In milliseconds. */
const againMs = 500;
/** Error codes for which a retry would not help. */
const finalCodes: readonly string[] = ['TOO_LARGE', 'OVERLOADED', 'STORAGE_FULL'];

/** If there is no leader or no connection, a request is treated as if it had been refused with this error. */
const notSent = new SynodError({ code: 'NO_LEADER', message: 'there is no leader', retryable: true });

/** The open calls of one node. */
export class OpenCalls {
  readonly #parts: CallParts;
  /** Calls by number, ascending. */
  readonly #calls = new Map<number, OpenCall>();
  #bytes = 0;
  /** Number of the last call. */
  #last = 0;
  /** No open call has a lower number. */
  #lowest = 1;
  #session: number | undefined;
  /** Calls that are sent at the end of this turn. */
  #unsent = new Set<number>();
  /** Requests that were sent and not refused, by the number of the attempt. */
  readonly #batches = new Map<number, Batch>();
  /** Number of requests so far. */
  #attempts = 0;
  /** Time at which the request to open a session is retried. */
  #openAgainMs = Number.NEGATIVE_INFINITY;
  #stopTimer: (() => void) | undefined;
  /** Called when no call is open any more. */
  #onIdle: (() => void) | undefined;
  #ended: SynodError | undefined;

  constructor(parts: CallParts) {
    this.#parts = parts;
  }

  /**
   * Sends a command, and resolves with its result when it is applied on this node.
   *
   * @param command - The command. Its input must not change afterwards.
   * @param timeoutMs - Time limit.
   */
  call(command: Command, timeoutMs: number, signal?: AbortSignal): Promise<unknown> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    const { name, input, key } = command;
    if (input instanceof Promise) return this.#callWhenValid(name, input, { timeoutMs, signal, key });
    return new Promise((resolve, reject) => {
      const bytes = callBytes + checkInputSize(command.name, command.input);
      if (this.#bytes + bytes > openBytesMax)
        throw new OverloadedError(
          `${this.#calls.size} calls of ${this.#bytes} bytes are open: at most ${openBytesMax} bytes are allowed`,
        );
      this.#bytes += bytes;
      const number = ++this.#last;
      const endMs = this.#parts.clock.now() + timeoutMs;
      this.#calls.set(number, {
        command,
        bytes,
        timeoutMs,
        endMs,
        resolve,
        reject,
        attempts: [],
        count: 0,
        sentTo: undefined,
        againMs: 0,
        ignoreSignal: signal === undefined ? undefined : this.#listen(number, signal),
      });
      // A signal that is already aborted does not emit the `abort` event again.
      if (signal?.aborted === true) this.#abort(number, signal);
      this.#send(number);
      this.#startTimer();
    });
  }

  /** Called when the leader changes. Resends all calls to the new leader. */
  leaderChanged(leader: NodeId | undefined): void {
    if (leader === undefined) return;
    this.#openAgainMs = Number.NEGATIVE_INFINITY;
    // The session is opened even without calls, because it also tells the others which version this node has.
    if (this.#session === undefined) this.#open();
    this.#startTimer();
    for (const [number, { sentTo }] of this.#calls) if (sentTo !== leader) this.#send(number);
  }

  /** An attempt was refused. */
  refused(attempt: number, error: SynodError): void {
    const batch = this.#batches.get(attempt);
    // An attempt without a batch of calls was the request to open a session.
    if (batch === undefined) this.#openAgainMs = Number.NEGATIVE_INFINITY;
    this.#batches.delete(attempt);
    for (const number of batch?.numbers ?? []) {
      const call = this.#calls.get(number);
      if (call === undefined) continue;
      if (call.attempts.at(-1) === attempt) call.sentTo = undefined;
      if (error.effect === 'none') call.attempts = call.attempts.filter((each) => each !== attempt);
      if (finalCodes.includes(error.code) && call.attempts.length === 0) this.#take(number)?.reject(error);
    }
  }

  /** A session was opened. */
  opened(token: string, session: number): void {
    if (token !== this.#parts.token || session === this.#session) return;
    this.#session = session;
    for (const number of this.#calls.keys()) this.#send(number);
  }

  /** A call was applied. The outcome is `undefined` if its session was replaced. */
  answered(session: number, number: number, outcome: Outcome | undefined): void {
    if (session !== this.#session) return;
    if (outcome === undefined) {
      this.#session = undefined;
      for (const [open, { attempts }] of this.#calls) if (attempts.length > 0) this.#endUnknown(open);
      return;
    }
    const call = this.#take(number);
    if (outcome.type === 'failed') call?.reject(outcome.error);
    // Return a copy, because the original result is part of the replicated state.
    else call?.resolve(copyPlain(outcome.result, 'the result'));
  }

  /**
   * The state was replaced by a snapshot. Settles the calls whose answers are in it.
   *
   * @param answersOf - Returns the answers of a session; `undefined` if that session was replaced.
   */
  restored(answersOf: (session: number) => ReadonlyMap<unknown, Answer> | undefined): void {
    const session = this.#session;
    if (session === undefined) return;
    const answers = answersOf(session);
    for (const [number, { command }] of [...this.#calls]) {
      const answer = answers?.get(number);
      if (answer === undefined) continue;
      if ('result' in answer) this.answered(session, number, { type: 'done', result: answer.result });
      else {
        const message = `${command.name} failed; the error message is not available, because this node received the outcome in a snapshot`;
        this.#take(number)?.reject(new SynodError({ code: answer.code, message }));
      }
    }
  }

  /**
   * Waits until no call is open.
   *
   * @param timeoutMs - Maximum time to wait.
   */
  idle(timeoutMs: number): Promise<void> {
    if (this.#calls.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const stop = this.#parts.clock.after(timeoutMs, resolve);
      this.#onIdle = () => {
        stop();
        resolve();
      };
    });
  }

  /** Ends all calls, because the node is closed or has failed. */
  end(error: SynodError): void {
    this.#ended ??= error;
    this.#stopTimer?.();
    for (const [number, { attempts }] of [...this.#calls]) {
      if (attempts.length > 0) this.#endUnknown(number, error);
      else this.#take(number)?.reject(error);
    }
  }

  /** Submits a call after asynchronous input validation. The call's timeout and abort signal cover both steps. */
  async #callWhenValid(
    name: string,
    valid: Promise<unknown>,
    { timeoutMs, signal, key }: CallSettings,
  ): Promise<unknown> {
    const { clock } = this.#parts;
    const endMs = clock.now() + timeoutMs;
    let stop: () => void = () => undefined;
    let abort: () => void = () => undefined;
    const input = await new Promise((resolve, reject) => {
      valid.then(resolve, reject);
      stop = clock.after(timeoutMs, () =>
        reject(new CallTimeoutError(`validation of ${name} did not finish within ${timeoutMs} ms`, 'none')),
      );
      abort = () => reject(new AbortedError(name, signal?.reason));
      signal?.addEventListener('abort', abort);
      if (signal?.aborted === true) abort();
    }).finally(() => {
      stop();
      signal?.removeEventListener('abort', abort);
    });
    return await this.call({ name, input, key }, Math.ceil(endMs - clock.now()), signal);
  }

  /** Sends a call at the end of this turn, when all other calls of the turn have been made. */
  #send(number: number): void {
    if (this.#unsent.size === 0) process.nextTick(() => this.#sendAll());
    this.#unsent.add(number);
  }

  #sendAll(): void {
    const numbers = [...this.#unsent].filter((number) => this.#calls.has(number));
    this.#unsent = new Set();
    if (numbers.length === 0) return;
    // Without a session, request one first. The pending calls are sent once it is open.
    if (this.#session === undefined) this.#open();
    else
      for (let start = 0; start < numbers.length; start += batchCallsMax)
        this.#sendBatch(this.#session, numbers.slice(start, start + batchCallsMax));
  }

  #sendBatch(session: number, numbers: readonly number[]): void {
    while (!this.#calls.has(this.#lowest)) this.#lowest++;
    const open: OpenCall[] = [];
    const calls: NumberedCommand[] = [];
    for (const number of numbers) {
      const call = this.#calls.get(number);
      if (call === undefined) continue;
      const { name, input, key } = call.command;
      open.push(call);
      calls.push({ number, name, input, key });
    }
    const request = encodeRequest({ type: 'calls', session, lowest: this.#lowest, calls });
    if (request.length > batchBytesMax && numbers.length > 1) {
      const half = numbers.length >> 1;
      this.#sendBatch(session, numbers.slice(0, half));
      this.#sendBatch(session, numbers.slice(half));
      return;
    }
    const attempt = ++this.#attempts;
    // Record the batch before sending it, so that even an immediate refusal can be matched to the batch.
    this.#batches.set(attempt, { numbers, open: open.length });
    for (const call of open) call.attempts = [...call.attempts, attempt];
    const sentTo = this.#parts.send(attempt, request);
    const nowMs = this.#parts.clock.now();
    for (const call of open) {
      call.sentTo = sentTo;
      call.againMs = nowMs + againMs * 2 ** Math.min(++call.count, 6);
    }
    if (sentTo === undefined) this.refused(attempt, notSent);
  }

  #open(): void {
    const nowMs = this.#parts.clock.now();
    if (nowMs < this.#openAgainMs) return;
    this.#openAgainMs = nowMs + againMs;
    const { id: node, token, version } = this.#parts;
    const sentTo = this.#parts.send(++this.#attempts, encodeRequest({ type: 'open', node, token, version }));
    if (sentTo === undefined) this.#openAgainMs = Number.NEGATIVE_INFINITY;
  }

  #startTimer(): void {
    if (this.#ended !== undefined) return;
    this.#stopTimer ??= this.#parts.clock.after(checkMs, () => {
      this.#stopTimer = undefined;
      this.#check();
      if (this.#calls.size > 0 || this.#session === undefined) this.#startTimer();
    });
  }

  #check(): void {
    const nowMs = this.#parts.clock.now();
    if (this.#session === undefined) this.#open();
    let reason: string | undefined;
    for (const [number, call] of [...this.#calls]) {
      if (nowMs >= call.endMs) {
        reason ??= this.#parts.explain();
        this.#timeOut(number, call, reason);
      } else if (call.sentTo === undefined || (call.sentTo !== this.#parts.id && nowMs >= call.againMs))
        this.#send(number);
    }
  }

  #timeOut(number: number, { command, timeoutMs, attempts }: OpenCall, reason: string): void {
    const end = `${command.name} was not answered within ${timeoutMs} ms`;
    const error =
      attempts.length === 0
        ? new CallTimeoutError(`${end} and never takes effect: ${reason}`, 'none')
        : new CallTimeoutError(`${end}: it may or may not take effect. ${reason}`, 'unknown');
    this.#take(number)?.reject(error);
  }

  #listen(number: number, signal: AbortSignal): () => void {
    const abort = () => this.#abort(number, signal);
    signal.addEventListener('abort', abort);
    return () => signal.removeEventListener('abort', abort);
  }

  #abort(number: number, signal: AbortSignal): void {
    const call = this.#take(number);
    if (call === undefined) return;
    const effect = call.attempts.length === 0 ? 'none' : 'unknown';
    const message = `${call.command.name} was aborted by its caller`;
    call.reject(new SynodError({ code: 'ABORTED', message, effect, cause: signal.reason }));
  }

  #endUnknown(number: number, cause: SynodError = new ClosedError('the session')): void {
    const call = this.#take(number);
    call?.reject(
      new OutcomeUnknownError(`${call.command.name} was sent but not answered: ${cause.message}`, cause),
    );
  }

  #take(number: number): OpenCall | undefined {
    const call = this.#calls.get(number);
    this.#calls.delete(number);
    this.#bytes -= call?.bytes ?? 0;
    if (this.#calls.size === 0) this.#onIdle?.();
    call?.ignoreSignal?.();
    for (const attempt of call?.attempts ?? []) {
      const batch = this.#batches.get(attempt);
      if (batch !== undefined && --batch.open === 0) this.#batches.delete(attempt);
    }
    return call;
  }
}
