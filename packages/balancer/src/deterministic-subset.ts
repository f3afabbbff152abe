/**
 * Deterministic subsetting (Beyer and others, "Site Reliability Engineering", 2016, chapter 20): each client uses only
 * a subset of the endpoints. The subsets are chosen so that every endpoint has about the same number of clients.
 */
import { InvalidArgumentError, Random } from '@synod/core';
import type { Endpoint } from './endpoint.js';

/** Settings of {@link deterministicSubset}. */
export interface SubsetOptions {
  /** Number of the client. Clients are numbered from 0 without gaps, for example by the ordinal of a replica. */
  readonly client: number;
  /** Number of endpoints that each client uses, 1 or more. */
  readonly size: number;
}

/**
 * Returns the endpoints that one client should use. Pass them to `update`.
 *
 * @remarks With n endpoints, the clients are divided into rounds of s = ⌊n / size⌋ clients each. The s clients of a
 *   round shuffle the endpoints in the same way and take one subset each, so no endpoint is used twice in a round. Each
 *   round leaves out n mod size endpoints, usually different ones in each round. After r rounds each endpoint has at
 *   most r clients, and exactly r when size divides n.
 * @param endpoints - All endpoints, in any order: they are sorted by id.
 * @param options - Number of the client and size of a subset.
 * @returns `size` endpoints, or all of them if there are at most `size`.
 * @throws InvalidArgumentError when `client` or `size` is out of range.
 */
export function deterministicSubset<E extends Endpoint>(
  endpoints: readonly E[],
  { client, size }: SubsetOptions,
): readonly E[] {
  if (!(Number.isSafeInteger(client) && client >= 0)) {
    throw new InvalidArgumentError(`client is ${client}: it must be a whole number, 0 or greater`);
  }
  if (!(Number.isSafeInteger(size) && size >= 1)) {
    throw new InvalidArgumentError(`size is ${size}: it must be a whole number, 1 or greater`);
  }
  const shuffled = [...endpoints].sort((left, right) => (left.id < right.id ? -1 : 1));
  if (shuffled.length <= size) return shuffled;
  const subsets = Math.floor(shuffled.length / size);
  shuffle(shuffled, new Random(Math.floor(client / subsets)));
  const start = (client % subsets) * size;
  return shuffled.slice(start, start + size);
}

/** Fisher-Yates shuffle. */
function shuffle<T>(items: T[], random: Random): void {
  for (let last = items.length - 1; last > 0; last--) {
    const other = random.integer(0, last + 1);
    const [moved] = items.splice(other, 1, ...items.slice(last, last + 1));
    if (moved !== undefined) items[last] = moved;
  }
}
