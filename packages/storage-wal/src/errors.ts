/**
 * Errors of the storage. Corruption, an unknown format, a failed disk, a locked directory and a closed storage need
 * different reactions, so each has its own class and code.
 */
import { SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';

/** What to do about a damaged storage that does not open. */
export const corruptAdvice =
  'copy the directory first, because the damaged files are deleted after a recovery. If this is the only member, or no ' +
  'majority of the voters is intact, compare what each disk still has ("synod recover-quorum --data DIR"), or restore a backup ' +
  '("synod restore FILE --data NEW_DIR"). If a majority is intact, replace this member with a node that has ' +
  'a new id and an empty directory, which loses nothing';

/** Location and description of damaged data. */
export interface Corruption {
  /** Path of the file, relative to the root of the storage. */
  readonly file: string;
  /** Offset of the first wrong byte in the file. */
  readonly offset: number;
  /** Expected content. */
  readonly expected: string;
  /** Actual content. */
  readonly found: string;
}

/**
 * Data that was once durable is damaged or missing. Code `STORAGE_CORRUPT`. Nothing on disk was changed after the
 * damage was detected. Torn writes do not cause this error, because recovery truncates them.
 */
export class StorageCorruptError extends SynodError {
  /** Path of the file, relative to the root of the storage. */
  readonly file: string;
  /** Offset of the first wrong byte in the file. */
  readonly offset: number;
  /** Expected content. */
  readonly expected: string;
  /** Actual content. */
  readonly found: string;
  /** The message without the advice. */
  readonly finding: string;

  constructor(file: string, offset: number, expected: string, found: string) {
    const finding = `${file} is damaged at offset ${offset}: expected ${expected}, found ${found}`;
    const risk =
      'This node may have lost votes or acknowledged writes, so it must not run with the remaining data';
    super({ code: 'STORAGE_CORRUPT', message: `${finding}. ${risk}: ${corruptAdvice}.` });
    this.finding = finding;
    this.file = file;
    this.offset = offset;
    this.expected = expected;
    this.found = found;
  }
}

/** A file has a format version that this release does not support. Code `STORAGE_VERSION`. Nothing was changed. */
export class StorageVersionError extends SynodError {
  /** Path of the file, relative to the root of the storage. */
  readonly file: string;
  /** Format version of the file. */
  readonly version: number;

  /** @param known - Version that this code reads and writes. */
  constructor(file: string, version: number, known: number) {
    super({
      code: 'STORAGE_VERSION',
      message: `${file} has format version ${version}, but this release reads version ${known}: open it with the release that wrote it`,
    });
    this.file = file;
    this.version = version;
  }
}

/**
 * A write or sync failed. Code `STORAGE_FAILED`. The data may or may not have reached the disk, so the
 * storage accepts nothing more and the node must stop. Opening the storage again reads what is actually on disk.
 */
export class StorageFailedError extends SynodError {
  /** @param what - The operation that failed. */
  constructor(what: string, cause: unknown) {
    const advice = lacksDescriptors(cause)
      ? 'all file descriptors are in use: raise the limit of the process (ulimit -n) or of the system and restart the node; the disk has not failed'
      : 'the storage stops, because the content of the disk is unknown; restart the node once the disk works again';
    super({
      code: 'STORAGE_FAILED',
      message: `${what} failed (${describeThrown(cause)}): ${advice}`,
      effect: 'unknown',
      cause,
    });
  }
}

/**
 * Files of an open storage were deleted, moved or replaced by another program. Code `STORAGE_LOST`. The storage accepts
 * nothing more, and the node must stop.
 */
export class StorageLostError extends SynodError {
  /** @param what - What happened to which file. */
  constructor(directory: string, what: string) {
    super({
      code: 'STORAGE_LOST',
      message:
        `${directory} was changed while the node was running: ${what}. If the files were only renamed, rename them ` +
        'back before the node restarts; a copy can lack writes. Otherwise see "Disaster recovery" in the guide ' +
        '"Backup, restore and disaster recovery"',
      effect: 'unknown',
    });
  }
}

/**
 * Returns whether an error means that the disk or a quota is full.
 *
 * @param error - Any rejection reason of a file system.
 */
export function isOutOfSpace(error: unknown): boolean {
  return hasCode(error, ...outOfSpaceCodes);
}

/** Codes of the operating system for a full disk or quota. */
export const outOfSpaceCodes: readonly string[] = ['ENOSPC', 'EDQUOT'];

/** Codes of the operating system for a path that no longer leads to a file. */
export const missingFileCodes: readonly string[] = ['ENOENT', 'ENOTDIR', 'ESTALE'];

/**
 * Returns whether an error means that the process or the system has no free file descriptor.
 *
 * @param error - Any rejection reason of a file system.
 */
export function lacksDescriptors(error: unknown): boolean {
  return hasCode(error, 'EMFILE', 'ENFILE');
}

/** Returns whether an error of the operating system has one of these codes. */
export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  const { code, errno } = Object(error);
  return codes.includes(code) || errorNumbersOf(codes).includes(errno);
}

/**
 * Returns the `errno` values for these error codes. `EDQUOT` and `ESTALE` must be recognized by number, because Node.js
 * reports them with a `code` such as `UNKNOWN`.
 */
export function errorNumbersOf(codes: readonly string[]): number[] {
  // `node:os` is not imported, because this file also runs in browsers.
  const numbers = globalThis.process?.getBuiltinModule?.('node:os').constants.errno;
  return Object.entries<number>(numbers ?? {})
    .filter(([code]) => codes.includes(code))
    .map(([, number]) => -number);
}

/** The storage was closed before the call. Code `STORAGE_CLOSED`. */
export class StorageClosedError extends SynodError {
  /** @param what - The requested operation. */
  constructor(what: string) {
    super({
      code: 'STORAGE_CLOSED',
      message: `cannot process ${what}: the storage is closed`,
    });
  }
}

/** Another process has the directory open. Code `STORAGE_LOCKED`; retry when that process has ended. */
export class StorageLockedError extends SynodError {
  /** @param message - Which process has it open, and what to do. */
  constructor(message: string) {
    super({ code: 'STORAGE_LOCKED', message, retryable: true });
  }
}

/**
 * A snapshot could not be stored. Code `SNAPSHOT_FAILED`. The log and the previous snapshot are unchanged, and the
 * snapshot can be retried.
 */
export class SnapshotFailedError extends SynodError {
  /** @param what - The operation that failed. */
  constructor(what: string, cause: unknown) {
    super({
      code: 'SNAPSHOT_FAILED',
      message: `${what} failed (${describeThrown(cause)}): the snapshot was not stored; the previous one is still valid`,
      retryable: true,
      cause,
    });
  }
}

/** `recoverQuorum` began to change this storage, but did not finish. Code `RECOVERY_INTERRUPTED`. */
export class RecoveryInterruptedError extends SynodError {
  constructor() {
    super({
      code: 'RECOVERY_INTERRUPTED',
      message:
        'a recovery of this directory was interrupted: repeat it, with recoverQuorum() or "synod recover-quorum --data DIR --yes"',
    });
  }
}
