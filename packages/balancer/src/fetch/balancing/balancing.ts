/** The state that all requests of one `balancedFetch` or interceptor share, and the pick of a server for a request. */
import { guarded } from '@synod/core/toolkit';
import { Balancer } from '../../balancer.js';
import { BadUrls, type RequestLine } from '../blame/bad-urls.js';
import type { Evidence } from '../blame/blame.js';
import { SilentServers } from '../blame/silent-servers.js';
import { toHeaders } from '../dispatcher/headers.js';
import { endpointsOf, type NoServerError, type Server, type ServerEndpoint } from '../servers/server.js';
import { ServerSet } from '../servers/server-set.js';
import type { BalancingSettings, KeyedRequest } from '../settings.js';
import { type Choice, choiceOf } from './choice.js';
import { OpenAttempts } from './open-attempts.js';
import { Waiters } from './waiters.js';

/** A balancer with its settings, its servers, and what is known about them. */
export interface Balancing extends BalancingSettings, Evidence {
  readonly balancer: Balancer<ServerEndpoint>;
  readonly servers: ServerSet;
  readonly waiters: Waiters;
  readonly openAttempts: OpenAttempts;
  /** Runs code that calls the user's clock, strategy or health policy. An exception only causes a warning. */
  readonly runGuarded: (task: () => void) => void;
}

/**
 * Creates the balancer for a set of servers.
 *
 * @throws InvalidArgumentError when a setting is not valid, or an address is not valid or is given twice.
 */
export function createBalancing(
  servers: readonly (string | URL | Server)[],
  settings: BalancingSettings,
): Balancing {
  const { strategy, health, nowMs, sticky, queue } = settings;
  const endpoints = endpointsOf(servers);
  const balancer = new Balancer({ endpoints, strategy, health, sticky });
  const runGuarded = guarded('nowMs, strategy or health of a balancer', (task: () => void) => task());
  const openAttempts = new OpenAttempts();
  const stickyIdleMs = sticky?.idleMs ?? 0;
  const waiters = new Waiters({ balancer, nowMs, runGuarded, openAttempts, stickyIdleMs }, queue);
  const silentServers = { beforeStatus: new SilentServers(), inBody: new SilentServers() };
  const badUrls = new BadUrls();
  const apply = (changed: readonly ServerEndpoint[]): void => {
    balancer.update(changed, nowMs());
    const ids = new Set(changed.map(({ id }) => id));
    for (const each of [badUrls, ...Object.values(silentServers)]) each.keepOnly(ids);
    waiters.wake();
  };
  return {
    ...settings,
    balancer,
    servers: new ServerSet(endpoints, apply, nowMs),
    badUrls,
    passingChecks: new Set(),
    runGuarded,
    waiters,
    openAttempts,
    silentServers,
  };
}

/** A request of `fetch`, which has its headers in `init`, or of undici. */
export type AnyRequest = RequestLine & ({ readonly init: RequestInit } | { readonly headers?: unknown });

/** Picks a server that a request has not tried, and adds it to `tried`. */
export function pickServer(
  { balancer, nowMs }: Balancing,
  key: string | undefined,
  tried: string[],
): Choice | NoServerError {
  const pick = balancer.pick({ nowMs: nowMs(), excluded: tried, key });
  return choiceOf(pick.type === 'none' ? pick.reason : pick, key, tried);
}

/** Returns the key that the option `keyOf` gives a request. */
export function keyFor({ keyOf }: Balancing, request: AnyRequest): string | undefined {
  return keyOf?.(keyedRequest(request)) ?? undefined;
}

/** Returns the argument of `keyOf`. The headers are converted only if `keyOf` reads them. */
function keyedRequest(request: AnyRequest): KeyedRequest {
  return {
    method: request.method,
    path: request.path,
    get headers() {
      return 'init' in request ? new Headers(request.init.headers) : toHeaders(request.headers);
    },
  };
}
