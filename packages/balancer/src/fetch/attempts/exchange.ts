/** One request to one server. Collects the facts for `blame`, and reports the outcome to the balancer exactly once. */
import type { Pick } from '../../pick.js';
import type { Balancing } from '../balancing/balancing.js';
import type { Choice } from '../balancing/choice.js';
import type { OpenAttempt } from '../balancing/open-attempts.js';
import type { RequestLine } from '../blame/bad-urls.js';
import { type Blame, blame, type Caller, type ExchangeEnd, resultOfStatus } from '../blame/blame.js';
import type { Dispatch } from '../servers/host-name.js';
import type { ServerEndpoint } from '../servers/server.js';
import type { Destination, Probe } from '../servers/server-set.js';

/** The side of an exchange that sends its request. */
interface Sending extends Caller {
  /** Whether the server has answered only with the first byte of its body, and not with its status line. */
  readonly awaitsFirstByte?: boolean;
  /** Aborts the request for a drain. The interceptor has no drains. */
  readonly abort?: (error: Error) => void;
}

/** A request to one server. It counts as in flight until {@link Exchange.ended}. */
export class Exchange implements OpenAttempt {
  readonly #request: RequestLine;
  readonly #choice: Choice;
  #pick: Pick<ServerEndpoint>;
  readonly #balancing: Balancing;
  readonly #caller: Sending;
  #startedAtMs: number;
  /** Whether undici has been seen to write the request. */
  #hasStarted = false;
  #probe: Probe | undefined;
  #status = 0;
  #isAnswered = false;
  #answeredAtMs: number | undefined;
  #hadSlowReader = false;
  #isOver = false;
  place: number | undefined;
  /** Time from the start, or from the last move of the upload, to the answer, in milliseconds; `undefined` until then. See {@link Sending.awaitsFirstByte}. */
  latencyMs: number | undefined;
  /** Whether the server has answered with a status that counts as a failure. */
  hasFailingStatus = false;
  /** Whose fault its end is; `undefined` while it is in flight, and if the user's clock has thrown. */
  blame: Blame | undefined;

  /** @param choice - The balancer's choice of server. It is reported to the balancer as done when the exchange ends. */
  constructor(request: RequestLine, choice: Choice, balancing: Balancing, caller: Sending) {
    this.#request = request;
    this.#caller = caller;
    this.#choice = choice;
    this.#pick = choice.pick;
    this.#balancing = balancing;
    this.#startedAtMs = balancing.nowMs();
    if (caller.abort !== undefined) balancing.openAttempts.add(this);
  }

  /** The server. */
  get endpoint(): ServerEndpoint {
    return this.#pick.endpoint;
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
    if (status < 200 || this.#isOver) return;
    const nowMs = this.#balancing.nowMs();
    if (!this.#caller.awaitsFirstByte) this.#measureLatency(nowMs);
    this.#status = status;
    this.hasFailingStatus = this.#balancing.isFailure(status);
    if (this.hasFailingStatus) this.#measureLatency(nowMs);
  }

  /** Records the status 101. The request stays in flight while its connection is open. */
  upgraded(): void {
    this.#status = 101;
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
      const atMs = this.#answeredAtMs ?? nowMs();
      const latencyMs = this.latencyMs ?? this.#measureLatency(atMs);
      silentServers.beforeStatus.answered(this.endpoint.id, latencyMs, atMs);
      balancer.answered(this.#pick, resultOfStatus(this.#status));
    });
  }

  /** Records that the server has to wait until more of its response has been read. */
  waitsForReader(): void {
    this.#hadSlowReader = true;
  }

  /** Ends and aborts the request for a drain. */
  cut(error: Error): void {
    if (this.#isOver) return;
    this.ended('cut');
    this.#caller.abort?.(error);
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
    if (this.#isOver) return;
    this.#isOver = true;
    this.#probe?.ended();
    const { openAttempts, runGuarded, waiters } = this.#balancing;
    openAttempts.remove(this);
    runGuarded(() => this.#report(end, error));
    waiters.wake();
  }

  #report(end: ExchangeEnd, error: unknown): void {
    const balancing = this.#balancing;
    const nowMs = balancing.nowMs();
    const { endpoint, latencyMs } = this;
    const ending = {
      end,
      error,
      nowMs,
      id: endpoint.id,
      request: this.#request,
      key: this.#choice.key,
      caller: this.#caller,
      hasStarted: this.#hasStarted,
      status: this.#status,
      hasFailingStatus: this.hasFailingStatus,
      latencyMs,
      answerMs: nowMs - (this.#answeredAtMs ?? nowMs),
      waitedMs: this.#waitedMs(nowMs),
      hadSlowReader: this.#hadSlowReader,
      excusesStale: this.#choice.excusesStale,
    };
    this.blame = blame(ending, balancing);
    const { party, result, isExcused, isAmbiguous, cause } = this.blame;
    balancing.balancer.done(this.#pick, { result, isExcused, isAmbiguous, cause, nowMs, latencyMs });
    if (party === 'server') balancing.servers.failed(endpoint, nowMs);
  }

  #measureLatency(nowMs: number): number {
    this.#answeredAtMs = nowMs;
    this.latencyMs = this.#waitedMs(nowMs);
    return this.latencyMs;
  }

  /** The duration of an upload depends on its caller, so the server's time counts from its last move. */
  #waitedMs(nowMs: number): number {
    const movedAtMs = this.#caller.upload?.movedAtMs;
    const sinceStartMs = nowMs - this.#startedAtMs;
    return movedAtMs === undefined ? sinceStartMs : Math.min(sinceStartMs, performance.now() - movedAtMs);
  }

  /** Replaces the pick of a host name by that of one of its addresses, if they have become known since. */
  #pickAddress(): void {
    const { balancer, nowMs } = this.#balancing;
    const { id } = this.#pick.endpoint;
    const { key, tried } = this.#choice;
    if (this.#isOver) return;
    this.#startedAtMs = nowMs();
    const others = balancer.status().filter(({ endpoint }) => endpoint.hashedAs?.id !== id);
    const excluded = others.map(({ endpoint }) => endpoint.id);
    const pick = balancer.pick({ nowMs: this.#startedAtMs, key, excluded });
    if (pick.type === 'none') return;
    balancer.done(this.#pick, { result: 'cancelled', nowMs: this.#startedAtMs });
    this.#pick = pick;
    tried[tried.lastIndexOf(id)] = pick.endpoint.id;
  }
}
