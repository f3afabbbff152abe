/**
 * Decides whose fault the end of an attempt is. Other files only collect facts. Health, retries, the proxy's status and
 * its report all use this one result. A caller's mistakes and a client's slowness get no server ejected.
 */
import type { Outcome } from '../../pick.js';
import type { Upload } from '../bodies/upload.js';
import type { BadUrls, RequestLine } from './bad-urls.js';
import {
  describeError,
  isAboutAnotherHost,
  isBlockedPort,
  isBrokenConnection,
  isOfTls,
  isReset,
  isTimeout,
  proxyStatusOf,
  sourceOf,
} from './error-codes.js';
import type { SilentServers } from './silent-servers.js';

/**
 * How a request to a server ended.
 *
 * - `success`: the response has arrived completely, whatever its status.
 * - `failure`: an error of the server or the network.
 * - `stale`: a connection that had carried an earlier response broke before any byte of this one.
 * - `stalled`: `idleTimeoutMs` passed.
 * - `localFailure`: any other error, such as a lack of file descriptors.
 * - `unexplained`: `fetch` failed before it used the dispatcher, for example in a wrapper.
 * - `timeout`: the caller's time limit passed.
 * - `cancelled`: the caller aborted it for another reason.
 * - `cut`: the `cutAfterMs` of a drain passed.
 */
export type ExchangeEnd =
  | 'success'
  | 'failure'
  | 'stale'
  | 'stalled'
  | 'localFailure'
  | 'unexplained'
  | 'timeout'
  | 'cancelled'
  | 'cut';

/** What is known about an attempt when it ends. Times are in milliseconds. */
export interface Ending {
  readonly end: ExchangeEnd;
  readonly error: unknown;
  readonly nowMs: number;
  /** Id of the server. */
  readonly id: string;
  readonly request: RequestLine;
  readonly key: string | undefined;
  readonly caller: Caller;
  /** Whether undici has begun to write the request. */
  readonly hasStarted: boolean;
  /** 0 if none has arrived. */
  readonly status: number;
  readonly hasFailingStatus: boolean;
  /** Time until the answer began; `undefined` if it has not. */
  readonly latencyMs: number | undefined;
  /** Time since the answer began; 0 if it has not. */
  readonly answerMs: number;
  /** Time since the start, or since the upload last moved. */
  readonly waitedMs: number;
  /** Whether the server has had to wait until more of its response was read. */
  readonly hadSlowReader: boolean;
  /** Whether a stale connection is followed by another attempt, which then shows whether the server works. */
  readonly excusesStale: boolean;
}

/** What is known about the caller of a request. */
export interface Caller {
  /** Its `reason` distinguishes a timeout from other aborts. */
  readonly signal?: AbortSignal | undefined;
  /** Set if the body of the request is a stream. */
  readonly upload?: Upload | undefined;
  /**
   * Set for a client of the proxy. Its departure counts only once the server has kept requests waiting for this many
   * milliseconds, and answered none.
   */
  readonly patienceMs?: number | undefined;
  /** Set by the proxy. */
  readonly forwarded?: Forwarded;
}

/** The parts of a forwarded request with which its client can make a working server end a connection. */
interface Forwarded {
  readonly body: Uint8Array | AsyncIterable<Uint8Array> | null;
  readonly isHandshake?: boolean;
  /** Has `host` only if the application has set it, usually to that of the client. */
  readonly headers?: Readonly<Record<string, unknown>>;
}

/** What earlier attempts and health checks have shown. */
export interface Evidence {
  readonly badUrls: BadUrls;
  /** Ids of the servers whose latest health check has passed. */
  readonly passingChecks: Set<string>;
  /**
   * Detectors of hanging servers. `beforeStatus` counts requests that were aborted before the status line arrived, and
   * `inBody` counts requests that timed out during the response body.
   */
  readonly silentServers: Readonly<Record<'beforeStatus' | 'inBody', SilentServers>>;
}

/** Whose fault the end of an attempt is, and the outcome for the balancer. */
export interface Blame extends Pick<Outcome, 'result' | 'isExcused' | 'isAmbiguous' | 'cause'> {
  /**
   * - `server`: it counts against the server.
   * - `connection`: the connection was stale, so the same server may be tried again.
   * - `drain`: the attempt was cut.
   * - `request`: its arguments or its body would fail on any server.
   * - `nobody`: it has succeeded, or nothing is known against the server.
   */
  readonly party: 'server' | 'connection' | 'drain' | 'request' | 'nobody';
  /** Whether another attempt could end differently. That does not make a retry safe. */
  readonly isTransient: boolean;
}

/** If a body breaks off after it has been open for this many milliseconds, that does not count against the server. */
const streamMs = 5000;
/** A server gets a body of up to this length in one read, so it does not close the connection to avoid the rest. */
const shortBodyBytesMax = 64 * 1024;

/** Judges an attempt, and adds it to the evidence about its server and its URL. */
export function blame(ending: Ending, evidence: Evidence): Blame {
  const { end, error, hasFailingStatus } = ending;
  if (end === 'cut') return withoutVerdict('drain', 'cut by a drain', true);
  if (end === 'stale' && ending.excusesStale) return withoutVerdict('connection', 'stale connection', true);
  const isTransient = isServersEnd(end) || end === 'unexplained';
  if (!hasFailingStatus && end !== 'success') {
    const hasError = isTransient || end === 'localFailure';
    const { upload, signal, forwarded } = ending.caller;
    // An abort can break the body too, and says more.
    if (upload?.hasFailed && (hasError || !signal?.aborted))
      return withoutVerdict('request', 'the body of the request broke', false);
    if (hasError && sourceOf(error) === 'request') return withoutVerdict('request', causeOf(ending), false);
    if (forwarded !== undefined && (end === 'failure' || end === 'stale')) {
      // A server may drop a client that reads too slowly, or whose WebSocket misbehaves.
      if (ending.hadSlowReader || ending.status === 101)
        return withoutVerdict('nobody', causeOf(ending), true);
      if (mayBeRefusal(ending, forwarded))
        return { party: 'nobody', isTransient, result: 'failure', isAmbiguous: true, cause: causeOf(ending) };
    }
    if (end === 'unexplained' || (ending.hasStarted && upload?.isStalled))
      return withoutVerdict('nobody', causeOf(ending), isTransient);
  }
  const verdict = judge(ending, evidence);
  // The statistics show that a request has failed, even if the server is not blamed.
  const result = verdict === 'cancelled' ? resultWithoutBlame(ending) : verdict;
  return {
    party: verdict === 'failure' ? 'server' : 'nobody',
    isTransient: isTransient || verdict === 'failure',
    result,
    isExcused: isBadUrl(verdict, ending, evidence) || result !== verdict,
    cause: result === 'success' ? undefined : causeOf(ending),
  };
}

/**
 * Classifies an error that undici has passed to a handler.
 *
 * @param isAborted - Whether the handler has aborted the request or thrown. The error alone can look like the server's.
 * @param wasIdle - Whether the connection has carried an earlier response, and no byte of this one.
 */
export function endOfError(error: unknown, isAborted: boolean, wasIdle: boolean): ExchangeEnd {
  if (isTimeout(error)) return 'timeout';
  if (proxyStatusOf(error) !== undefined) return 'failure';
  if (isAborted || Object(error).name === 'AbortError') return 'cancelled';
  if (sourceOf(error) !== 'server') return 'localFailure';
  return wasIdle && isBrokenConnection(error) ? 'stale' : 'failure';
}

/**
 * Classifies the error of a `fetch` that could not be observed. Browsers hide the cause, so the server is blamed,
 * because the caller's arguments were validated.
 *
 * @param usesDispatcher - Whether this `fetch` normally is observed, and so has failed before it got that far.
 */
export function endOfUnobserved(error: unknown, origin: string, usesDispatcher: boolean): ExchangeEnd {
  const source = sourceOf(error);
  if (source === 'nobody') return 'localFailure';
  const showsFault = isBlockedPort(error) || (source === 'server' && !isAboutAnotherHost(error, origin));
  return showsFault || !usesDispatcher ? 'failure' : 'unexplained';
}

/**
 * Classifies an HTTP status that the `isFailure` option has not already classified as a `failure`. 5xx and 429 are an
 * `error`. Any other 4xx says nothing about the server's health, and so counts as `cancelled`.
 */
export function resultOfStatus(status: number): 'error' | 'cancelled' | undefined {
  if (status >= 500 || status === 429) return 'error';
  return status >= 400 ? 'cancelled' : undefined;
}

function withoutVerdict(party: Blame['party'], cause: string, isTransient: boolean): Blame {
  return { party, isTransient, result: 'cancelled', isExcused: false, cause };
}

/** Returns whether an end counts against the server, unless something excuses it. */
function isServersEnd(end: ExchangeEnd): boolean {
  return end === 'failure' || end === 'stale' || end === 'stalled';
}

/**
 * Returns whether a working server could have refused a client's request like this. A broken one looks the same, so
 * only a comparison with the other servers can tell them apart, and the strategy makes that.
 */
function mayBeRefusal(
  { error, caller, hasStarted }: Ending,
  { body, isHandshake, headers }: Forwarded,
): boolean {
  // Undici asks for the certificate of the name in `Host`. For an unknown name, a server may send any certificate or
  // alert, or close the connection.
  if (!hasStarted) return headers?.host !== undefined && (isOfTls(error) || isBrokenConnection(error));
  if (!isBrokenConnection(error)) return false;
  // Closing the connection is a usual way to refuse a handshake, or a body that is too long.
  if (isHandshake || caller.upload?.isSent === false) return true;
  // A long body can fit into the kernel's buffers. Only a reset then shows that the server has not read all of it.
  const isLong = body instanceof Uint8Array ? body.length > shortBodyBytesMax : body !== null;
  return isLong && isReset(error);
}

/** Decides what the end of the request says about the server. */
function judge(ending: Ending, { silentServers, passingChecks }: Evidence): Outcome['result'] {
  const { end, id, key, status, latencyMs, waitedMs, nowMs, caller } = ending;
  const hasAnswer = latencyMs !== undefined;
  if (ending.hasFailingStatus || end === 'stalled') return 'failure';
  if (ending.answerMs > streamMs && end !== 'success') return 'cancelled';
  if (isServersEnd(end)) return 'failure';
  if (end === 'success') {
    silentServers.inBody.answered(id, latencyMs ?? 0, nowMs);
    return resultOfStatus(status) ?? 'success';
  }
  const hasTimedOut = isCallersTimeout(ending);
  if (end === 'localFailure' || (hasAnswer && !hasTimedOut)) return resultOfStatus(status) ?? 'cancelled';
  const passesChecks = passingChecks.has(id);
  // The time limit of one caller with a key could eject a server alone. Leave that to the checks and other callers.
  if (hasTimedOut && !hasAnswer && !(passesChecks && key !== undefined)) return 'failure';
  // A passed health check is better evidence than a caller who has given up, for example with a stop button.
  const hasLeft = !hasTimedOut && caller.signal?.aborted === true;
  if (hasLeft && passesChecks) return 'cancelled';
  // The request was aborted before the response, or timed out during a body that may be endless by design. Neither
  // proves a fault, so it is a failure only if this keeps happening to the server.
  const silent = hasAnswer ? silentServers.inBody : silentServers.beforeStatus;
  const patienceMs = hasLeft ? caller.patienceMs : undefined;
  return silent.abandoned({ id, key, waitedMs, nowMs, patienceMs }) ? 'failure' : 'cancelled';
}

function isCallersTimeout({ end, caller }: Ending): boolean {
  return end === 'timeout' || (end === 'cancelled' && isTimeout(caller.signal?.reason));
}

function resultWithoutBlame({ end, status }: Ending): Outcome['result'] {
  return isServersEnd(end) || end === 'localFailure' ? 'failure' : (resultOfStatus(status) ?? 'cancelled');
}

/** Records the outcome in `badUrls`. Returns whether a failure is blamed on the URL instead of the server. */
function isBadUrl(verdict: Outcome['result'], ending: Ending, { badUrls }: Evidence): boolean {
  const { id, request, nowMs } = ending;
  if (verdict === 'failure') return badUrls.failed(id, request, nowMs);
  if (ending.latencyMs !== undefined) badUrls.answered(id, request, nowMs);
  return false;
}

/** Says why the request did not succeed. */
function causeOf(ending: Ending): string {
  const { end, error, status } = ending;
  if (ending.hasFailingStatus) return `status ${status}`;
  if (end === 'localFailure' && status >= 300 && status < 400) return 'redirect not followed';
  if (isServersEnd(end) || end === 'localFailure' || end === 'unexplained') return describeError(error);
  if (status >= 400) return `status ${status}`;
  if (isCallersTimeout(ending)) return 'timeout';
  return ending.latencyMs === undefined ? 'aborted before an answer' : 'aborted during the answer';
}
