/**
 * Creates the epoch of a cluster that is restored, imported or recovered. An epoch identifies one history of a cluster,
 * and has the form `<number of recoveries>-<hex digits>` (see `identity/epoch.ts`).
 */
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

/**
 * Returns the first part of the epoch for a cluster whose founding members each import the same snapshot on their own.
 * It is a hash of the snapshot, so all founders compute the same value. `completeEpoch` adds the other digits later.
 */
export function seededEpoch(snapshot: Iterable<Uint8Array>): Epoch {
  const hash = createHash('sha256');
  for (const chunk of snapshot) hash.update(chunk);
  return `1-${hash.digest('hex').slice(0, epochDigits / 2)}`;
}
