/**
 * One request to one server, and how it ended. The outcome is reported to the balancer exactly once. Most errors are
 * caused by the caller (options, bodies) or by this machine (no file descriptors left), so only known network and
 * server errors count against a server.
 */
import type { Outcome, Pick } from '../../pick.js';
import type { RequestLine } from '../blame/bad-urls.js';
import { describeError, isCallersMistake, isTimeout } from '../blame/causes.js';
import type { Dispatch } from '../servers/host-name.js';
import type { ServerEndpoint } from '../servers/server.js';
import type { Destination, Probe } from '../servers/server-set.js';
import type { Balancing } from '../settings.js';
import type { Choice } from './choice.js';

/**
 * How a request to a server ended.
 *
 * - `success`: the response has arrived completely, whatever its status.
 * - `failure`: an error of the server or the network.
 * - `localFailure`: any other error, such as a lack of file descriptors.
 * - `timeout`: the caller's time limit passed.
 * - `cancelled`: the caller aborted it for another reason.
 */
export type ExchangeEnd = 'success' | 'failure' | 'localFailure' | 'timeout' | 'cancelled';

/**
 * A response whose body stays open for longer than this many milliseconds is treated as a long-lived stream. If it
 * breaks off, that does not count against the server.
 */
const streamMs = 5000;

/** What an exchange can find out about the caller of its request. */
interface Caller {
  /**
   * The caller's signal, whose `reason` distinguishes a timeout from other aborts. Some versions of `fetch` do not pass
   * that reason on to undici's dispatcher.
   */
  readonly signal?: AbortSignal | undefined;
  /** Set if the body of the request is a stream. */
  readonly upload?: Upload | undefined;
  /** Whether the server has answered only with the first byte of its body, and not with its status line. */
  readonly awaitsFirstByte?: boolean;
}

/** The progress of a request body that is a stream. */
export interface Upload {
  /** Whether the caller's stream has failed. */
  readonly hasFailed: boolean;
  /** Whether the request waits for the next chunk of the caller's stream. */
  readonly isStalled: boolean;
}

/** A request to one server. It counts as in flight until {@link Exchange.ended}. */
export class Exchange {
  readonly #request: RequestLine;
  readonly #choice: Choice;
  #pick: Pick<ServerEndpoint>;
  readonly #balancing: Balancing;
  readonly #caller: Caller;
  #startedAtMs: number;
  /** Whether undici has been seen to write the request. */
  #hasStarted = false;
  #probe: Probe | undefined;
  #status = 0;
  #isAnswered = false;
  #hasStalled = false;
  /** Time from the start to the answer, in milliseconds; `undefined` until then. See {@link Caller.awaitsFirstByte}. */
  latencyMs: number | undefined;
  /** Whether the server has answered with a status that counts as a failure. */
  hasFailingStatus = false;
  /**
   * What the request shows about the server's health; `undefined` while it is in flight. `failure` means that the
   * server is unavailable, and `error` that it answered with an error such as 500. `cancelled` allows no conclusion.
   */
  verdict: Outcome['result'] | undefined;
  /** Whether the request has failed because of its arguments or its body, and so would fail on any server. */
  isCallersFault = false;

  /** @param choice - The balancer's choice of server. It is reported to the balancer as done when the exchange ends. */
  constructor(request: RequestLine, choice: Choice, balancing: Balancing, caller: Caller) {
    this.#request = request;
    this.#caller = caller;
    this.#choice = choice;
    this.#pick = choice.pick;
    this.#balancing = balancing;
    this.#startedAtMs = balancing.nowMs();
  }

  /**
   * Finds the address of a host name that owns the request's key. Call {@link route} afterwards.
   *
   * @param dispatcher - Identifies the dispatcher to which `dispatch` belongs.
   * @returns A promise that never rejects; `undefined` if there is nothing to wait for.
   */
  learnAddresses(dispatcher: object, dispatch: Dispatch): Promise<void> | undefined {
    if (this.#choice.key === undefined) return undefined;
    const { servers, runGuarded } = this.#balancing;
    const learning = servers.learn(this.#pick.endpoint, dispatcher, dispatch);
    if (learning !== undefined) return learning.then(() => runGuarded(() => this.#pickAddress()));
    // Another request may have found the addresses since the pick, while a wrapper of `fetch` delayed this one.
    if (servers.isReplaced(this.#pick.endpoint)) runGuarded(() => this.#pickAddress());
    return undefined;
  }

  /** Changes undici's options for the request so that it goes to the picked address of a host name. */
  route(request: Destination, dispatcher: object): void {
    this.#probe = this.#balancing.servers.route(request, this.#pick.endpoint, dispatcher);
  }

  /** Records that a connection is ready, and undici is about to write the request. */
  starting(): void {
    this.#hasStarted = true;
    this.#probe?.starting();
  }

  /**
   * Records that a status line has arrived. Informational responses (1xx) are ignored, because the final one follows.
   *
   * @throws Any exception that the caller's `isFailure` throws.
   */
  statusReceived(status: number): void {
    if (status < 200 || this.verdict !== undefined) return;
    const latencyMs = this.#balancing.nowMs() - this.#startedAtMs;
    if (!this.#caller.awaitsFirstByte) this.latencyMs = latencyMs;
    this.#status = status;
    this.hasFailingStatus = this.#balancing.isFailure(status);
    if (this.hasFailingStatus) this.latencyMs = latencyMs;
  }

  /**
   * Reports the final status to the balancer without waiting for the body, which may never end. Never throws, like
   * {@link ended}.
   */
  answered(): void {
    if (this.hasFailingStatus) return this.ended('failure');
    if (this.#status === 0 || this.#isAnswered) return;
    this.#isAnswered = true;
    const { balancer, silentServers, nowMs, runGuarded } = this.#balancing;
    runGuarded(() => {
      this.latencyMs ??= nowMs() - this.#startedAtMs;
      silentServers.beforeStatus.answered(this.#pick.endpoint.id, this.latencyMs);
      balancer.answered(this.#pick, resultOfStatus(this.#status));
    });
  }

  /** Ends the request after `idleTimeoutMs`. Unlike a broken connection, that counts however old the stream is. */
  stalled(error: unknown): void {
    this.#hasStalled = true;
    this.ended('failure', error);
  }

  /**
   * Ends the request. Only the first call has an effect. Never throws, because it is called from event handlers of the
   * runtime, where an exception would end the process.
   *
   * @param end - How the request ended. If the status code counted as a failure, a failure is reported regardless of
   *   this value.
   * @param error - The error of a failure.
   */
  ended(end: ExchangeEnd, error?: unknown): void {
    if (this.verdict !== undefined) return;
    this.verdict = 'cancelled';
    this.#probe?.ended();
    const { balancer, servers, runGuarded } = this.#balancing;
    runGuarded(() => {
      const nowMs = this.#balancing.nowMs();
      const actualEnd = end === 'cancelled' && isTimeout(this.#caller.signal?.reason) ? 'timeout' : end;
      const hasError = end === 'failure' || end === 'localFailure';
      this.isCallersFault =
        hasError && !this.hasFailingStatus && (this.#caller.upload?.hasFailed || isCallersMistake(error));
      const isExcused = this.isCallersFault || ((!hasError || isTimeout(error)) && this.#waitsForCaller());
      const verdict = isExcused ? 'cancelled' : this.#judge(actualEnd, nowMs);
      this.verdict = verdict;
      const result = verdict === 'cancelled' && !isExcused ? this.#excusedResult(actualEnd) : verdict;
      const isBadUrl = this.#isBadUrl(verdict, nowMs);
      balancer.done(this.#pick, {
        result,
        isExcused: isBadUrl || result !== verdict,
        cause: result === 'success' ? undefined : this.#cause(actualEnd, error),
        nowMs,
        latencyMs: this.latencyMs,
      });
      if (verdict === 'failure') servers.failed(this.#pick.endpoint, nowMs);
    });
    this.#balancing.waiters.wake();
  }

  /** Replaces the pick of a host name by that of one of its addresses, if they have become known since. */
  #pickAddress(): void {
    const { balancer, nowMs } = this.#balancing;
    const { id } = this.#pick.endpoint;
    const { key, tried } = this.#choice;
    if (this.verdict !== undefined) return;
    this.#startedAtMs = nowMs();
    const others = balancer.status().filter(({ endpoint }) => endpoint.hashedAs?.id !== id);
    const excluded = others.map(({ endpoint }) => endpoint.id);
    const pick = balancer.pick({ nowMs: this.#startedAtMs, key, excluded });
    if (pick.type === 'none') return;
    balancer.done(this.#pick, { result: 'cancelled', nowMs: this.#startedAtMs });
    this.#pick = pick;
    tried[tried.lastIndexOf(id)] = pick.endpoint.id;
  }

  /** Returns whether the server cannot answer yet, because the caller has not supplied the rest of the body. */
  #waitsForCaller(): boolean {
    return this.#hasStarted && this.latencyMs === undefined && this.#caller.upload?.isStalled === true;
  }

  /** Decides what the end of the request says about the server. */
  #judge(end: ExchangeEnd, nowMs: number): Outcome['result'] {
    const { beforeStatus, inBody } = this.#balancing.silentServers;
    const { id } = this.#pick.endpoint;
    const hasStatus = this.latencyMs !== undefined;
    const isStream = hasStatus && nowMs - this.#startedAtMs - (this.latencyMs ?? 0) > streamMs;
    if (isStream && end !== 'success' && !this.hasFailingStatus && !this.#hasStalled) return 'cancelled';
    if (this.hasFailingStatus || end === 'failure') return 'failure';
    const { key } = this.#choice;
    const passesChecks = this.#balancing.passingChecks.has(id);
    // The time limit of one caller with a key could eject a server alone. Leave that to the checks and other callers.
    if (end === 'timeout' && !hasStatus && !(passesChecks && key !== undefined)) return 'failure';
    if (end === 'success') inBody.answered(id, this.latencyMs ?? 0);
    if (end === 'success' || (end === 'cancelled' && hasStatus)) return resultOfStatus(this.#status) ?? end;
    if (end === 'localFailure') return resultOfStatus(this.#status) ?? 'cancelled';
    // A passed health check is better evidence than a caller who has given up, for example with a stop button.
    if (end === 'cancelled' && this.#caller.signal?.aborted && passesChecks) return 'cancelled';
    // The request was aborted before the response, or timed out during a body that may be endless by design. Neither
    // proves a fault, so `abandoned` reports a failure only if this keeps happening to the server.
    return (hasStatus ? inBody : beforeStatus).abandoned(id, nowMs - this.#startedAtMs, key)
      ? 'failure'
      : 'cancelled';
  }

  /**
   * Returns the result for the statistics when `verdict` is `cancelled`. The server is not blamed for such a request,
   * but the statistics still show whether it failed.
   */
  #excusedResult(end: ExchangeEnd): Outcome['result'] {
    if (end === 'failure' || end === 'localFailure') return 'failure';
    return resultOfStatus(this.#status) ?? 'cancelled';
  }

  /** Records the outcome in `badUrls`. Returns whether a failure is blamed on the URL instead of the server. */
  #isBadUrl(verdict: Outcome['result'], nowMs: number): boolean {
    const { badUrls } = this.#balancing;
    const { id } = this.#pick.endpoint;
    if (verdict === 'failure') return badUrls.failed(id, this.#request, nowMs);
    if (this.latencyMs !== undefined) badUrls.answered(id, this.#request, nowMs);
    return false;
  }

  /** Says why the request did not succeed. */
  #cause(end: ExchangeEnd, error: unknown): string {
    if (this.hasFailingStatus) return `status ${this.#status}`;
    if (end === 'localFailure' && this.#status >= 300 && this.#status < 400) return 'redirect not followed';
    if (end === 'failure' || end === 'localFailure') return describeError(error);
    if (this.#status >= 400) return `status ${this.#status}`;
    if (end === 'timeout') return 'timeout';
    return this.latencyMs === undefined ? 'aborted before an answer' : 'aborted during the answer';
  }
}

/**
 * Classifies an HTTP status that the `isFailure` option has not already classified as a `failure`. 5xx and 429 are an
 * `error`. Any other 4xx says nothing about the server's health, and so counts as `cancelled`.
 */
function resultOfStatus(status: number): 'error' | 'cancelled' | undefined {
  if (status >= 500 || status === 429) return 'error';
  return status >= 400 ? 'cancelled' : undefined;
}
