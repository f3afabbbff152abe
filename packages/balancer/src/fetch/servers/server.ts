/** Servers as endpoints of a balancer, and the error for a request that no server can take. */

import { InvalidArgumentError, SynodError } from '@synod/core';
import { describeValue, hideCredentials, parseKnown } from '@synod/core/toolkit';
import type { Endpoint } from '../../endpoint.js';
import type { NoEndpoint } from '../../pick.js';

/** A server: its address, and the settings of its endpoint. */
export interface Server extends Omit<Endpoint, 'id'> {
  /**
   * Address, such as `http://10.0.0.1:8080`, or `https://example.org/api` with a path that is prepended to all request
   * paths; the empty path requests the address itself. In Node.js, the IP addresses of a host name normally count as separate servers, which share the weight.
   */
  readonly url: string | URL;
  /** Unique name within the set. Default: the address. */
  readonly id?: string | undefined;
  /** Ignored. It is accepted so that results of service discovery can be passed unchanged. */
  readonly address?: string | undefined;
  /** Ignored, like `address`. */
  readonly metadata?: unknown;
}

/** A server as an endpoint. */
export interface ServerEndpoint extends Endpoint {
  /** Address without a path. */
  readonly origin: string;
  /** Prefix of every path: empty, or for example `/api`. */
  readonly prefix: string;
  /** Path of the address as it was given, such as `/`, `/api` or `/api/`. */
  readonly path: string;
  /** `origin` with the host name replaced by one of its IP addresses. Set if the name was expanded through DNS. */
  readonly connectTo?: string;
}

/**
 * Converts server addresses to endpoints.
 *
 * @throws InvalidArgumentError when `servers` is not an array, or an element is not the address of an HTTP server.
 */
export function endpointsOf(servers: readonly (string | URL | Server)[]): readonly ServerEndpoint[] {
  if (!Array.isArray(servers)) {
    throw new InvalidArgumentError(
      `servers is ${describeValue(hideCredentials(servers))}: it must be an array of addresses such as ["http://10.0.0.1:8080"]`,
    );
  }
  return servers.map((server: string | URL | Server) => {
    const isServer = typeof server === 'object' && server !== null && 'url' in server;
    const {
      url: address,
      id,
      address: _address,
      metadata: _metadata,
      ...rest
    } = isServer
      ? parseKnown(server, 'a server', ['url', 'id', 'weight', 'priority', 'address', 'metadata'])
      : { url: server };
    const url = parse(address);
    const prefix = url.pathname.replace(/\/$/, '');
    return { ...rest, id: id ?? `${url.origin}${prefix}`, origin: url.origin, prefix, path: url.pathname };
  });
}

/**
 * Returns the path and query that a server is asked for.
 *
 * @param path - Begins with a slash, or is empty or only a query, which stands for the server's own path.
 */
export function pathAt(server: ServerEndpoint, path: string): string {
  return `${path.startsWith('/') ? server.prefix : server.path}${path}`;
}

/** Returns whether an origin has an IP address instead of a host name. */
export function isIpOrigin(origin: string): boolean {
  return /\/\/(\[|[\d.]+(:|$))/.test(origin);
}

/** Matches lists such as `http://a,http://b` or `http://a,b`, most of which `URL` would accept as one address. */
const severalAddresses = /[,;\s]https?:\/\/|^https?:\/\/[^/@]*[,;][^/@]*(\/|$)/i;

function parse(address: unknown): URL {
  if (severalAddresses.test(String(address).trim())) {
    // The message omits the value, because it can contain a password.
    throw new InvalidArgumentError(
      'a server address contains several addresses: pass a list with one element for each, such as ["http://10.0.0.1:8080", "http://10.0.0.2:8080"]',
    );
  }
  const url = URL.canParse(String(address)) ? new URL(String(address)) : undefined;
  if (url === undefined || !['http:', 'https:'].includes(url.protocol)) {
    throw new InvalidArgumentError(
      `server address is ${describeValue(hideCredentials(address instanceof URL ? address.href : address))}: it must be a URL such as http://10.0.0.1:8080`,
    );
  }
  if (url.username !== '' || url.password !== '' || url.search !== '' || url.hash !== '') {
    // The message omits the value, because it can contain a password.
    throw new InvalidArgumentError(
      `the address of server ${url.host} contains credentials, a query or a fragment: pass only origin and path, and send credentials in a header`,
    );
  }
  return url;
}

/** No server can take the request: the set is empty, or no server is available. Nothing was sent. */
export class NoServerError extends SynodError {
  /** Whether the servers work, but are full: they are at their `inFlightMax`. */
  readonly isBusy: boolean;

  /** @param reason - Reason that the balancer or its queue gave, or `unknown` if the first set of servers has not arrived. */
  constructor(reason: NoEndpoint['reason'] | 'queueFull' | 'waitedTooLong' | 'unknown') {
    super({
      code: 'NO_SERVER',
      message: `no server can take this request: ${explanations[reason]}`,
      effect: 'none',
      retryable: reason !== 'empty',
    });
    this.isBusy = reason === 'full' || reason === 'queueFull' || reason === 'waitedTooLong';
  }
}

const explanations = {
  unknown: 'the first set of servers has not arrived yet; check the service discovery',
  empty: 'the set of servers is empty; register a server, or add servers with update()',
  drained: 'all servers have weight 0 or are drained',
  unavailable: 'no server is healthy at the moment; try again later',
  full: 'all healthy servers are full, at their limit of requests in flight; try again later, raise inFlightMax, or set queue',
  queueFull:
    'its servers are full, and so is the queue; try again later, or raise inFlightMax or queue.lengthMax',
  waitedTooLong:
    'its servers were still full after queue.waitMs; try again later, or raise inFlightMax or queue.waitMs',
  excluded: 'all healthy servers were already tried',
} as const;
