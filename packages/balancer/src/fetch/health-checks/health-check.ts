/** One health check: a GET that is routed like a request, but is not reported to the balancer. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseKnown } from '@synod/core/toolkit';
import { activeChecksNames, settleActiveChecks } from '../../health/active-checks.js';
import { discard } from '../attempts/attempt.js';
import { FetchObserver } from '../attempts/fetch-observer.js';
import { initForAttempt, type OutgoingRequest, readPath } from '../attempts/outgoing-request.js';
import { describeError, hasTimedOut } from '../blame/error-codes.js';
import { pathAt, type ServerEndpoint } from '../servers/server.js';
import type { Probe, ServerSet } from '../servers/server-set.js';
import type { HealthCheckOptions } from '../settings.js';

/** Settings of health checks with the defaults filled in. */
export interface HealthCheckSettings {
  readonly request: OutgoingRequest;
  readonly schedule: ReturnType<typeof settleActiveChecks>;
}

/** Why a check has failed. */
export interface CheckFailure {
  /** A few words for `status()`. */
  readonly cause: string;
  readonly isTimeout: boolean;
}

/**
 * Sends a check. Never rejects.
 *
 * @returns Why it has failed; `undefined` if it has passed.
 */
export async function sendCheck(
  endpoint: ServerEndpoint,
  request: OutgoingRequest,
  network: { readonly fetch: typeof fetch; readonly servers: ServerSet },
  signal: AbortSignal,
): Promise<CheckFailure | undefined> {
  let probe: Probe | undefined;
  const observer = new FetchObserver(
    {
      learnAddresses: () => undefined,
      route: (options, dispatcher) => {
        probe = network.servers.route(options, endpoint, dispatcher);
      },
      starting: () => probe?.starting(),
      statusReceived: () => {},
      ended: () => {},
    },
    endpoint.origin,
  );
  try {
    const url = `${endpoint.origin}${pathAt(endpoint, request.path)}`;
    const response = await network.fetch(url, observer.attachTo(initForAttempt(request, signal, false)));
    discard(response);
    if (response.status >= 200 && response.status < 300) return undefined;
    // Browsers hide the status of a redirect.
    const cause = response.type === 'opaqueredirect' ? 'redirect' : `status ${response.status}`;
    return { cause, isTimeout: false };
  } catch (error) {
    return { cause: describeError(error), isTimeout: hasTimedOut(error) };
  } finally {
    observer.settled();
    probe?.ended();
  }
}

/**
 * Fills in the defaults.
 *
 * @throws InvalidArgumentError that names the first option that is not valid.
 */
export function settleHealthCheck(options: HealthCheckOptions): HealthCheckSettings {
  if (typeof options !== 'object' || options === null)
    throw new InvalidArgumentError(
      `healthCheck is ${describeValue(options)}: it must be an object such as { path: '/health' }`,
    );
  const { path, headers } = parseKnown(options, 'healthCheck', ['path', 'headers', ...activeChecksNames]);
  if (typeof path !== 'string' || !path.startsWith('/'))
    throw new InvalidArgumentError(
      `healthCheck.path is ${describeValue(path)}: it must be a path that begins with a slash, such as "/health"`,
    );
  return { request: requestOf(path, headers), schedule: settleActiveChecks(options, 'healthCheck.') };
}

function requestOf(path: string, headers: HealthCheckOptions['headers'] = {}): OutgoingRequest {
  // `no-store` keeps a browser from answering the check from its cache.
  const init = { method: 'GET', headers, redirect: 'manual', cache: 'no-store' } as const;
  try {
    return readPath(path, init);
  } catch {
    // The message omits the value and the error of `fetch`, because they can contain a password.
    throw new InvalidArgumentError(
      'healthCheck.headers is not valid: it must be headers that fetch accepts, such as { authorization: "Bearer TOKEN" }',
    );
  }
}
