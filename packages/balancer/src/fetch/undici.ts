/**
 * Load balancing for undici: an interceptor that chooses the origin of each request. For retries, add undici's own
 * `interceptors.retry()` directly after this interceptor; each retry then goes to a server that the request has not tried.
 *
 * @module undici
 */

import type { Dispatcher } from 'undici';
import type { Balancer } from '../balancer.js';
import type { Pick } from '../pick.js';
import { Exchange } from './exchange.js';
import { observeHandler } from './observers.js';
import { NoServerError, type Server, type ServerEndpoint } from './server.js';
import { type BalancingOptions, pickServer, resolveBalancing, updateServers } from './settings.js';

export type { Server, ServerEndpoint } from './server.js';
export { NoServerError } from './server.js';
export type { BalancingOptions } from './settings.js';

/** An interceptor with access to its balancer. */
export interface BalanceInterceptor extends Dispatcher.DispatcherComposeInterceptor {
  /** Balancer that chooses the servers; its `status()` describes each of them. */
  readonly balancer: Balancer<ServerEndpoint>;
  /**
   * Replaces the set of servers.
   *
   * @param servers - The whole new set.
   * @throws InvalidArgumentError when an address is not valid or is given twice.
   */
  update(servers: readonly (string | URL | Server)[]): void;
}

/**
 * Creates an interceptor that sends each request to one of the servers, regardless of the request's origin.
 *
 * @throws InvalidArgumentError when an address is not valid or is given twice.
 * @example
 * ```ts
 * const dispatcher = new Agent().compose(balance(['http://10.0.0.1:8080', 'http://10.0.0.2:8080']));
 * const { body } = await request('http://service/users/17', { dispatcher });
 * ```
 */
export function balance(
  servers: readonly (string | URL | Server)[],
  options: BalancingOptions = {},
): BalanceInterceptor {
  const balancing = resolveBalancing(servers, options);
  // Undici's retries dispatch a request again with the same handler, so the handler identifies the request.
  const triedBy = new WeakMap<object, string[]>();
  const interceptor: Dispatcher.DispatcherComposeInterceptor = (dispatch) => (request, handler) => {
    const tried = triedBy.get(handler) ?? [];
    triedBy.set(handler, tried);
    let pick: Pick<ServerEndpoint> | NoServerError;
    try {
      pick = pickServer(balancing, request, tried);
      // When all servers have been tried, a new round begins, because undici decides how often to retry.
      if (pick instanceof NoServerError && tried.splice(0).length > 0)
        pick = pickServer(balancing, request, tried);
      if (pick instanceof NoServerError) throw pick;
    } catch (error) {
      return reportError(handler, error);
    }
    const { origin, prefix } = pick.endpoint;
    const exchange = new Exchange(pick, balancing);
    const path = isRelative(request.path) ? `${prefix}${request.path}` : request.path;
    const observed = observeHandler(handler, {
      statusReceived: (status) => {
        // Redirects use the same handler too, but need not avoid this server.
        if (status >= 200 && status < 400) triedBy.delete(handler);
        exchange.statusReceived(status);
        exchange.answered();
      },
      // An error of the request's own body does not count against the server.
      ended: (end) => exchange.ended(end === 'failure' && hasFailed(request.body) ? 'cancelled' : end),
    });
    try {
      return dispatch({ ...request, origin, path }, observed);
    } catch (error) {
      exchange.ended('cancelled');
      throw error;
    }
  };
  return Object.assign(interceptor, {
    balancer: balancing.balancer,
    update: (set: readonly (string | URL | Server)[]) => updateServers(balancing, set),
  });
}

/**
 * Passes an error to the handler, as undici does. Throwing it could end the process, because retries call the
 * dispatcher from a timer.
 */
function reportError(handler: Dispatcher.DispatchHandler, error: unknown): boolean {
  const report: unknown = Reflect.get(handler, 'onResponseError') ?? Reflect.get(handler, 'onError');
  if (typeof report !== 'function') throw error;
  const isCurrent = 'onResponseError' in handler;
  Reflect.apply(report, handler, isCurrent ? [undefined, error] : [error]);
  return false;
}

/** Returns whether a path starts with a slash. Anything else is a full URL or a value that undici rejects. */
function isRelative(path: unknown): boolean {
  return typeof path === 'string' && path.startsWith('/');
}

/** Returns whether the request body is a Node stream that has failed. */
function hasFailed(body: unknown): boolean {
  return typeof body === 'object' && body !== null && 'errored' in body && body.errored instanceof Error;
}
