/** Settings of `balancedFetch` and of the undici interceptor. */
import {
  Balancer,
  EndpointHealth,
  type Health,
  type Hedging,
  PowerOfChoices,
  type RetryBudget,
  type Strategy,
} from '@synod/balancer';
import { InvalidArgumentError, Random } from '@synod/core';
import { endpointsOf, type Server, type ServerEndpoint } from './server.js';

/** Settings of load balancing. */
export interface BalancingOptions {
  /** Strategy that chooses the server. Default: `PowerOfChoices`, which uses the less busy of two random servers. */
  readonly strategy?: Strategy;
  /** Determines which servers are healthy. Default: `EndpointHealth` with its defaults. */
  readonly health?: Health;
  /** Clock, in milliseconds. Default `performance.now`. */
  readonly nowMs?: () => number;
  /**
   * Returns whether a status counts as a failure of the server. Default: 502, 503 and 504. Exceptions that it throws
   * propagate to the caller.
   */
  readonly isFailure?: (status: number) => boolean;
  /**
   * Returns the key of a request for hashing strategies. Default: no key, so a random one is used. Exceptions that it
   * throws propagate to the caller.
   */
  readonly keyOf?: (request: { readonly method: string; readonly path: string }) => string | undefined;
}

/** Settings of `balancedFetch`. */
export interface BalancedFetchOptions extends BalancingOptions {
  /** Maximum number of retries for a request that may be sent again, 0 to 1,000. Default 2. */
  readonly retriesMax?: number;
  /**
   * Limits retries. Clients of the same servers can share one budget. Default: a new `RetryBudget` with its defaults.
   */
  readonly budget?: RetryBudget;
  /** Sends idempotent requests to a second server if the first is slow. Default: no hedging. */
  readonly hedging?: Hedging;
  /**
   * Time limit of each attempt until the status line arrives, in milliseconds above 0 and up to 2^31 - 1. Default: only
   * the caller's signal limits the time.
   */
  readonly attemptTimeoutMs?: number;
  /** Function that sends the requests. Default: the global `fetch`. */
  readonly fetch?: typeof fetch;
}

/** Settings with the defaults filled in. */
export interface Balancing {
  readonly balancer: Balancer<ServerEndpoint>;
  readonly nowMs: () => number;
  readonly isFailure: (status: number) => boolean;
  readonly keyOf: (request: { readonly method: string; readonly path: string }) => string | undefined;
}

const failures = new Set([502, 503, 504]);
/** Maximum delay of a timer in milliseconds. Runtimes replace a greater delay by 1 ms. */
const delayMsMax = 2 ** 31 - 1;

/**
 * Creates the balancer for a set of servers.
 *
 * @param servers - The servers.
 * @param options - Settings.
 * @throws InvalidArgumentError when an option is not valid, or an address is not valid or is given twice.
 */
export function resolveBalancing(
  servers: readonly (string | URL | Server)[],
  options: BalancingOptions,
): Balancing {
  checkMethods('options', options, []);
  const { strategy, health, nowMs = () => performance.now(), keyOf = () => undefined } = options;
  const { isFailure = (status) => failures.has(status) } = options;
  for (const [name, value] of Object.entries({ nowMs, keyOf, isFailure })) checkFunction(name, value);
  if (strategy !== undefined) checkMethods('strategy', strategy, ['update', 'choose']);
  if (health !== undefined) checkMethods('health', health, ['update', 'advance']);
  return {
    balancer: new Balancer({
      endpoints: endpointsOf(servers),
      strategy: strategy ?? new PowerOfChoices({ random: new Random(crypto.randomUUID()) }),
      health: health ?? new EndpointHealth(),
    }),
    nowMs: () => {
      const now: unknown = nowMs();
      if (typeof now === 'number') return now;
      ignoreRejection(now);
      throw new InvalidArgumentError(`nowMs returned ${describe(now)}: it must return a number`);
    },
    isFailure: (status) => {
      const failed: unknown = isFailure(status);
      if (typeof failed === 'boolean') return failed;
      ignoreRejection(failed);
      // An async `isFailure` would return a promise, which is truthy: every response would count as a failure.
      throw new InvalidArgumentError(`isFailure returned ${describe(failed)}: it must return true or false`);
    },
    keyOf: (request) => {
      const key: unknown = keyOf(request);
      if (key === undefined || typeof key === 'string') return key;
      ignoreRejection(key);
      throw new InvalidArgumentError(`keyOf returned ${describe(key)}: it must return a string or undefined`);
    },
  };
}

/**
 * Validates the options that only `balancedFetch` uses.
 *
 * @param options - Settings.
 * @throws InvalidArgumentError that names the first invalid option.
 */
export function checkFetchOptions(options: BalancedFetchOptions): void {
  checkMethods('options', options, []);
  const { budget, hedging, attemptTimeoutMs, fetch: sends } = options;
  if (budget !== undefined) checkMethods('budget', budget, ['request', 'tryRetry']);
  if (hedging !== undefined) checkMethods('hedging', hedging, ['answered', 'tryHedge']);
  if (sends !== undefined) checkFunction('fetch', sends);
  if (attemptTimeoutMs === undefined) return;
  if (typeof attemptTimeoutMs === 'number' && attemptTimeoutMs > 0 && attemptTimeoutMs <= delayMsMax) return;
  throw new InvalidArgumentError(
    `attemptTimeoutMs is ${describe(attemptTimeoutMs)}: it must be a number of milliseconds above 0 and up to ${delayMsMax}`,
  );
}

/**
 * Prevents an unhandled rejection when the caller passed an async function where a synchronous one is required. That
 * mistake is reported by a separate error.
 */
function ignoreRejection(result: unknown): void {
  if (result instanceof Promise) result.catch(() => {});
}

function checkFunction(name: string, value: unknown): void {
  if (typeof value === 'function') return;
  throw new InvalidArgumentError(`${name} is ${describe(value)}: it must be a function`);
}

function checkMethods(name: string, value: unknown, methods: readonly string[]): void {
  const isComplete =
    typeof value === 'object' &&
    value !== null &&
    methods.every((method) => typeof Reflect.get(value, method) === 'function');
  if (isComplete) return;
  const wanted = methods.length === 0 ? 'an object' : `an object with the methods ${methods.join(' and ')}`;
  throw new InvalidArgumentError(`${name} is ${describe(value)}: it must be ${wanted}`);
}

/**
 * Formats a value for an error message. Text is quoted, to distinguish "2" from 2; objects are shown by their class.
 */
function describe(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  return typeof value === 'object' || typeof value === 'function'
    ? Object.prototype.toString.call(value)
    : String(value);
}
