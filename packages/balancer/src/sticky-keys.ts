/**
 * Remembers which endpoint last answered each key. Hashing cannot do that: it does not tell an old session from a new
 * one, and it moves a key back when an endpoint returns.
 */
import { parseInteger, parseKnown } from '@synod/core/toolkit';
import type { Pick } from './pick.js';
import { hashKey } from './strategies/hash.js';
import { checkTime } from './value-checks.js';

/** Settings of sticky sessions. */
export interface StickyOptions {
  /** A key is forgotten this long after its last request has ended, in milliseconds. */
  readonly idleMs: number;
  /** Number of keys that are remembered. Beyond it, the least recently used key is forgotten. Default 100,000. */
  readonly keysMax?: number | undefined;
}

/** Where a key is remembered. `id` follows the key from one endpoint to the next, and is `undefined` once it is forgotten. */
export interface Remembered {
  readonly id: string | undefined;
}

/** A remembered key, in a list that is ordered by the latest use. */
interface Session {
  readonly digest: number;
  /** Id of its endpoint; `undefined` once the key is forgotten. */
  id: string | undefined;
  /** Whether an endpoint has answered the key. Until then, `id` only keeps its first requests together. */
  isAnswered: boolean;
  inFlight: number;
  usedAtMs: number;
  older: Session | undefined;
  newer: Session | undefined;
}

/** The remembered keys of one balancer. */
export class StickyKeys {
  readonly idleMs: number;
  readonly #keysMax: number;
  readonly #sessions = new Map<number, Session>();
  readonly #ofPick = new WeakMap<Pick, Session>();
  /** Number of keys of each endpoint that has any. */
  readonly #counts = new Map<string, number>();
  #oldest: Session | undefined;
  #newest: Session | undefined;

  /** @throws InvalidArgumentError that names the first option that is not valid. */
  constructor(options: StickyOptions) {
    const { idleMs, keysMax = 100_000 } = parseKnown(options, 'sticky', ['idleMs', 'keysMax']);
    this.idleMs = checkTime('sticky.idleMs', idleMs);
    this.#keysMax = parseInteger(keysMax, 'sticky.keysMax', 1, 10_000_000);
  }

  /** Returns where a key is remembered. */
  find(key: string | number): Remembered | undefined {
    return this.#sessions.get(digestOf(key));
  }

  /** Returns the number of keys that are remembered for an endpoint. */
  countOf(id: string): number {
    return this.#counts.get(id) ?? 0;
  }

  /** Records the start of a request. A known key moves only when another endpoint has answered it. */
  picked(pick: Pick, key: string | number, nowMs: number): void {
    const digest = digestOf(key);
    const session = this.#sessions.get(digest) ?? this.#add(digest, pick.endpoint.id);
    session.inFlight++;
    this.#ofPick.set(pick, session);
    this.#touch(session, nowMs);
  }

  /** Moves the key of a request to the endpoint that has answered it. */
  answered(pick: Pick, nowMs: number): void {
    const session = this.#ofPick.get(pick);
    if (session === undefined) return;
    // The key may have been forgotten during the request, for example because its former endpoint has left.
    const current = this.#sessions.get(session.digest) ?? this.#add(session.digest, pick.endpoint.id);
    session.inFlight--;
    current.inFlight++;
    current.isAnswered = true;
    this.#ofPick.set(pick, current);
    this.#assign(current, pick.endpoint.id);
    this.#touch(current, nowMs);
  }

  /** Records the end of a request, from which the key's idle time counts. */
  ended(pick: Pick, hasFailed: boolean, nowMs: number): void {
    const session = this.#ofPick.get(pick);
    if (session === undefined) return;
    this.#ofPick.delete(pick);
    session.inFlight--;
    if (hasFailed && !session.isAnswered && session.id === pick.endpoint.id) this.#forget(session);
    if (session.id !== undefined) this.#touch(session, nowMs);
  }

  /** Forgets the keys that have been idle for `idleMs`. */
  expire(nowMs: number): void {
    for (let at = this.#oldest; at !== undefined && nowMs - at.usedAtMs >= this.idleMs; at = this.#oldest) {
      if (at.inFlight > 0) this.#touch(at, nowMs);
      else this.#forget(at);
    }
  }

  /** Forgets the keys of all endpoints that `isKept` refuses. */
  keepOnly(isKept: (id: string) => boolean): void {
    const lost = new Set<string | undefined>([...this.#counts.keys()].filter((id) => !isKept(id)));
    if (lost.size === 0) return;
    for (const session of this.#sessions.values()) if (lost.has(session.id)) this.#forget(session);
  }

  #add(digest: number, id: string): Session {
    if (this.#oldest !== undefined && this.#sessions.size >= this.#keysMax) this.#forget(this.#oldest);
    const session: Session = {
      digest,
      id: undefined,
      isAnswered: false,
      inFlight: 0,
      usedAtMs: 0,
      older: undefined,
      newer: undefined,
    };
    this.#sessions.set(digest, session);
    this.#assign(session, id);
    return session;
  }

  #forget(session: Session): void {
    this.#sessions.delete(session.digest);
    this.#assign(session, undefined);
    this.#unlink(session);
  }

  #assign(session: Session, id: string | undefined): void {
    const former = session.id;
    if (former === id) return;
    session.id = id;
    if (id !== undefined) this.#counts.set(id, this.countOf(id) + 1);
    if (former === undefined) return;
    if (this.countOf(former) === 1) this.#counts.delete(former);
    else this.#counts.set(former, this.countOf(former) - 1);
  }

  #touch(session: Session, nowMs: number): void {
    this.#unlink(session);
    session.usedAtMs = nowMs;
    session.older = this.#newest;
    if (this.#newest !== undefined) this.#newest.newer = session;
    this.#newest = session;
    this.#oldest ??= session;
  }

  #unlink(session: Session): void {
    const { older, newer } = session;
    if (older !== undefined) older.newer = newer;
    if (newer !== undefined) newer.older = older;
    if (this.#oldest === session) this.#oldest = newer;
    if (this.#newest === session) this.#newest = older;
    session.older = undefined;
    session.newer = undefined;
  }
}

/** Returns 53 bits for a key, so that long keys from clients take no memory. Keys that collide share an endpoint. */
function digestOf(key: string | number): number {
  return (hashKey(key, 1) >>> 0) * 2 ** 21 + (hashKey(key, 2) >>> 11);
}
