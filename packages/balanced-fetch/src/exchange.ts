/** One request to one server. When the request ends, its outcome is reported to the balancer exactly once. */
import type { Outcome, Pick } from '@synod/balancer';
import type { ServerEndpoint } from './server.js';
import type { Balancing } from './settings.js';

/** How a request to a server ended, as {@link Outcome.result} defines it. */
export type ExchangeEnd = Outcome['result'];

/** A request to one server. It counts as in flight until {@link Exchange.ended}. */
export class Exchange {
  readonly #pick: Pick<ServerEndpoint>;
  readonly #balancing: Balancing;
  readonly #startedAtMs: number;
  #latencyMs: number | undefined;
  #hasFailingStatus = false;
  #result: ExchangeEnd | undefined;

  /**
   * @param pick - The balancer's choice of server. It is reported to the balancer as done when the exchange ends.
   * @param balancing - Balancer, clock, and the statuses that count as failures.
   */
  constructor(pick: Pick<ServerEndpoint>, balancing: Balancing) {
    this.#pick = pick;
    this.#balancing = balancing;
    this.#startedAtMs = balancing.nowMs();
  }

  /** How the request ended; `undefined` while it is in flight. */
  get result(): ExchangeEnd | undefined {
    return this.#result;
  }

  /** Time from the start to the status line, in milliseconds; `undefined` until the status line arrives. */
  get latencyMs(): number | undefined {
    return this.#latencyMs;
  }

  /** Whether the server has answered with a status that counts as a failure. */
  get hasFailingStatus(): boolean {
    return this.#hasFailingStatus;
  }

  /**
   * Records that a status line has arrived. Informational responses (1xx) are ignored, because the final one follows.
   *
   * @param status - Status code.
   * @throws Any exception that the caller's `isFailure` throws.
   */
  statusReceived(status: number): void {
    if (status < 200 || this.#result !== undefined) return;
    this.#latencyMs = this.#balancing.nowMs() - this.#startedAtMs;
    this.#hasFailingStatus = this.#balancing.isFailure(status);
  }

  /**
   * Ends the request. Only the first call has an effect. Never throws, because it is called from event handlers of the
   * runtime, where an exception would end the process.
   *
   * @param end - How the request ended. If the status code counted as a failure, a failure is reported regardless of
   *   this value.
   */
  ended(end: ExchangeEnd): void {
    if (this.#result !== undefined) return;
    const result = this.#hasFailingStatus ? 'failure' : end;
    this.#result = result;
    const latencyMs = this.#latencyMs;
    try {
      const nowMs = this.#balancing.nowMs();
      const outcome = { result, nowMs, ...(latencyMs === undefined ? {} : { latencyMs }) };
      this.#balancing.balancer.done(this.#pick, outcome);
    } catch {
      // The caller's clock, strategy or health policy threw. Ignore the exception, so that it does not affect the
      // request.
    }
  }
}
