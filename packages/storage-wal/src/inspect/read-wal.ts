/** Reads the content of a storage without opening it. Does not repair or change anything. */
/// <reference lib="esnext.disposable" preserve="true" />

import {
  type FileSystem,
  logStart,
  type RecoveredState,
  type SnapshotMeta,
  type SnapshotReader,
} from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { StorageCorruptError } from '../errors.js';
import { readWalMarks } from '../files/marks.js';
import { recoverLog, recoverPrefix } from '../log/recovery.js';
import { checkLogExists, requireIdentity } from '../open-wal.js';
import { damagedMark } from '../salvage.js';
import { snapshotPath } from '../snapshots/snapshot-format.js';
import {
  checkCovered,
  listSnapshots,
  openSnapshotFile,
  recoverSnapshots,
  verifySnapshot,
} from '../snapshots/snapshot-reader.js';
import type { InspectedIdentity } from './inspection.js';

/** Content of a storage. */
export interface WalContents {
  /** Identity of the node, and the incarnations (random ids) of its own storage and its peers' storages. */
  readonly identity: InspectedIdentity;
  /** Set if `state` may lack acknowledged data because the storage was damaged. Describes the damage. */
  readonly damage: string | undefined;
  /** Durable notes that the node has recorded about its data, by name, such as `lost` or `diverged`. */
  readonly marks: ReadonlyMap<string, string>;
  /** Number of durable writes, as in `NodeStorage.writeCount`. Absent if only a part of the log could be read. */
  readonly writeCount?: number;
  /** The durable state, as an engine would recover it. */
  readonly state: RecoveredState;
  /**
   * Opens the newest snapshot.
   *
   * @returns A reader that the caller must close, or `undefined` when there is no snapshot.
   */
  openSnapshot(): Promise<(SnapshotReader & AsyncDisposable) | undefined>;
}

/**
 * Reads a closed storage, for backups and other tools.
 *
 * @remarks A torn write is ignored, but not deleted. All current log entries are loaded into memory.
 * @throws {@link StorageCorruptError} when durable data is damaged or missing, {@link StorageVersionError} when a file
 * has a later format.
 *
 * @example
 * ```ts
 * const last = await useWalDirectory('data/n1', async (fileSystem) =>
 *   (await readWal(fileSystem)).state.entries.at(-1)?.index);
 * ```
 */
export async function readWal(fileSystem: FileSystem): Promise<WalContents> {
  parseObject(fileSystem, 'fileSystem');
  const identity = await requireIdentity(fileSystem);
  const { newest } = await recoverSnapshots(fileSystem);
  return await readContents(fileSystem, identity, newest);
}

/**
 * Like {@link readWal}, but returns what is left of a damaged storage: the newest intact snapshot, and the log before its
 * first damage. The log is empty if it depends on a snapshot or a segment that is lost.
 *
 * @throws {@link StorageCorruptError} when the identity file is damaged or missing.
 */
export async function readSalvageableWal(fileSystem: FileSystem): Promise<WalContents> {
  parseObject(fileSystem, 'fileSystem');
  const identity = await requireIdentity(fileSystem);
  const snapshot = await newestIntactSnapshot(fileSystem);
  try {
    return await readContents(fileSystem, identity, snapshot);
  } catch (error) {
    if (!(error instanceof StorageCorruptError)) throw error;
    const prefix = await recoverPrefix(fileSystem, identity.own, snapshot?.index ?? 0);
    const log = prefix ?? { discarded: logStart, entries: [] };
    return { ...(await contentsOf(fileSystem, identity, log, snapshot)), damage: error.finding };
  }
}

async function newestIntactSnapshot(fileSystem: FileSystem): Promise<SnapshotMeta | undefined> {
  const { newest, older } = await listSnapshots(fileSystem);
  const files = older.concat(newest ?? []).map(snapshotPath);
  for (const file of files.reverse()) {
    if ((await verifySnapshot(fileSystem, file)) !== undefined) continue;
    const reader = await openSnapshotFile(fileSystem, file);
    await reader.close();
    return reader.meta;
  }
  return undefined;
}

async function readContents(
  fileSystem: FileSystem,
  identity: InspectedIdentity,
  snapshot: SnapshotMeta | undefined,
): Promise<WalContents> {
  await checkLogExists(fileSystem, identity.own);
  const log = await recoverLog(fileSystem, identity.own);
  checkCovered(log.locations.discarded, snapshot);
  const contents = await contentsOf(fileSystem, identity, log.entries.recover(), snapshot);
  return { ...contents, writeCount: log.nextBatch - 1 };
}

async function contentsOf(
  fileSystem: FileSystem,
  identity: InspectedIdentity,
  log: RecoveredState,
  snapshot: SnapshotMeta | undefined,
): Promise<WalContents> {
  const marks = await readWalMarks(fileSystem);
  const state = { ...log, ...(snapshot && { snapshot }) };
  const openSnapshot = async () => snapshot && (await openSnapshotFile(fileSystem, snapshotPath(snapshot)));
  return { identity, damage: marks.get(damagedMark), marks, state, openSnapshot };
}
