/**
 * One attempt: a `fetch` from one server. The attempt counts as in flight in the balancer until the response has
 * arrived completely.
 */

import { isAboutAnotherHost, isBlockedPort, isServerFault, wasNeverSent } from '../blame/error-codes.js';
import { isNodeStream, type StreamBody } from '../bodies/stream-body.js';
import { WatchedBody } from '../bodies/watched-body.js';
import { FetchObserver } from '../dispatcher/fetch-observer.js';
import { pathAt } from '../servers/server.js';
import type { Balancing } from '../settings.js';
import type { Choice } from './choice.js';
import { Exchange } from './exchange.js';
import { initForAttempt, type OutgoingRequest } from './outgoing-request.js';
import { startTimers, type TimeLimits } from './time-limits.js';

/** Result of an attempt. */
export type AttemptResult<Answer = Response> =
  | {
      readonly type: 'response';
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
      /** Whether the error may be specific to the server, so that another one may succeed. */
      readonly isServerFault: boolean;
      /** Whether the error occurred before any part of the request was sent, and is not due to the request itself. */
      readonly wasNeverSent: boolean;
    };

/** An attempt in flight. */
export interface Attempt<Answer = Response> {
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
  /** Whether hedging is enabled, so that attempts may be cancelled. */
  readonly isHedging: boolean;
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
  const { attemptTimeoutMs, firstByteTimeoutMs, idleTimeoutMs, isHedging } = settings;
  const awaitsFirstByte = firstByteTimeoutMs !== undefined;
  const exchange = new Exchange(outgoing, choice, settings, {
    signal: outgoing.signal,
    upload,
    awaitsFirstByte,
  });
  const observer = new FetchObserver(exchange, origin);
  // Only hedging and the time limits need a separate AbortController. Without them, `fetch` gets the caller's
  // signal directly.
  const own =
    isHedging || awaitsFirstByte || attemptTimeoutMs !== undefined ? new AbortController() : undefined;
  const timers = startTimers(settings, (error) => {
    exchange.ended('failure', error);
    own?.abort(error);
  });
  const signal =
    own && outgoing.signal
      ? AbortSignal.any([own.signal, outgoing.signal])
      : (own?.signal ?? outgoing.signal);
  const callFetch = (): Promise<Response> => {
    const init = initForAttempt(outgoing, signal ?? null, settings.hasCustomFetch);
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
      // `observer` finds the cause of an error by hooking into undici, Node's HTTP client. If the hook was not used, as
      // in a browser, the cause is unknown. Blame the server then, because the caller's arguments were validated. But
      // if this `fetch` normally uses the hook, it has failed before it got that far, for example in a wrapper.
      const isUnknown = hasFailed && !observer.isUsed;
      const isBlamed = isUnknown && (!settings.usesDispatcher || showsFault(error, origin));
      exchange.ended(isBlamed ? 'failure' : 'cancelled', error);
      if (response !== undefined) discard(response);
      const isUnsent = observer.isUsed
        ? !observer.hasStarted
        : showsUnsent(error, outgoing, origin, observer) ||
          (isBlockedPort(error) && !settings.hasCustomFetch);
      return {
        type: 'error',
        error,
        isServerFault: exchange.verdict === 'failure' || (isUnknown && !exchange.isCallersFault),
        wasNeverSent: isUnsent && response === undefined && !exchange.isCallersFault,
      };
    } finally {
      if (observer.isUsed) settings.usesDispatcher = true;
      timers?.stop();
    }
  };
  return {
    result: send(),
    cancel: () => {
      exchange.ended('cancelled');
      own?.abort();
    },
  };
}

/** Returns whether the error of a `fetch` that could not be observed is enough to blame the server. */
function showsFault(error: unknown, origin: string): boolean {
  return isBlockedPort(error) || (isServerFault(error) && !isAboutAnotherHost(error, origin));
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
  return { type: 'response', response, failed, latencyMs };
}

/** Cancels the body of a response that is not used, so that its connection becomes free. */
export function discard({ body }: Response): void {
  // With node-fetch, the body is a Node stream. It has no `cancel`, and must be read to free its connection.
  if (isNodeStream(body)) body.resume();
  else body?.cancel().catch(() => {});
}
