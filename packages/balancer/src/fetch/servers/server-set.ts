/**
 * The servers that the caller gave. A host name is normally replaced by its IP addresses once they are known.
 *
 * An undici dispatcher (the object that sends requests) needs the host name if it is a proxy or a mock. Requests
 * therefore use the name at first, and a probe observes where they connect. They can switch to IP addresses once the
 * dispatcher has been seen to connect directly to one of the name's addresses.
 */
import { checkEndpoints, weightMin } from '../../endpoint.js';
import { withHost } from '../dispatcher/headers.js';
import { type Dispatch, HostName, limitedWait, refreshMs } from './host-name.js';
import { endpointsOf, isIpOrigin, type Server, type ServerEndpoint } from './server.js';

/** The options of undici that say where a request goes. */
export interface Destination {
  origin?: unknown;
  headers?: unknown;
}

/**
 * Observes the IP address to which one request is sent. Call `starting` just before undici writes the request, and
 * `ended` when the request ends.
 */
export interface Probe {
  starting(): void;
  ended(): void;
}

/** Keeps the endpoints of a balancer up to date. */
export class ServerSet {
  /** Called with all endpoints after each update of the balancer. */
  onChange: ((endpoints: readonly ServerEndpoint[]) => void) | undefined;
  readonly #apply: (endpoints: readonly ServerEndpoint[]) => void;
  readonly #nowMs: () => number;
  #given: readonly ServerEndpoint[];
  /** The DNS state of each host name, keyed by origin. Origins with an IP address have no entry. */
  #names = new Map<string, HostName>();
  #refreshedAtMs: number | undefined;
  #hasProbed = false;
  /** New requests wait for this promise. It is set during the first probe, and during lookups after an idle period. */
  #waiting: Promise<unknown> | undefined;

  /**
   * @param given - The endpoints that the balancer has now.
   * @param apply - Replaces the endpoints of the balancer.
   */
  constructor(
    given: readonly ServerEndpoint[],
    apply: (endpoints: readonly ServerEndpoint[]) => void,
    nowMs: () => number,
  ) {
    this.#given = given;
    this.#apply = apply;
    this.#nowMs = nowMs;
    this.#followNames();
  }

  /**
   * Replaces the servers.
   *
   * @throws InvalidArgumentError when an address is not valid or is given twice.
   */
  update(servers: readonly (string | URL | Server)[]): void {
    const given = endpointsOf(servers);
    checkEndpoints(given);
    const endpoints = this.#expand(given);
    this.#apply(endpoints);
    this.#given = given;
    this.#followNames();
    this.onChange?.(endpoints);
  }

  /** Starts the DNS lookups that are due. Before a first attempt or a retry, await the result. It never rejects. */
  prepare(isRetry: boolean): Promise<unknown> | undefined {
    if (this.#names.size === 0) return undefined;
    const nowMs = this.#nowMs();
    this.#refreshedAtMs ??= nowMs;
    const ageMs = Math.abs(nowMs - this.#refreshedAtMs);
    if (ageMs >= refreshMs) {
      this.#refreshedAtMs = nowMs;
      for (const name of this.#names.values()) name.refresh(nowMs);
      // After an idle period, the cached addresses may belong to other servers, so requests wait for the lookups.
      if (ageMs >= 2 * refreshMs) this.#holdRequests(this.#lookups());
    }
    return isRetry ? this.#lookups() : this.#waiting;
  }

  /**
   * Changes the options of a request so that it goes to the endpoint's address, if the dispatcher allows that.
   *
   * @param dispatcher - Identifies the dispatcher that will send the request.
   */
  route(request: Destination, { origin, connectTo }: ServerEndpoint, dispatcher: object): Probe | undefined {
    const name = this.#names.get(origin);
    if (name === undefined || name.mayProxyAddresses(dispatcher)) return undefined;
    if (!name.isDirect(dispatcher)) return this.#probe(name, dispatcher);
    if (connectTo !== undefined) {
      request.origin = connectTo;
      // Undici takes the TLS server name from the `Host` header.
      request.headers = withHost(request.headers, name.host);
    }
    return undefined;
  }

  /** Finds out whether a dispatcher may be given the addresses of a server. See {@link HostName.learn}. */
  learn({ origin }: ServerEndpoint, dispatcher: object, dispatch: Dispatch): Promise<void> | undefined {
    const name = this.#names.get(origin);
    if (name === undefined || name.isDirect(dispatcher) || name.mayProxyAddresses(dispatcher))
      return undefined;
    return name.learn(dispatcher, dispatch, this.#nowMs());
  }

  /** Returns whether an endpoint is a host name that has been replaced by its addresses. */
  isReplaced({ origin, connectTo }: ServerEndpoint): boolean {
    return connectTo === undefined && (this.#names.get(origin)?.origins.length ?? 0) > 0;
  }

  /** Returns whether an origin is that of a server. */
  has(origin: string): boolean {
    return this.#given.some((server) => server.origin === origin);
  }

  /** Reports that a server has failed. */
  failed({ origin }: ServerEndpoint, nowMs: number): void {
    this.#names.get(origin)?.recheck(nowMs);
  }

  #followNames(): void {
    const origins = this.#given.map(({ origin }) => origin).filter((origin) => !isIpOrigin(origin));
    const onAddresses = () => {
      const endpoints = this.#expand(this.#given);
      this.#apply(endpoints);
      this.onChange?.(endpoints);
    };
    this.#names = new Map(
      origins.map((origin) => [origin, this.#names.get(origin) ?? new HostName(origin, onAddresses)]),
    );
  }

  #expand(given: readonly ServerEndpoint[]): readonly ServerEndpoint[] {
    return given.flatMap((endpoint) => {
      const origins = this.#names.get(endpoint.origin)?.origins ?? [];
      if (origins.length === 0) return [endpoint];
      const { id, weight: whole = 1 } = endpoint;
      // Divide the weight among the addresses, so that the name keeps its share relative to the other servers. The only
      // server has no share to keep, and its weights then do not change with the number of addresses.
      const weight = whole === 0 || given.length === 1 ? whole : Math.max(weightMin, whole / origins.length);
      const shared = { ...endpoint, weight, hashedAs: { id, weight: whole } };
      return origins.map((connectTo) => ({ connectTo, ...shared, id: `${id} at ${connectTo}` }));
    });
  }

  #probe(name: HostName, dispatcher: object): Probe {
    // Other requests wait briefly for the first probe, so that a burst at startup does not all go to one address.
    const wait = this.#hasProbed ? undefined : limitedWait();
    this.#hasProbed = true;
    this.#holdRequests(wait?.promise);
    const release = () => wait?.end();
    let hasStarted = false;
    return {
      starting: () => {
        hasStarted = true;
        name.probe(dispatcher, this.#nowMs()).then(release, release);
      },
      ended: () => {
        if (!hasStarted) release();
      },
    };
  }

  #lookups(): Promise<unknown> | undefined {
    // Wait for the names whose IP addresses are in use (`origins`). If only one server was given, wait for its lookup
    // in any case.
    const running = [...this.#names.values()].flatMap(({ origins, waiting }) =>
      (origins.length > 0 || this.#given.length === 1) && waiting ? [waiting] : [],
    );
    return running.length === 0 ? undefined : Promise.all(running);
  }

  #holdRequests(until: Promise<unknown> | undefined): void {
    this.#waiting ??= until?.then(() => {
      this.#waiting = undefined;
    });
  }
}
