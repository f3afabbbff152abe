/** A set of servers, and the loop that sends a request to them with retries. `balancedFetch` and the proxy share it. */
import { deferred, onAbort, parseInteger, timerDelayMs } from '@synod/core/toolkit';
import { type Hedging, RetryBudget } from '../retries.js';
import type { Attempt, AttemptResult, AttemptSettings } from './attempts/attempt.js';
import {
  type AnyRequest,
  type Balancing,
  createBalancing,
  keyFor,
  pickServer,
} from './balancing/balancing.js';
import type { Choice } from './balancing/choice.js';
import { HealthChecker } from './health-checks/health-checker.js';
import { NoServerError, type Server } from './servers/server.js';
import { isServerSource, ServerFeed } from './servers/server-feed.js';
import { type BalancedFetchOptions, checkFetchOptions, fetchNames, settleBalancing } from './settings.js';

type Servers = readonly (string | URL | Server)[];

/** What the retry loop needs to know about a request. */
export type RetriedRequest = AnyRequest & {
  readonly signal: AbortSignal | undefined;
  /** Whether the request may be repeated after a server may have received it. */
  readonly isRepeatable: boolean;
  /** Overrides `keyOf`. */
  readonly key: string | undefined;
  /** Whether it asks for a WebSocket. It is not hedged then, because two servers would each start a session. */
  readonly isHandshake?: boolean;
};

/** Sends the attempts of one request. */
export interface Sender<Answer> {
  start(choice: Choice): Attempt<Answer>;
  /** Says whether the request's body can be sent again: always, only if no attempt has sent any of it, or never. */
  body(): 'kept' | 'unread' | 'spent';
  /** Frees the connection of an answer that is not used. */
  readonly discard: (answer: Answer) => void;
}

/** The property of a `balancedFetch` that has its {@link Upstream}. Entry points may have separate copies of this module. */
export const upstreamKey = Symbol.for('@synod/balancer.upstream');

/** The servers of one `balancedFetch`. */
export class Upstream {
  readonly settings: AttemptSettings;
  readonly #budget: RetryBudget;
  readonly #retriesMax: number;
  readonly #hedging: Hedging | undefined;
  readonly #checker: HealthChecker | undefined;
  readonly #feed: ServerFeed | undefined;

  /** @throws InvalidArgumentError when an option is not valid, or an address is not valid or is given twice. */
  constructor(servers: Servers | AsyncIterable<Servers>, options: BalancedFetchOptions) {
    const balancing = createBalancing(
      isServerSource(servers) ? [] : servers,
      settleBalancing(options, fetchNames),
    );
    checkFetchOptions(options);
    const { healthCheck, hedging, budget = new RetryBudget(), retriesMax = 20 } = options;
    this.#retriesMax = parseInteger(retriesMax, 'retriesMax', 0, 1_000);
    this.#budget = budget;
    this.#hedging = hedging;
    this.settings = {
      ...balancing,
      attemptTimeoutMs: options.attemptTimeoutMs,
      firstByteTimeoutMs: options.firstByteTimeoutMs,
      idleTimeoutMs: options.idleTimeoutMs,
      hasCustomFetch: options.fetch !== undefined,
      // The `fetch` of a browser throws if it is called as a method of another object.
      fetch: options.fetch?.bind(undefined) ?? ((...args) => fetch(...args)),
    };
    if (healthCheck !== undefined) this.#checker = new HealthChecker(healthCheck, this.settings);
    if (isServerSource(servers))
      this.#feed = new ServerFeed(servers, (set) => this.update(set), options.onSourceError);
  }

  /** Replaces the set of servers. */
  update(servers: Servers): void {
    this.settings.servers.update(servers);
    this.#feed?.applied();
  }

  /** Stops the health checks, and stops reading the source of servers. */
  close(): void {
    this.#checker?.close();
    this.#feed?.close();
  }

  /**
   * Waits for the first set of servers and for DNS lookups, or until the signal is aborted.
   *
   * @returns `undefined` if there is nothing to wait for. Rejects if the first set does not arrive.
   */
  prepare(signal: AbortSignal | undefined): Promise<void> | undefined {
    const lookUp = () => {
      const lookup = this.settings.servers.prepare(false);
      return lookup && untilAborted(lookup, signal);
    };
    return this.#feed?.hasSet === false ? this.#feed.firstSet(signal).then(lookUp) : lookUp();
  }

  /**
   * Sends a request, and retries it on other servers while that is safe.
   *
   * @returns The first good answer, or else the result of the last attempt.
   * @throws NoServerError if there was no attempt, the signal's reason, or an exception of the user's callbacks.
   */
  async send<Answer>(request: RetriedRequest, sender: Sender<Answer>): Promise<AttemptResult<Answer>> {
    const { settings } = this;
    const { signal } = request;
    this.#budget.request(settings.nowMs());
    const key = request.key ?? keyFor(settings, request);
    const tried: string[] = [];
    /** Ids of the servers at which the request has met a stale connection. Each is excused once. */
    const hadStale: string[] = [];
    let last: AttemptResult<Answer> | undefined;
    for (let attempts = 0; ; attempts++) {
      const picking = settings.waiters.pick(key, tried, signal) ?? pickServer(settings, key, tried);
      const choice = 'then' in picking ? await picking : picking;
      if (choice instanceof NoServerError) {
        if (last === undefined) throw choice;
        return last;
      }
      if (last?.type === 'response') sender.discard(last.response);
      const mayRepeat = request.isRepeatable && sender.body() === 'kept' && attempts < this.#retriesMax;
      choice.excusesStale = mayRepeat && !hadStale.includes(choice.pick.endpoint.id);
      last = await this.#sendOnce(request, choice, sender);
      if (last.type === 'response' && !last.failed) {
        this.#hedging?.answered(last.latencyMs);
        return last;
      }
      if (attempts >= this.#retriesMax || !isRetryable(request, last, sender)) return last;
      if (last.exchange.blame?.party === 'connection') {
        // The server does not count as tried, so a session stays on it.
        hadStale.push(...tried.splice(tried.indexOf(last.exchange.endpoint.id), 1));
        continue;
      }
      // The failure may have started a DNS lookup. Wait for it, because it can find new servers for the retry.
      const recheck = settings.servers.prepare(true);
      if (recheck !== undefined) await untilAborted(recheck, signal);
      signal?.throwIfAborted();
      if (!admitRetry(settings, this.#budget, tried, last)) return last;
    }
  }

  /**
   * Sends one attempt. If a GET or HEAD is slow, also sends a hedged attempt to another server. The copy of a write
   * could be refused (404, 409, 412) because the original has succeeded, and that answer could arrive first.
   */
  #sendOnce<Answer>(
    { method, isRepeatable, isHandshake }: RetriedRequest,
    choice: Choice,
    sender: Sender<Answer>,
  ): Promise<AttemptResult<Answer>> {
    const first = sender.start(choice);
    const hedging = this.#hedging;
    const waitMs = (method === 'GET' || method === 'HEAD') && !isHandshake ? hedging?.waitMs : undefined;
    if (waitMs === undefined || !isRepeatable || sender.body() !== 'kept') return first.result;
    return within(first.result, waitMs).then((early) => {
      if (early !== undefined) return early;
      const { settings } = this;
      const other = hedging?.tryHedge(settings.nowMs()) && pickServer(settings, choice.key, choice.tried);
      if (!other || other instanceof NoServerError) return first.result;
      other.excusesStale = choice.excusesStale;
      return firstGood(first, sender.start(other), sender);
    });
  }
}

/** Waits for a promise, or until the signal is aborted. */
async function untilAborted(wait: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted) return;
  const aborted = deferred();
  await Promise.race([wait, aborted.promise]).finally(onAbort(signal, () => aborted.resolve()));
}

function isRetryable<Answer>(
  { signal, isRepeatable }: RetriedRequest,
  last: AttemptResult<Answer>,
  sender: Sender<Answer>,
): boolean {
  const body = sender.body();
  const { blame } = last.exchange;
  if (signal?.aborted === true || body === 'spent' || blame?.party === 'request') return false;
  if (last.type === 'error' && last.wasNeverSent) return true;
  return body === 'kept' && isRepeatable && (last.type === 'response' || blame?.isTransient === true);
}

/**
 * Returns whether an untried server is left and the budget allows a retry. The budget protects working servers from
 * repeated requests, but the crash of one busy server should not exhaust it. So a retry is free in these cases:
 *
 * - The request was never sent, or a drain has cut it.
 * - The server that failed is ejected (`share` is 0), and an untried server is healthy and has no recent failure.
 * - The only attempt so far got no response, and all servers with a weight above 0 are ejected.
 */
function admitRetry(
  { balancer, health, nowMs }: Balancing,
  budget: RetryBudget,
  tried: readonly string[],
  last: AttemptResult<unknown>,
): boolean {
  const servers = balancer.status();
  const untried = servers.filter(({ endpoint, weight }) => weight > 0 && !tried.includes(endpoint.id));
  if (untried.length === 0) return false;
  if (last.type === 'error' && (last.wasNeverSent || last.exchange.blame?.party === 'drain')) return true;
  if (servers.some(({ endpoint, share }) => share === 0 && endpoint.id === tried.at(-1))) {
    const suspects = new Set(health === false ? [] : health.suspects?.());
    if (untried.some(({ endpoint, share }) => share > 0 && !suspects.has(endpoint.id))) return true;
    // If every server is ejected, one of them may have recovered by now, so a first attempt without a response gets a
    // free retry. Further retries are charged to the budget, because the servers may instead be overloaded.
    if (last.type === 'error' && tried.length === 1 && untried.every(({ share }) => share === 0)) return true;
  }
  return budget.tryRetry(nowMs());
}

/**
 * Waits for a result with a time limit.
 *
 * @returns The result; `undefined` when the limit has passed.
 */
async function within<Result>(result: Promise<Result>, waitMs: number): Promise<Result | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), timerDelayMs(waitMs));
  });
  try {
    return await Promise.race([result, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the first good response and cancels the other attempt. If neither is good, returns the later result. */
async function firstGood<Answer>(
  one: Attempt<Answer>,
  other: Attempt<Answer>,
  { discard }: Sender<Answer>,
): Promise<AttemptResult<Answer>> {
  const [first, rival] = await Promise.race([
    one.result.then((result) => [result, other] as const),
    other.result.then((result) => [result, one] as const),
  ]);
  if (first.type === 'error' || first.failed) {
    if (first.type === 'response') discard(first.response);
    return await rival.result;
  }
  rival.cancel();
  void rival.result.then((late) => late.type === 'response' && discard(late.response));
  return first;
}
