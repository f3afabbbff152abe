/** Describes findings: what each one means for the data, and what to do about it. */
import { closedMarkPath } from '../closed-mark.js';
import type { Corruption } from '../errors.js';
import { identityPath } from '../identity-file.js';
import type { TornTail } from '../recovery.js';
import { retiredPath } from '../retired-mark.js';
import { snapshotsDirectory } from '../snapshot-format.js';
import type { WalFinding, WalFindingKind } from './inspection.js';

const replaceAdvice =
  'do not start a node on this directory: restore the undamaged file if a copy of exactly this ' +
  'state exists; otherwise remove this member and add a new one with a new id and an empty directory, ' +
  'which copies the state from its peers; if too few peers are left, restore a backup';

/** Order in which findings are reported. */
const kindsByWeight: readonly WalFindingKind[] = ['retired', 'corruption', 'tornTail', 'leftover'];

/**
 * Sorts findings, the most severe first.
 *
 * @param findings - The findings, in any order.
 */
export function byWeight(findings: readonly WalFinding[]): readonly WalFinding[] {
  return [...findings].sort(
    (left, right) => kindsByWeight.indexOf(left.kind) - kindsByWeight.indexOf(right.kind),
  );
}

/**
 * Describes a torn write.
 *
 * @param tornTail - Location of the torn write.
 */
export function tornTailFinding({ file, offset, bytes }: TornTail): WalFinding {
  return {
    kind: 'tornTail',
    file,
    offset,
    bytes,
    found: `${bytes} bytes of an incomplete batch`,
    meaning:
      'a crash interrupted the write of the last batch; batches are acknowledged only when they are completely on disk, so no ' +
      'acknowledged data is lost (damage to exactly the last batch after a crash looks the same)',
    advice: 'no action is needed: the node removes it at its next start, or a repair can remove it now',
  };
}

/**
 * Describes acknowledged data that is damaged or missing.
 *
 * @param corruption - Location and description of the damage.
 * @param bytes - Length of the damaged range in bytes, if known.
 */
export function corruptionFinding({ file, offset, expected, found }: Corruption, bytes?: number): WalFinding {
  const rest = { meaning: meaningOf(file), advice: adviceFor(file) };
  const size = bytes === undefined ? {} : { bytes };
  return { kind: 'corruption', file, offset, ...size, expected, found, ...rest };
}

/**
 * Describes a file that is no longer needed.
 *
 * @param file - Path of the file.
 * @param found - Description of the file.
 */
export function leftoverFinding(file: string, found = 'an incomplete or replaced file'): WalFinding {
  return {
    kind: 'leftover',
    file,
    offset: 0,
    found,
    meaning: 'it is not used: a crash interrupted the replacement of a file',
    advice: 'no action is needed: the node removes it at its next start, or a repair can remove it now',
  };
}

/**
 * Describes the marker file of a retired storage, from which a repair has deleted acknowledged data.
 *
 * @param reason - The reason recorded in the marker file.
 */
export function retiredFinding(reason: string): WalFinding {
  return {
    kind: 'retired',
    file: retiredPath,
    offset: 0,
    found: reason,
    meaning:
      'a repair discarded acknowledged data: votes, promises or entries that other nodes rely on may be ' +
      'lost, so no node may run on this directory any more',
    advice:
      'save the remaining data with an offline backup; to rejoin the cluster, add a new member with a new id ' +
      'and an empty directory',
  };
}

function meaningOf(file: string): string {
  if (file === identityPath)
    return 'the storage does not know whether it may vote, and does not know its peers: a peer whose disk was wiped would be accepted';
  if (file === closedMarkPath)
    return 'the clean-close mark is damaged, so the end of the log cannot be verified';
  if (file.startsWith(snapshotsDirectory))
    return 'the state through the index of this snapshot cannot be read, and the log before it may be gone';
  return 'acknowledged entries, votes or promises are damaged or missing, and other nodes rely on them';
}

function adviceFor(file: string): string {
  if (file !== closedMarkPath) return replaceAdvice;
  return (
    'this disk has lost data that was synced; if everything else is intact, a repair ' +
    'sets the clean-close mark aside, and the log is then recovered as after a crash'
  );
}
