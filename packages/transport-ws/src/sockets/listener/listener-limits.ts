/**
 * Limits on unauthenticated clients: the rate of new connections, and the number and lifetime of pending handshakes.
 */
import type { Socket } from 'node:net';
import type { Clock } from '@synod/core';
import { addressKey, MonotonicClock } from '@synod/core/toolkit';

/** A token bucket (Turner, "New directions in communications", 1986, where it is called a leaky bucket). */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  readonly #clock = new MonotonicClock();
  #tokens: number;
  #atMs: number;

  /**
   * @param perSecond - Tokens that are added each second.
   * @param burst - Capacity of the bucket, which starts full.
   */
  constructor(perSecond: number, burst: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = this.#clock.at(nowMs);
  }

  /**
   * Takes a token.
   *
   * @param nowMs - The current time. If it is earlier than in the previous call, no tokens are added.
   * @returns Whether a token was available.
   */
  take(nowMs: number): boolean {
    const elapsedMs = Math.max(0, this.#clock.at(nowMs) - this.#atMs);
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

/**
 * Rate limit for incoming connections, with one token bucket for each address and a shared one. On the transport's own
 * port, the limit is checked as soon as a TCP connection is accepted, before the connection uses further resources.
 *
 * Once a peer has connected from an address, that address bypasses the shared bucket, so that a flood from other
 * addresses cannot keep a peer from reconnecting.
 */
export class HandshakeRate {
  readonly #limits: HandshakeRateLimits;
  readonly #all: TokenBucket;
  /** The bucket of each address, least recently used first. */
  readonly #byAddress = new Map<string, TokenBucket>();
  readonly #trusted = new Set<string>();

  /** @param nowMs - The current time. */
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
   * @returns `undefined` to accept the connection, or why it is rejected.
   */
  tryAccept(address: string, nowMs: number): 'RATE_LIMITED_ADDRESS' | 'RATE_LIMITED' | undefined {
    const key = addressKey(address);
    if (!this.#bucketOf(key, nowMs).take(nowMs)) return 'RATE_LIMITED_ADDRESS';
    if (this.#trusted.has(key) || this.#all.take(nowMs)) return undefined;
    return 'RATE_LIMITED';
  }

  /** Exempts an address from the shared limit, because a peer has connected from it. */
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

function removeOldest(entries: Set<string> | Map<string, unknown>): void {
  const [oldest = ''] = entries.keys();
  entries.delete(oldest);
}

/**
 * Limits the resources that unauthenticated clients can use. A connection is counted here from the moment its TCP
 * connection is accepted until it has sent a valid hello (the first handshake message) and, with a token, a valid
 * proof. The number and the lifetime of such connections are limited. When there are too many, the oldest is closed.
 * Idle clients therefore cannot lock out a peer, whose connection only has to survive until these messages arrive.
 *
 * On the application's server, a connection is counted only once it requests the transport's path.
 */
export class PendingHandshakes {
  readonly #clock: Clock;
  readonly #connectionsMax: number;
  readonly #timeoutMs: number;
  readonly #onRejected: (reason: 'CROWDED_OUT' | 'TIMED_OUT', remote: string) => void;
  /** The pending connections, oldest first. The key is the client's address and port. */
  readonly #connections = new Map<string, { readonly socket: Socket; readonly cancel: () => void }>();

  /**
   * @param timeoutMs - Time limit for a connection to send a valid hello, in milliseconds.
   * @param onRejected - Called for each connection that is closed, with the reason.
   */
  constructor(
    clock: Clock,
    connectionsMax: number,
    timeoutMs: number,
    onRejected: (reason: 'CROWDED_OUT' | 'TIMED_OUT', remote: string) => void,
  ) {
    this.#clock = clock;
    this.#connectionsMax = connectionsMax;
    this.#timeoutMs = timeoutMs;
    this.#onRejected = onRejected;
  }

  /** Current number of connections. */
  get size(): number {
    return this.#connections.size;
  }

  /** Adds an accepted connection. */
  add(socket: Socket): void {
    const remote = remoteOf(socket);
    if (this.#connections.get(remote)?.socket === socket) return;
    const [oldest = ''] = this.#connections.keys();
    if (this.#connections.size >= this.#connectionsMax) this.#reject(oldest, 'CROWDED_OUT');
    const cancel = this.#clock.after(this.#timeoutMs, () => this.#reject(remote, 'TIMED_OUT'));
    this.#connections.set(remote, { socket, cancel });
    socket.on('close', () => {
      if (this.#connections.get(remote)?.socket === socket) this.remove(remote);
    });
  }

  /**
   * Removes a connection that sent a valid hello or is closed.
   *
   * @param remote - Address and port from {@link remoteOf}. The socket itself is not used as the key, because a TLS
   * connection has two socket objects.
   */
  remove(remote: string): void {
    this.#connections.get(remote)?.cancel();
    this.#connections.delete(remote);
  }

  /** Closes all connections. */
  clear(): void {
    for (const [remote, { socket }] of [...this.#connections]) {
      this.remove(remote);
      socket.destroy();
    }
  }

  #reject(remote: string, reason: 'CROWDED_OUT' | 'TIMED_OUT'): void {
    const socket = this.#connections.get(remote)?.socket;
    this.remove(remote);
    socket?.destroy();
    this.#onRejected(reason, remote);
  }
}

/** Numbers that stand in for the ports of connections that have none, such as those of a Unix domain socket. */
const serialNumbers = new WeakMap<Socket, number>();
let serialNumber = 0;

/** Returns the address and port of the other end of an accepted connection, as `address:port`. */
export function remoteOf(socket: Socket): string {
  if (socket.remoteAddress !== undefined) return `${socket.remoteAddress}:${socket.remotePort}`;
  if (!serialNumbers.has(socket)) serialNumbers.set(socket, ++serialNumber);
  return `unknown:${serialNumbers.get(socket)}`;
}
