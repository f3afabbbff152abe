/**
 * The ids that a server uses in its handshakes. As with SYN cookies (RFC 4987 3.6), an id is a keyed hash of the
 * client's address. So an unfinished handshake needs no memory, and a client with a forged address cannot finish one.
 */
import { createHmac, randomBytes } from 'node:crypto';

interface Generation {
  readonly key: Uint8Array;
  /** The ids that were already used. They are refused, so that a late duplicate cannot reopen a finished stream. */
  readonly redeemed: Set<number>;
}

/** Issues ids. Each id can be redeemed once, and expires at the second call of `rotate` after it was issued. */
export class Cookies {
  #current = createGeneration();
  #previous = createGeneration();

  /** Returns the server's id for a client. */
  issue(source: string, clientId: number): number {
    return cookieOf(this.#current, source, clientId);
  }

  /** Returns whether the id is valid for this client, and invalidates it. */
  redeem(source: string, clientId: number, id: number): boolean {
    const issuer = [this.#current, this.#previous].find((each) => cookieOf(each, source, clientId) === id);
    if (issuer === undefined || issuer.redeemed.has(id)) return false;
    issuer.redeemed.add(id);
    return true;
  }

  /** Replaces the older key. */
  rotate(): void {
    this.#previous = this.#current;
    this.#current = createGeneration();
  }
}

function createGeneration(): Generation {
  return { key: randomBytes(32), redeemed: new Set() };
}

function cookieOf({ key }: Generation, source: string, clientId: number): number {
  const hash = createHmac('sha256', key).update(`${source} ${clientId}`).digest();
  return Math.max(1, hash.readUIntLE(0, 6));
}
