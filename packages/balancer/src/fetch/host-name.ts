/**
 * Resolves the host name of a server, so that requests can be balanced over its IP addresses.
 *
 * Node's `fetch` sends requests through an undici dispatcher. Some dispatchers need the host name and must not be given
 * an address: proxies, mocks, and those with their own DNS lookup. Not all can be recognized in advance. So requests
 * use the name until their dispatcher has been seen to connect directly to one of the name's addresses. Browsers and
 * mocked requests never report a connection, so with them this module does no DNS lookup.
 */
import { deferred } from '@synod/core/toolkit';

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

  /** Finds out where a dispatcher has connected. Call it just before undici writes a request to the name. */
  async probe(dispatcher: object, nowMs: number): Promise<void> {
    const peer = await this.#nextPeer();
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
  async #nextPeer(): Promise<string | undefined> {
    const { origin, port, protocol } = this.#url;
    const ownPort = Number(port || (protocol === 'https:' ? 443 : 80));
    const channel = globalThis.process
      ?.getBuiltinModule?.('node:diagnostics_channel')
      ?.channel('undici:client:sendHeaders');
    const sent: SentHeaders[] = [];
    const listener = (message: unknown) => sent.push(Object(message));
    channel?.subscribe(listener);
    await Promise.resolve();
    channel?.unsubscribe(listener);
    const { request, socket } = sent[0] ?? {};
    return String(request?.origin) === origin && socket?.remotePort === ownPort
      ? socket.remoteAddress
      : undefined;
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
