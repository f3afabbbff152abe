/** The calls, reads, watches and event streams of a client. */
import { compareBytes, type Effect, SynodError } from '@synod/core';
import { deferred, onAbort, parseKnown } from '@synod/core/toolkit';
import { CallTimeoutError, StaleError } from '../errors.js';
import type { EventCursor, LoggedEvent } from '../machine/event-log.js';
import { checkInputSize } from '../machine/input-size.js';
import type { CallOptions } from '../machine/machine.js';
import type { ReadOptions } from '../node/node.js';
import { type CallSettings, parseCallOptions, type WatchSettings } from '../options.js';
import { copyPlain } from '../state/plain-data.js';
import { callTimeoutMsMax } from './client-messages.js';
import type { ClientConnection, OpenRequest } from './connection.js';

/** A view that is watched. */
interface Subscription extends WatchSettings {
  readonly view: string;
  readonly input: unknown;
}

/** A watch asks this many times per `staleMs` whether it is up to date, and throws if it never got a yes. */
const pingsPerStaleMs = 5;

/** Calls a command. */
export async function call(
  connection: ClientConnection,
  command: string,
  given: unknown,
  options: CallOptions = {},
): Promise<unknown> {
  const settings = parseCallOptions(options, callTimeoutMsMax);
  const { key, timeoutMs } = settings;
  const { input, bytes } = parseInput(command, given);
  const number = connection.nextNumber();
  // Timers stop while a computer sleeps. A call that is repeated after its session has expired could run twice.
  const lastMs = Date.now() + callTimeoutMsMax;
  return await ask(connection, number, command, settings, {
    bytes,
    isCall: true,
    message: (lowest, isResent) =>
      Date.now() > lastMs
        ? undefined
        : [number, 'call', command, input, key, timeoutMs, connection.token, lowest, isResent],
  });
}

/** Reads a view. */
export async function read(
  connection: ClientConnection,
  view: string,
  options: ReadOptions & { readonly input?: unknown } = {},
): Promise<unknown> {
  const {
    input: given,
    staleMs = 0,
    ...limits
  } = parseKnown(options, 'options', ['input', 'staleMs', 'timeoutMs', 'signal']);
  const settings = parseCallOptions(limits, callTimeoutMsMax);
  const { input, bytes } = parseInput(view, given);
  const number = connection.nextNumber();
  const message = () => [number, 'read', view, input, Number(staleMs), settings.timeoutMs] as const;
  return await ask(connection, number, `the read of ${view}`, settings, { bytes, message, isCall: false });
}

/** Yields the events of a view. It asks for the next page only when the consumer has taken the last one. */
export async function* events(
  connection: ClientConnection,
  subscription: Subscription,
  first: EventCursor,
): AsyncGenerator<LoggedEvent<unknown>, undefined> {
  for (let cursor = first; ; ) {
    let page: readonly LoggedEvent<unknown>[] = [];
    for await (const value of watch(connection, subscription, { isContinued: cursor !== first, ...cursor })) {
      page = value as typeof page;
      if (page.length > 0) break;
    }
    if (page.length === 0) return;
    for (const logged of page) {
      if (subscription.signal?.aborted === true) return;
      cursor = { from: logged.position + 1, epoch: logged.epoch };
      yield logged;
    }
  }
}

/**
 * Watches a view.
 *
 * @param page - For an event log: the position, and whether the consumer has received earlier events.
 */
export async function* watch(
  connection: ClientConnection,
  { view, input, signal, staleMs }: Subscription,
  page?: EventCursor & { readonly isContinued: boolean },
): AsyncGenerator<unknown, undefined> {
  const number = connection.nextNumber();
  let news = deferred();
  let newest: { readonly value: unknown } | undefined;
  let last: Uint8Array | undefined;
  let failure: SynodError | undefined;
  const wake = () => news.resolve();
  connection.request(number, {
    bytes: undefined,
    isCall: false,
    message: () =>
      page === undefined
        ? [number, 'watch', view, input]
        : [number, 'watch', view, input, page.from, page.epoch],
    received: (value, answer) => {
      // Skip duplicates: after a reconnect, the node sends the newest value again.
      if (last !== undefined && compareBytes(answer, last) === 0) return;
      if (last === undefined) freshness.confirm(0);
      last = answer;
      newest = { value };
      wake();
    },
    failed: (error) => {
      failure = error;
      wake();
    },
    confirmed: (lagMs) => freshness.confirm(lagMs),
    sent: 0,
  });
  const freshness = new Freshness(connection, staleMs, wake);
  const ignoreSignal = onAbort(signal, wake);
  try {
    while (signal?.aborted !== true && !connection.isClosed) {
      if (failure !== undefined) throw failure;
      if (freshness.isStale && (last !== undefined || page?.isContinued === true))
        throw new StaleError(staleMs, connection.problem);
      if (newest === undefined) {
        news = deferred();
        await news.promise;
        continue;
      }
      const { value } = newest;
      newest = undefined;
      yield value;
    }
  } finally {
    freshness.stop();
    ignoreSignal();
    connection.end(number, false);
  }
}

/**
 * Copies and checks an input before it is sent. The node would respond to invalid input by closing the connection, and
 * would do so again at every retry.
 */
export function parseInput(
  name: string,
  given: unknown,
): { readonly input: unknown; readonly bytes: number } {
  const input = copyPlain(given, `the input of ${name}`);
  return { input, bytes: checkInputSize(name, input) };
}

/** Sends a request that has one answer. */
function ask(
  connection: ClientConnection,
  number: number,
  subject: string,
  { timeoutMs, signal }: CallSettings,
  parts: Pick<OpenRequest, 'bytes' | 'message' | 'isCall'>,
): Promise<unknown> {
  const { promise, resolve, reject } = deferred<unknown>();
  const settle = (isAnswered: boolean, finish: (outcome: unknown) => void) => (outcome: unknown) => {
    clearTimeout(timer);
    ignoreSignal();
    connection.end(number, isAnswered);
    finish(outcome);
  };
  const request = { received: settle(true, resolve), failed: settle(true, reject), sent: 0, ...parts };
  const giveUp = settle(false, reject);
  const effect = (): Effect => (request.isCall && request.sent > 0 ? 'unknown' : 'none');
  const aborted = { code: 'ABORTED', message: `${subject} was aborted by its caller` };
  const abort = () => giveUp(new SynodError({ effect: effect(), cause: signal?.reason, ...aborted }));
  const timer = setTimeout(() => {
    const text = `${subject} was not answered within ${timeoutMs} ms: ${connection.problem}`;
    giveUp(new CallTimeoutError(text, effect()));
  }, timeoutMs);
  const ignoreSignal = onAbort(signal, abort);
  if (signal?.aborted === true) abort();
  else connection.request(number, request);
  return promise;
}

/**
 * Finds out whether a watch may be out of date. It counts pings instead of time, so that the slow timers of a background
 * tab do not end a watch whose node answers.
 */
class Freshness {
  readonly #timer: ReturnType<typeof setInterval> | undefined;
  readonly #periodMs: number;
  /** Number of periods since the watch was last known to be up to date. */
  #periods = 0;

  /** @param checked - Called after each period. */
  constructor(connection: ClientConnection, staleMs: number, checked: () => void) {
    this.#periodMs = staleMs / pingsPerStaleMs;
    if (!Number.isFinite(staleMs)) return;
    this.#timer = setInterval(() => {
      this.#periods++;
      if (connection.isClosed) this.stop();
      connection.ping();
      checked();
    }, this.#periodMs);
  }

  get isStale(): boolean {
    return this.#periods >= pingsPerStaleMs;
  }

  /** Notes that the watch was up to date `lagMs` ago. */
  confirm(lagMs: number): void {
    if (lagMs < this.#periods * this.#periodMs) this.#periods = Math.round(lagMs / this.#periodMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
