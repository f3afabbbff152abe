/**
 * Decides which requests of a dispatcher are meant for the balanced servers. The others, such as a redirect to a storage
 * service, must not be answered by those servers.
 */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, hideCredentials } from '@synod/core/toolkit';
import { isIpOrigin, pathAt, type ServerEndpoint } from '../servers/server.js';
import type { ServerSet } from '../servers/server-set.js';

/** Number of redirect targets that are remembered, of each kind. */
const targetsMax = 1000;

/** The origin under which callers address the servers, and what redirects have revealed about other URLs. */
export class ServiceOrigin {
  readonly #servers: ServerSet;
  readonly #isGiven: boolean;
  #origin: string | undefined;
  /** Other origins to which responses have redirected. */
  readonly #foreign = new Map<string, true>();
  /** Maps each target of a redirect that already contains the path of a server to the rest of its path. */
  readonly #unprefixed = new Map<string, string>();

  /** @throws InvalidArgumentError when `given` is not an origin. */
  constructor(given: string | URL | undefined, servers: ServerSet) {
    this.#servers = servers;
    this.#isGiven = given !== undefined;
    if (given === undefined) return;
    const url = parseUrl(String(given));
    if (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`)
      throw new InvalidArgumentError(
        `origin is ${describeValue(hideCredentials(String(given)))}: it must be a URL without a path, such as "http://service"`,
      );
    this.#origin = url.origin;
  }

  /**
   * Returns whether a request goes to the servers. Without the option `origin`, the first request names the service,
   * unless it has an IP address and a port of no server, which name one machine. Any other request for a server's
   * origin, such as a redirect to the server that holds a file, is meant for that server alone.
   *
   * @throws InvalidArgumentError when it cannot be known which destination the caller means.
   */
  includes(requested: unknown): boolean {
    if (requested === undefined || requested === null || requested === this.#origin) return true;
    const url = parseUrl(String(requested));
    // Undici refuses an invalid origin.
    if (url === undefined) return false;
    const { origin } = url;
    if (origin === this.#origin) return true;
    if (this.#isGiven) return false;
    const isServer = this.#servers.has(origin);
    if (isServer || !(isIpOrigin(origin) && url.port !== '')) this.#origin ??= origin;
    if (origin === this.#origin) return true;
    if (isServer || this.#foreign.has(origin)) return false;
    throw new InvalidArgumentError(
      `the request is for ${origin}, which is neither ${this.#origin ?? 'a name for the servers'} nor a server: pass balance(servers, { origin }) with the origin that stands for the servers, so that other requests go to their own origin`,
    );
  }

  /** Returns whether a request that is not balanced may continue one that was: it is for a server or a redirect's target. */
  mayContinue(requested: unknown): boolean {
    const origin = parseUrl(String(requested))?.origin;
    return origin !== undefined && (this.#servers.has(origin) || this.#foreign.has(origin));
  }

  /** Returns the path that a server is asked for. Leaves a full URL, and values that undici refuses, as they are. */
  pathAt(server: ServerEndpoint, path: string): string {
    if (typeof path !== 'string' || !/^([/?]|$)/.test(path)) return path;
    return pathAt(server, this.#unprefixed.get(path) ?? path);
  }

  /**
   * Records the `Location` of a redirect, which undici or the caller may request next.
   *
   * @param server - The server that has redirected, unless it was another origin.
   */
  redirected(location: string | undefined, requested: unknown, server?: ServerEndpoint): void {
    const base = parseUrl(String(requested))?.origin ?? server?.origin;
    const target = location === undefined ? undefined : parseUrl(location, base);
    if (target === undefined) return;
    const { origin, pathname, search } = target;
    if (origin !== base && origin !== this.#origin) remember(this.#foreign, origin, true);
    else if (server?.prefix && `${pathname}/`.startsWith(`${server.prefix}/`))
      remember(this.#unprefixed, pathname + search, pathname.slice(server.prefix.length) + search);
  }
}

function parseUrl(text: string, base?: string): URL | undefined {
  return URL.canParse(text, base) ? new URL(text, base) : undefined;
}

function remember<Value>(targets: Map<string, Value>, target: string, value: Value): void {
  targets.delete(target);
  targets.set(target, value);
  const [oldest = target] = targets.keys();
  if (targets.size > targetsMax) targets.delete(oldest);
}
