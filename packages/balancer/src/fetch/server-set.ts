/** The servers that the caller gave, with each host name replaced by its addresses once they are known. */
import { checkEndpoints, weightMin } from '../endpoint.js';
import { withHost } from './headers.js';
import { HostName, limitedWait, refreshMs } from './host-name.js';
import { endpointsOf, type Server, type ServerEndpoint } from './server.js';

/** The options of undici that say where a request goes. */
export interface Destination {
  origin?: unknown;
  headers?: unknown;
}

/** Must be told the progress of a request that was sent to a name, to learn where its dispatcher connects. */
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
  /** By origin. Origins with an IP address have no entry. */
  #names = new Map<string, HostName>();
  #refreshedAtMs: number | undefined;
  #hasProbed = false;
  /** Set while the addresses are unknown or outdated. */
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

  /** Starts the lookups that are due. Call it before each pick, and wait for the promise if there is one. It never rejects. */
  prepare(isRetry: boolean): Promise<unknown> | undefined {
    if (this.#names.size === 0) return undefined;
    const nowMs = this.#nowMs();
    this.#refreshedAtMs ??= nowMs;
    const ageMs = Math.abs(nowMs - this.#refreshedAtMs);
    if (ageMs >= refreshMs) {
      this.#refreshedAtMs = nowMs;
      for (const name of this.#names.values()) name.refresh(nowMs);
      // After a pause, the addresses may belong to other servers by now.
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
      // Undici takes the name for TLS from this header.
      request.headers = withHost(request.headers, name.host);
    }
    return undefined;
  }

  /** Reports that a server has failed. */
  failed({ origin }: ServerEndpoint, nowMs: number): void {
    this.#names.get(origin)?.recheck(nowMs);
  }

  #followNames(): void {
    const origins = this.#given
      .map(({ origin }) => origin)
      .filter((origin) => !/\/\/(\[|[\d.]+(:|$))/.test(origin));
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
      // A single name has no share to keep, and constant weights keep the keys of `RingHash` in place.
      const weight = whole === 0 || given.length === 1 ? whole : Math.max(weightMin, whole / origins.length);
      return origins.map((connectTo) => ({ connectTo, ...endpoint, id: `${id} at ${connectTo}`, weight }));
    });
  }

  #probe(name: HostName, dispatcher: object): Probe {
    // Otherwise a batch of requests at the start of a program would all go to one address.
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
    // A name without addresses is worth waiting for only if there is no other server.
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
