/** Creates the epoch of a cluster that is restored, imported or recovered (see `identity/epoch.ts`). */
import { createHash, randomBytes } from 'node:crypto';
import type { Epoch } from '@synod/core';
import { epochDigits, foundedEpoch, recoveriesOf } from '../identity/epoch.js';

/**
 * Returns a new epoch.
 *
 * @param previous - Epoch that the data comes from, if it is known.
 */
export function nextEpoch(previous: Epoch = foundedEpoch): Epoch {
  return `${recoveriesOf(previous) + 1}-${randomBytes(epochDigits / 2).toString('hex')}`;
}

/** Returns the beginning of the epoch for founders that are prepared separately, each from the same snapshot. */
export function seededEpoch(snapshot: Iterable<Uint8Array>): Epoch {
  const hash = createHash('sha256');
  for (const chunk of snapshot) hash.update(chunk);
  return `1-${hash.digest('hex').slice(0, epochDigits / 2)}`;
}
