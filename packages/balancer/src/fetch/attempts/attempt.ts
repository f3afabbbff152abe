/**
 * One attempt: a `fetch` from one server. The attempt counts as in flight in the balancer until the response has
 * arrived completely.
 */

import type { Balancing } from '../balancing/balancing.js';
import type { Choice } from '../balancing/choice.js';
import { endOfUnobserved } from '../blame/blame.js';
import { isBlockedPort, wasNeverSent } from '../blame/error-codes.js';
import { isNodeStream, type StreamBody } from '../bodies/stream-body.js';
import { pathAt } from '../servers/server.js';
import { startTimers, type TimeLimits } from '../time-limits.js';
import { Exchange } from './exchange.js';
import { FetchObserver } from './fetch-observer.js';
import { initForAttempt, type OutgoingRequest } from './outgoing-request.js';
import { WatchedBody } from './watched-body.js';

/** Result of an attempt. */
export type AttemptResult<Answer = Response> =
  | {
      readonly type: 'response';
      readonly exchange: Exchange;
      readonly response: Answer;
      /** Whether its status counts as a failure of the server. */
      readonly failed: boolean;
      /** Time until the answer began, in milliseconds. */
      readonly latencyMs: number;
    }
  | {
      readonly type: 'error';
      /** Error of `fetch`. */
      readonly error: unknown;
      readonly exchange: Exchange;
      /** Whether the error occurred before any part of the request was sent. */
      readonly wasNeverSent: boolean;
    };

/** An attempt in flight. */
export interface Attempt<Answer = Response> {
  readonly exchange: Exchange;
  /** Settles when the answer has begun or the attempt has failed. Never rejects. */
  readonly result: Promise<AttemptResult<Answer>>;
  /** Cancels the request. Call this when the attempt's result is no longer needed. */
  readonly cancel: () => void;
}

/** Settings of attempts. */
export interface AttemptSettings extends Balancing, TimeLimits {
  /** Sends the request. */
  readonly fetch: typeof fetch;
  /** Whether `fetch` is the caller's own function. */
  readonly hasCustomFetch: boolean;
  /** Set once `fetch` has been seen to use the dispatcher that it gets. */
  usesDispatcher?: true;
}

/**
 * Sends a request to one server.
 *
 * @param choice - The balancer's choice of server. It is reported to the balancer as done when the attempt ends.
 * @param upload - The body, if it is a stream.
 * @param watchesBody - Whether the response's body is read through a {@link WatchedBody}.
 */
export function startAttempt(
  outgoing: OutgoingRequest,
  choice: Choice,
  settings: AttemptSettings,
  upload?: StreamBody,
  watchesBody = (settings.firstByteTimeoutMs ?? settings.idleTimeoutMs) !== undefined,
): Attempt {
  const { endpoint } = choice.pick;
  const { origin } = endpoint;
  const { firstByteTimeoutMs, idleTimeoutMs } = settings;
  const awaitsFirstByte = firstByteTimeoutMs !== undefined;
  const own = new AbortController();
  const signal = outgoing.signal ? AbortSignal.any([own.signal, outgoing.signal]) : own.signal;
  const caller = {
    signal: outgoing.signal,
    upload,
    awaitsFirstByte,
    abort: own.abort.bind(own),
    ...outgoing.client,
  };
  const exchange = new Exchange(outgoing, choice, settings, caller);
  const observer = new FetchObserver(exchange, origin, outgoing.isRepeatable);
  const timers = startTimers(settings, caller.upload, (error) => {
    exchange.ended('failure', error);
    own.abort(error);
  });
  const callFetch = (): Promise<Response> => {
    const init = initForAttempt(outgoing, signal, settings.hasCustomFetch);
    if (upload !== undefined) init.body = upload.open();
    return settings.fetch(`${origin}${pathAt(endpoint, outgoing.path)}`, observer.attachTo(init));
  };
  const send = async (): Promise<AttemptResult> => {
    let response: Response | undefined;
    try {
      response = await (upload === undefined ? callFetch() : upload.sendWith(callFetch));
      timers?.statusReceived();
      const isFromServer = !response.redirected || new URL(response.url).origin === origin;
      if (!observer.isUsed && isFromServer) exchange.statusReceived(response.status);
      if (!watchesBody || !response.body) return resultOf(response, exchange, observer, false);
      const body = new WatchedBody(response, {
        signal,
        idleTimeoutMs,
        exchange,
        reportsEnd: !observer.isUsed,
      });
      if (awaitsFirstByte && !exchange.hasFailingStatus) await body.begun;
      return resultOf(body.toResponse(), exchange, observer, true);
    } catch (error) {
      const hasFailed = response === undefined && outgoing.signal?.aborted !== true;
      if (hasFailed) observer.rejected(error);
      observer.settled();
      const isUnknown = hasFailed && !observer.isUsed;
      const end = isUnknown ? endOfUnobserved(error, origin, settings.usesDispatcher === true) : 'cancelled';
      exchange.ended(end, error);
      if (response !== undefined) discard(response);
      const isUnsent = observer.isUsed
        ? !observer.hasStarted
        : showsUnsent(error, outgoing, origin, observer) ||
          (isBlockedPort(error) && !settings.hasCustomFetch);
      return { type: 'error', exchange, error, wasNeverSent: isUnsent && response === undefined };
    } finally {
      if (observer.isUsed) settings.usesDispatcher = true;
      timers?.stop();
    }
  };
  return {
    exchange,
    result: send(),
    cancel: () => {
      exchange.ended('cancelled');
      own.abort();
    },
  };
}

/**
 * Returns whether the error of a `fetch` that could not be observed is enough to treat its request as unsent. If that
 * `fetch` follows redirects, a server may have executed a write, and then redirected to an address that refused.
 */
function showsUnsent(
  error: unknown,
  { init, isRepeatable }: OutgoingRequest,
  origin: string,
  { unobservedRequests }: FetchObserver,
): boolean {
  const mayBeRedirected = (init.redirect ?? 'follow') === 'follow' && unobservedRequests !== 1;
  return (isRepeatable || !mayBeRedirected) && wasNeverSent(error, origin);
}

/** Reports that the answer has begun. `isWatched` says whether a {@link WatchedBody} reports its end. */
function resultOf(
  response: Response,
  exchange: Exchange,
  observer: FetchObserver,
  isWatched: boolean,
): AttemptResult {
  exchange.answered();
  observer.settled();
  // If the end of the body cannot be observed, the request counts as in flight only until the status line arrives.
  if (!isWatched && (!observer.isUsed || response.body === null)) exchange.ended('success');
  const { hasFailingStatus: failed, latencyMs = 0 } = exchange;
  return { type: 'response', exchange, response, failed, latencyMs };
}

/** Cancels the body of a response that is not used, so that its connection becomes free. */
export function discard({ body }: Response): void {
  // With node-fetch, the body is a Node stream. It has no `cancel`, and must be read to free its connection.
  if (isNodeStream(body)) body.resume();
  else body?.cancel().catch(() => {});
}
