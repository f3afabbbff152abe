/**
 * Limits the streams of each user, on all connections together. The transport begins and ends streams as fast as their
 * messages arrive. With all that it allows one user, a turn of the event loop would outlast an election timeout.
 */
import { CallRefusedError } from '@synod/core';
import type { Optional } from '@synod/core/toolkit';
import { defaultServerLimits, type ServerLimits } from '@synod/transport-ws';

/** The quota grows by this much for each connection that one id may have. */
const streamsPerConnection = 64;
/** A refusal takes time too. So a user is disconnected who asks for this multiple of the quota in one turn. */
const floodFactor = 1.25;

/** The streams of the users of one server. */
export class StreamQuota {
  /** The error for a stream that is not admitted. It is shared, because creating one costs as much as the stream. */
  readonly refusal: CallRefusedError;
  readonly #streamsMax: number;
  readonly #disconnect: (user: string) => void;
  /** The number of open streams of each user who has one. */
  readonly #open = new Map<string, number>();
  /** The number of streams that each user has asked for in this turn of the event loop. */
  readonly #asked = new Map<string, number>();

  constructor(limits: Optional<ServerLimits>, disconnect: (user: string) => void) {
    const {
      connectionsPerIdMax = defaultServerLimits.connectionsPerIdMax,
      streamsOpenMax = defaultServerLimits.streamsOpenMax,
    } = limits;
    this.#streamsMax = Math.max(streamsOpenMax, streamsPerConnection * connectionsPerIdMax);
    this.#disconnect = disconnect;
    const message = `a user may follow at most ${this.#streamsMax} views on one server: leave some`;
    this.refusal = new CallRefusedError({ code: 'OVERLOADED', message, retryable: true });
  }

  /** Returns whether a user may open another stream. */
  admits(user: string): boolean {
    if (this.#asked.size === 0) setImmediate(() => this.#asked.clear());
    if (add(this.#asked, user, 1) <= floodFactor * this.#streamsMax)
      return (this.#open.get(user) ?? 0) < this.#streamsMax;
    this.#disconnect(user);
    return false;
  }

  /** Passes the items of a stream on, and counts it from the first request for an item until its end. */
  async *counted<Item>(user: string, items: AsyncIterable<Item>): AsyncGenerator<Item, undefined> {
    add(this.#open, user, 1);
    try {
      yield* items;
    } finally {
      if (add(this.#open, user, -1) === 0) this.#open.delete(user);
    }
  }
}

function add(counts: Map<string, number>, user: string, amount: number): number {
  const count = (counts.get(user) ?? 0) + amount;
  counts.set(user, count);
  return count;
}
