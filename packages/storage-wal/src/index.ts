/**
 * Durable storage for a consensus node: a write-ahead log, snapshots, and the incarnation
 * register, which records the random ids of this node's storage and of its peers' storages. Every byte is covered by a
 * checksum, and all pending writes share one sync of the disk. When it opens, the storage distinguishes torn writes
 * from corruption. A torn write is the result of a crash and is truncated. Corruption is reported as an error.
 *
 * @example Save, then recover after a crash or close.
 * ```ts
 * import { openWalDirectory } from '@synod/storage-wal';
 *
 * const storage = await openWalDirectory('data/n1');
 * const { entries, hardState, snapshot } = storage.recover();
 * await storage.save({
 *   receipt: { sequence: 1 },
 *   entries: [{ index: 1, term: 1, kind: 'command', data: Uint8Array.of(42) }],
 * }); // durable once the promise resolves
 * await storage.close();
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */
export { processTable } from './disk/directory-lock.js';
export { type BlockCounts, diskSpaceOf } from './disk/disk-space.js';
export { retryWhileInUse } from './disk/file-in-use.js';
export { createDirectory, nodeFileSystem } from './disk/node-file-system.js';
export { openWalDirectory, useOwnDirectory, useWalDirectory } from './disk/open-wal-directory.js';
export { checkWalDirectory, claimWalDirectory } from './disk/own-files.js';
export { ownerOnly } from './disk/owner-only.js';
export { StorageLockedError, StorageLostError } from './errors.js';
export { readWalMarks, removeWalMark, type UnprefixedMark } from './files/marks.js';
export { inspectWal } from './inspect/inspect-wal.js';
export type * from './inspect/inspection.js';
export { readSalvageableWal, readWal, type WalContents } from './inspect/read-wal.js';
export type { SectionVisitor } from './inspect/segment-walk.js';
export type { LogChange, LogRecord } from './log/batch.js';
export { openWalForRecovery, requireIdentity as readWalIdentity } from './open-wal.js';
export * from './portable.js';
