/** Types, test data and assertions of the storage conformance suite. */
import {
  type Bytes,
  compareBytes,
  createMembership,
  type DurableWrite,
  type Entry,
  type GroupId,
  type GroupStorage,
  isSynodError,
  type LogIndex,
  type LogPosition,
  type NodeStorage,
  type RecoveredState,
  type SnapshotMeta,
  type Term,
} from '@synod/core';
import { assert } from '../stepped/contract-check.js';

/** A disk that survives the processes that use it. */
export interface StorageDisk {
  /** Opens the storage on this disk, creating it if there is none. Called once per simulated process. */
  open(): Promise<NodeStorage>;
  /** Kills the process that has the storage open: writes that are not durable may be lost. */
  crash(): void | Promise<void>;
  /**
   * Makes every sync fail until the next open. Without this function, the cases that need failing syncs are skipped.
   */
  failSyncs?(): void;
  /** Makes the disk full. Without this function, the cases that need a full disk are skipped. */
  fill?(): void;
  /** Makes space on the disk again. */
  empty?(): void;
}

/** The storage under test. */
export interface StorageUnderTest {
  /** Creates an unused disk. Storages on different disks must have different incarnations. */
  newDisk(): StorageDisk | Promise<StorageDisk>;
  /** Waits a moment, so that pending I/O can progress; with a real disk, use a timer. Default: a resolved promise. */
  pause?(): Promise<void>;
}

/** One test case for a storage. */
export interface StorageCase {
  /** The tested requirement, as a phrase that completes the sentence "The storage ...". */
  readonly name: string;
  /** Runs the case; rejects with a {@link ConformanceError} that describes the failure. */
  readonly run: () => Promise<void>;
}

/** Returns an entry whose bytes are derived from its index and term. */
export function entryAt(index: LogIndex, term: Term = 1, length = 24): Entry {
  return { index, term, kind: 'command', data: bytesOf(index * 31 + term, length) };
}

/** Returns bytes that are derived from a number. */
export function bytesOf(number: number, length: number): Bytes {
  return Uint8Array.from({ length }, (_, position) => (number * 7 + position * 13) % 256);
}

/** Returns a write with these entries and other fields. */
export function writeOf(entries: readonly Entry[], rest: Partial<DurableWrite> = {}): DurableWrite {
  const last = entries.at(-1);
  const receipt = { sequence: 1, last: last && { index: last.index, term: last.term } };
  return { receipt, entries, ...rest };
}

/** Returns the metadata of a snapshot of a three-node group. */
export function metaAt({ index, term }: LogPosition): SnapshotMeta {
  return { index, term, membership: createMembership(['n1', 'n2', 'n3']) };
}

/** Stores a snapshot in two chunks. */
export async function storeSnapshot(
  group: GroupStorage,
  meta: SnapshotMeta,
  bytes: Uint8Array,
): Promise<void> {
  const writer = await group.beginSnapshot(meta);
  const half = bytes.length >> 1;
  await writer.write(bytes.subarray(0, half));
  await writer.write(bytes.subarray(half));
  await writer.commit();
}

/** Returns all bytes of the stored snapshot. */
export async function snapshotBytes(group: GroupStorage): Promise<Bytes | undefined> {
  const reader = await group.openSnapshot();
  if (reader === undefined) return undefined;
  try {
    return await reader.read(0, reader.bytesTotal);
  } finally {
    await reader.close();
  }
}

/** Closes or crashes a storage and opens it again. */
export async function reopen(
  disk: StorageDisk,
  storage: NodeStorage,
  end: 'closed' | 'crashed',
): Promise<NodeStorage> {
  if (end === 'closed') await storage.close();
  else await disk.crash();
  return disk.open();
}

/** Asserts that a storage recovers the expected state of a group. */
export function assertState(storage: NodeStorage, group: GroupId, expected: RecoveredState): void {
  const found = storage.group(group).recover();
  assert(
    isSameState(found, expected),
    `group ${group} recovers ${describeState(expected)}, not ${describeState(found)}`,
  );
}

/** Returns whether two recovered states are equal. */
export function isSameState(left: RecoveredState, right: RecoveredState): boolean {
  return (
    isSamePosition(left.discarded, right.discarded) &&
    isSameBytes(left.hardState, right.hardState) &&
    left.entries.length === right.entries.length &&
    left.entries.every((entry, at) => isSameEntry(entry, right.entries[at])) &&
    left.snapshot?.index === right.snapshot?.index &&
    left.snapshot?.term === right.snapshot?.term &&
    left.identity?.engine === right.identity?.engine &&
    left.identity?.settings === right.identity?.settings &&
    left.identity?.promisedMs === right.identity?.promisedMs
  );
}

/** Returns whether two arrays contain the same bytes, or both are missing. */
export function isSameBytes(left: Uint8Array | undefined, right: Uint8Array | undefined): boolean {
  return left === undefined || right === undefined ? left === right : compareBytes(left, right) === 0;
}

/** Asserts that a promise rejects with a `SynodError`, and returns the error. */
export async function assertRejected(promise: Promise<unknown>, what: string) {
  const error = await promise.then(
    () => undefined,
    (cause: unknown) => cause,
  );
  assert(isSynodError(error), `${what} rejects with a SynodError, not with ${error}`);
  return error;
}

function isSamePosition(left: LogPosition, right: LogPosition): boolean {
  return left.index === right.index && left.term === right.term;
}

function isSameEntry(left: Entry, right: Entry | undefined): boolean {
  return (
    right !== undefined &&
    isSamePosition(left, right) &&
    left.kind === right.kind &&
    left.proposal === undefined &&
    compareBytes(left.data, right.data) === 0
  );
}

function describeState({ discarded, entries, hardState, snapshot, identity }: RecoveredState): string {
  const log = entries.map(({ index, term }) => `${index}@${term}`).join(' ');
  const state = hardState === undefined ? 'no hard state' : `hard state [${hardState.join(' ')}]`;
  return `entries "${log}" after ${discarded.index}@${discarded.term}, ${state}, snapshot ${snapshot?.index ?? 'none'}, identity ${JSON.stringify(identity) ?? 'none'}`;
}
