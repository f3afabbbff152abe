/**
 * Rate limit for incoming connections, with one token bucket for each address and a shared one (Turner, "New directions
 * in communications", 1986, describes it as the leaky bucket). The limit is checked as soon as a TCP connection is
 * accepted, before the connection uses further resources. The caller provides the time.
 *
 * Once a peer has connected from an address, that address bypasses the shared bucket, so that a flood from other
 * addresses cannot keep a peer from reconnecting.
 */

/** A token bucket. */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #atMs: number;

  /**
   * @param perSecond - Tokens that are added each second.
   * @param burst - Capacity of the bucket, which starts full.
   * @param nowMs - The current time.
   */
  constructor(perSecond: number, burst: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = nowMs;
  }

  /**
   * Takes a token.
   *
   * @param nowMs - The current time. If it is earlier than in the previous call, no tokens are added.
   * @returns Whether a token was available.
   */
  take(nowMs: number): boolean {
    const elapsedMs = Math.max(0, nowMs - this.#atMs);
    this.#atMs += elapsedMs;
    this.#tokens = Math.min(this.#burst, this.#tokens + (elapsedMs / 1000) * this.#perSecond);
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }
}

/** Rate limits for incoming connections. */
export interface HandshakeRateLimits {
  /** Sustained rate of connections from all addresses together, per second. 1 to 10^6. Default 512. */
  readonly handshakesPerSecond: number;
  /** Largest burst of connections from all addresses together. 1 to 10^6. Default 2048. */
  readonly handshakeBurst: number;
  /** Sustained rate of connections from one address, per second. 1 to 10^6. Default 128. */
  readonly handshakesPerSecondPerAddress: number;
  /** Largest burst of connections from one address. 1 to 10^6. Default 1024. */
  readonly handshakeBurstPerAddress: number;
}

/** Default rate limits. */
export const defaultHandshakeRateLimits: HandshakeRateLimits = {
  handshakesPerSecond: 512,
  handshakeBurst: 2048,
  handshakesPerSecondPerAddress: 128,
  handshakeBurstPerAddress: 1024,
};

/**
 * Maximum number of stored addresses. At the limit, the least recently used address is forgotten. If that address
 * connects again, it gets a full bucket, but the shared bucket still applies.
 */
const addressesMax = 4096;
const trustedMax = 1024;

/** Decides which connections to accept. */
export class HandshakeRate {
  readonly #limits: HandshakeRateLimits;
  readonly #all: TokenBucket;
  /** In the order of their latest connection. */
  readonly #byAddress = new Map<string, TokenBucket>();
  readonly #trusted = new Set<string>();

  /**
   * @param limits - The rate limits.
   * @param nowMs - The current time.
   */
  constructor(limits: HandshakeRateLimits, nowMs: number) {
    this.#limits = limits;
    this.#all = new TokenBucket(limits.handshakesPerSecond, limits.handshakeBurst, nowMs);
  }

  /** Number of stored addresses. */
  get addresses(): number {
    return this.#byAddress.size;
  }

  /**
   * Checks a new connection against the limits.
   *
   * @param address - IP address of the client.
   * @param nowMs - The current time.
   * @returns `undefined` to accept the connection, or why it is rejected.
   */
  tryAccept(address: string, nowMs: number): 'RATE_LIMITED_ADDRESS' | 'RATE_LIMITED' | undefined {
    const key = addressKey(address);
    if (!this.#bucketOf(key, nowMs).take(nowMs)) return 'RATE_LIMITED_ADDRESS';
    if (this.#trusted.has(key) || this.#all.take(nowMs)) return undefined;
    return 'RATE_LIMITED';
  }

  /**
   * Exempts an address from the shared limit, because a peer has connected from it.
   *
   * @param address - Its IP address.
   */
  trust(address: string): void {
    const key = addressKey(address);
    this.#trusted.delete(key);
    this.#trusted.add(key);
    if (this.#trusted.size > trustedMax) removeOldest(this.#trusted);
  }

  #bucketOf(key: string, nowMs: number): TokenBucket {
    const { handshakesPerSecondPerAddress, handshakeBurstPerAddress } = this.#limits;
    const bucket =
      this.#byAddress.get(key) ??
      new TokenBucket(handshakesPerSecondPerAddress, handshakeBurstPerAddress, nowMs);
    this.#byAddress.delete(key);
    this.#byAddress.set(key, bucket);
    if (this.#byAddress.size > addressesMax) removeOldest(this.#byAddress);
    return bucket;
  }
}

/**
 * Returns the key that identifies an address for rate limiting. For IPv6 this is the /64 prefix, because a host usually
 * controls the whole prefix (RFC 4291 §2.5.1).
 */
function addressKey(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  if (!address.includes(':')) return address;
  const [head = '', tail] = address.split('%')[0]?.split('::') ?? [];
  const before = head === '' ? [] : head.split(':');
  const after = tail === undefined || tail === '' ? [] : tail.split(':');
  const groups =
    tail === undefined ? before : [...before, ...Array(8 - before.length - after.length).fill('0'), ...after];
  return groups.slice(0, 4).join(':');
}

function removeOldest(entries: { keys(): Iterable<string>; delete(key: string): boolean }): void {
  for (const key of entries.keys()) {
    entries.delete(key);
    return;
  }
}
