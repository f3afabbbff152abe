/** Repeats the discovery of a planted bug, for tests. */
import type { RunOptions } from '../simulation.js';
import { type SearchResult, searchBug } from './bug-search.js';
import type { PlantedBug } from './planted-bug.js';

/** A long search would end at its limit of CPU time, and so fail only on slow machines. */
const seedsMax = 20;

/**
 * Searches for a bug from a seed that is known to find it. A change of the code can move the bug to a later seed.
 *
 * @throws Error when it has moved too far. The message names the new seed.
 */
export async function searchNear(bug: PlantedBug, options: RunOptions, seed: number): Promise<SearchResult> {
  const result = await searchBug(bug, options, seed);
  if (result.seeds <= seedsMax) return result;
  throw new Error(`seed ${seed} no longer finds ${bug.name}: start at seed ${seed + result.seeds - 1}`);
}
