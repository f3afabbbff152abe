/** Compares the state that a storage recovers with the writes that it acknowledged. */
import { compareBytes, type DurableWrite, type Entry, type NodeId, type RecoveredState } from '@synod/core';
import { isSameEntry, type SimulatedDisk, type StoredSnapshot } from '../simulated-disk.js';
import { check } from '../violation.js';

interface Found {
  readonly state: RecoveredState;
  readonly snapshot: StoredSnapshot | undefined;
}

/**
 * Checks that a storage recovered all acknowledged writes, followed by at most a prefix of the pending ones.
 *
 * @param id - The node.
 * @param confirmed - The acknowledged state.
 * @param found - The recovered state.
 * @param writes - The pending writes in order.
 * @param snapshots - The pending snapshots.
 * @returns Number of pending writes that were recovered.
 */
export function matchRecovered(
  id: NodeId,
  confirmed: SimulatedDisk,
  found: Found,
  writes: readonly DurableWrite[],
  snapshots: readonly StoredSnapshot[],
): number {
  matchSnapshot(id, confirmed, found, snapshots);
  const expected = confirmed.copy();
  for (let kept = 0; ; kept++) {
    if (isSameState(expected.recover(), found.state)) return kept;
    const next = writes[kept];
    check(next !== undefined, 'acknowledged writes recovered', () => {
      const { discarded, entries } = confirmed.recover();
      return (
        `the storage of ${id} acknowledged ${described(discarded.index, entries)} and had ${writes.length} pending writes, ` +
        `but after the restart it recovers ${described(found.state.discarded.index, found.state.entries)}`
      );
    });
    expected.apply(next);
  }
}

/** Whether two snapshots are equal. */
export function isSameSnapshot(left: StoredSnapshot, right: StoredSnapshot): boolean {
  const { index, term } = left.meta;
  return (
    index === right.meta.index && term === right.meta.term && compareBytes(left.bytes, right.bytes) === 0
  );
}

function matchSnapshot(
  id: NodeId,
  confirmed: SimulatedDisk,
  { snapshot }: Found,
  attempted: readonly StoredSnapshot[],
): void {
  const { snapshot: known } = confirmed;
  const least = known?.meta.index ?? 0;
  const index = snapshot?.meta.index ?? 0;
  check(
    index >= least,
    'acknowledged writes recovered',
    () =>
      `${id} stored a snapshot at index ${least}, but after the restart it recovers one at index ${index}`,
  );
  if (snapshot === undefined) return;
  const candidates = known === undefined ? attempted : [known, ...attempted];
  check(
    candidates.some((candidate) => isSameSnapshot(candidate, snapshot)),
    'acknowledged writes recovered',
    () => `${id} recovers a snapshot at index ${index} that it never stored`,
  );
}

function isSameState(left: RecoveredState, right: RecoveredState): boolean {
  if (left.discarded.index !== right.discarded.index || left.discarded.term !== right.discarded.term)
    return false;
  if (!isSameBytes(left.hardState, right.hardState)) return false;
  if (left.entries.length !== right.entries.length) return false;
  return left.entries.every((entry, position) => isSameEntry(entry, right.entries[position]));
}

function isSameBytes(left: Uint8Array | undefined, right: Uint8Array | undefined): boolean {
  if (left === undefined || right === undefined) return left === right;
  return compareBytes(left, right) === 0;
}

function described(discarded: number, entries: readonly Entry[]): string {
  const last = entries.at(-1);
  return last === undefined
    ? `an empty log after index ${discarded}`
    : `${entries.length} entries after index ${discarded}, through index ${last.index} of term ${last.term}`;
}
