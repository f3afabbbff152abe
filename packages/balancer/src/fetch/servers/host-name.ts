/**
 * Resolves the host name of a server, so that requests can be balanced over its IP addresses.
 *
 * Node's `fetch` sends requests through an undici dispatcher. Some dispatchers need the host name and must not be given
 * an address: proxies, mocks, and those with their own DNS lookup. Not all can be recognized in advance. So requests
 * use the name until their dispatcher has been seen to connect directly to one of the name's addresses. Browsers and
 * mocked requests never report a connection, so with them this module does no DNS lookup.
 *
 * A request with a key must reach the right address at once, so it waits for a probe that writes nothing.
 */
import { deferred } from '@synod/core/toolkit';
import { sourceOf } from '../blame/error-codes.js';

/** Sends a request through an undici dispatcher. */
export type Dispatch = (options: object, handler: object) => unknown;

/** Once the addresses are this old, the next request starts a new lookup. The system's resolver reports no TTL. */
export const refreshMs = 5000;
/** Minimum time between lookups that failed requests cause. */
const recheckMs = 1000;
/** Time for which a lookup can delay requests. */
const waitMsMax = 500;

/** Undici's message on the diagnostics channel `undici:client:sendHeaders`. */
interface SentHeaders {
  readonly request?: { readonly origin?: unknown };
  readonly socket?: { readonly remoteAddress?: string; readonly remotePort?: number };
}

/** Follows the DNS records of one origin. Requests and health checks cause all lookups, so it needs no timer. */
export class HostName {
  /** Value of the header `Host`. */
  readonly host: string;
  /**
   * One origin per IP address, such as `http://10.0.0.1:8080`. While the list is empty, requests use the name. It stays
   * empty if there is nothing to balance: lookups succeed, and find only the address that is already in use (ignoring
   * addresses of the other IP family).
   */
  origins: readonly string[] = [];
  /** Set while a lookup is running. Resolves when the lookup ends, or after `waitMsMax`. */
  waiting: Promise<void> | undefined;
  readonly #url: URL;
  readonly #bypassesProxy: boolean;
  readonly #onChange: () => void;
  /** The dispatchers that connect to the addresses of the name. */
  readonly #direct = new WeakSet<object>();
  /** The dispatchers that {@link learn} has probed: the probe while it runs, and `undefined` afterwards. */
  readonly #learning = new WeakMap<object, Promise<void> | undefined>();
  /** The address to which the first dispatcher in `#direct` has connected. */
  #peer: string | undefined;
  #addresses: readonly string[] = [];
  #isDnsFailing = false;
  #lookup: Promise<void> | undefined;
  #lookedUpAtMs = Number.NEGATIVE_INFINITY;
  #recheckedAtMs = Number.NEGATIVE_INFINITY;

  /** @param onChange - Called when {@link origins} has changed. */
  constructor(origin: string, onChange: () => void) {
    this.#url = new URL(origin);
    this.host = this.#url.host;
    this.#bypassesProxy = bypassesProxy(this.#url.hostname);
    this.#onChange = onChange;
  }

  /**
   * Returns whether a dispatcher might use a proxy if it is given an IP address instead of the name. That can happen
   * if `NO_PROXY` lists the name but not its addresses.
   */
  mayProxyAddresses(dispatcher: object): boolean {
    // Interceptors and wrappers hide the class, so anything but a plain `Agent` may be an `EnvHttpProxyAgent`.
    const type = dispatcher.constructor?.name;
    return type === 'EnvHttpProxyAgent' || (type !== 'Agent' && this.#bypassesProxy);
  }

  /** Returns whether a dispatcher may be given an address instead of the name. */
  isDirect(dispatcher: object): boolean {
    return this.#direct.has(dispatcher);
  }

  /**
   * Finds out where a dispatcher connects, with a request that is aborted before its first byte. Does that once for
   * each dispatcher, or until a connection succeeds.
   *
   * @returns A promise that never rejects; `undefined` if the answer is known.
   */
  learn(dispatcher: object, dispatch: Dispatch, nowMs: number): Promise<void> | undefined {
    if (this.#learning.has(dispatcher)) return this.#learning.get(dispatcher);
    const { promise, resolve } = deferred<boolean>();
    let hasStarted = false;
    const start = (abort: (reason: Error) => void) => {
      hasStarted = true;
      const stop = () => abort(new DOMException('the probe has its result', 'AbortError'));
      void this.probe(dispatcher, nowMs, stop).finally(() => resolve(true));
    };
    const fail = (error: unknown) => void (hasStarted || resolve(sourceOf(error) !== 'server'));
    const learning = promise.then((isKnown) => {
      if (isKnown) this.#learning.set(dispatcher, undefined);
      else this.#learning.delete(dispatcher);
    });
    this.#learning.set(dispatcher, learning);
    try {
      // The method is harmless, because an abort can come too late for HTTP/2.
      dispatch({ origin: this.#url.origin, path: '/', method: 'OPTIONS' }, probeHandler(start, fail));
    } catch (error) {
      fail(error);
    }
    return learning;
  }

  /**
   * Finds out where a dispatcher has connected. Call it just before undici writes a request to the name.
   *
   * @param stop - Aborts that request. Is called as soon as the request is no longer needed, possibly twice.
   */
  async probe(dispatcher: object, nowMs: number, stop?: () => void): Promise<void> {
    const peer = await this.#nextPeer(stop);
    if (peer === undefined) return;
    if (Math.abs(nowMs - this.#lookedUpAtMs) >= refreshMs) this.#lookUp(nowMs);
    await this.#lookup;
    if (!this.#addresses.includes(peer)) return;
    this.#direct.add(dispatcher);
    this.#peer ??= peer;
    this.#publish();
  }

  /** Starts a lookup, if any dispatcher uses the addresses. */
  refresh(nowMs: number): void {
    if (this.#peer !== undefined) this.#lookUp(nowMs);
  }

  /** Starts a lookup because an address has failed, and may have been replaced. */
  recheck(nowMs: number): void {
    if (Math.abs(nowMs - this.#recheckedAtMs) < recheckMs) return;
    this.#recheckedAtMs = nowMs;
    this.refresh(nowMs);
  }

  /**
   * Returns the remote address of the socket to which undici is about to write a request for this origin. Returns
   * `undefined` if undici does not write it before the next microtask.
   */
  async #nextPeer(stop?: () => void): Promise<string | undefined> {
    const { origin, port, protocol } = this.#url;
    const ownPort = Number(port || (protocol === 'https:' ? 443 : 80));
    const channel = globalThis.process
      ?.getBuiltinModule?.('node:diagnostics_channel')
      ?.channel('undici:client:sendHeaders');
    const peers: (string | undefined)[] = [];
    const listener = (message: unknown) => {
      const { request, socket }: SentHeaders = Object(message);
      // Read the socket first, because the abort closes it.
      const { remoteAddress, remotePort } = socket ?? {};
      peers.push(String(request?.origin) === origin && remotePort === ownPort ? remoteAddress : undefined);
      stop?.();
    };
    channel?.subscribe(listener);
    await Promise.resolve();
    channel?.unsubscribe(listener);
    stop?.();
    return peers[0];
  }

  #lookUp(nowMs: number): void {
    if (this.#lookup !== undefined) return;
    this.#lookedUpAtMs = nowMs;
    const { promise, end } = limitedWait();
    this.waiting = promise;
    this.#lookup = this.#readAddresses()
      // `#onChange` throws if the balancer's strategy refuses the new endpoints. The balancer then keeps the old ones.
      .catch(() => {})
      .finally(() => {
        this.#lookup = undefined;
        this.waiting = undefined;
        end();
      });
  }

  async #readAddresses(): Promise<void> {
    const dns = globalThis.process.getBuiltinModule('node:dns');
    const records = await dns.promises.lookup(this.#url.hostname, { all: true }).catch(() => []);
    this.#isDnsFailing = records.length === 0;
    if (!this.#isDnsFailing) this.#addresses = [...new Set(records.map(({ address }) => address))].sort();
    this.#publish();
  }

  #publish(): void {
    const peer = this.#peer;
    if (peer === undefined) return;
    // Prefer the IP family of `peer`, which is known to work. Using both would count a dual-stack server twice.
    const ofFamily = this.#addresses.filter((address) => address.includes(':') === peer.includes(':'));
    const addresses = ofFamily.length > 0 ? ofFamily : this.#addresses;
    if (this.origins.length === 0 && addresses.join() === peer && !this.#isDnsFailing) return;
    const { protocol, port } = this.#url;
    const hosts = addresses.map((address) => (address.includes(':') ? `[${address}]` : address));
    const origins = hosts.map((host) => `${protocol}//${host}${port && `:${port}`}`);
    if (origins.join() === this.origins.join()) return;
    this.origins = origins;
    this.#onChange();
  }
}

/** Creates a handler that reports only the start and the error of its request. */
function probeHandler(
  start: (abort: (reason: Error) => void) => void,
  fail: (error: unknown) => void,
): object {
  const ignore = () => true;
  return {
    onRequestStart: (controller: { abort(reason: Error): void }) =>
      start((reason) => controller.abort(reason)),
    onResponseStart: ignore,
    onResponseData: ignore,
    onResponseEnd: () => fail(undefined),
    onResponseError: (_: unknown, error: unknown) => fail(error),
  };
}

/** Returns whether the environment sets a proxy, and `NO_PROXY` exempts a name from it. */
function bypassesProxy(hostname: string): boolean {
  const env = globalThis.process?.env ?? {};
  const read = (name: string) => env[name] ?? env[name.toUpperCase()] ?? '';
  if (read('http_proxy') === '' && read('https_proxy') === '') return false;
  const entries = read('no_proxy').toLowerCase().split(/[,\s]/);
  const domains = entries.map((entry) => entry.replace(/^\*?\.?|:\d+$/g, ''));
  return domains.some((domain) => `.${hostname}`.endsWith(`.${domain}`));
}

/** Returns a promise that resolves when `end` is called, or when requests have waited long enough for addresses. */
export function limitedWait(): { readonly promise: Promise<void>; readonly end: () => void } {
  const { promise, resolve } = deferred();
  const timer = setTimeout(resolve, waitMsMax);
  const end = () => {
    clearTimeout(timer);
    resolve();
  };
  return { promise, end };
}
