/**
 * The file `log-end`. It records how many batches are durable, because a log that has lost its end looks like a log
 * that was never longer. It also holds the node's highest term, which must survive any damage to the log.
 *
 * The file is overwritten after the sync of each batch, before the batch is acknowledged. It is synced only when the
 * term changes, when the storage is opened and closed, and on request. So after a power loss it may count too few
 * batches, but it never counts too many.
 *
 * Format: one sealed header, padded with zeros to a fixed length within one sector: "synod-log-end", u8 version 1, the
 * incarnation, varints for the next batch, the number of starts and the term, and booleans for repairable and closed.
 */
import {
  type FileCommit,
  type FileHandle,
  type FileSystem,
  type Incarnation,
  type RepairRecord,
  StorageFullError,
} from '@synod/core';
import { isOutOfSpace, StorageCorruptError } from '../errors.js';
import { listIfExists, readWhole, rootDirectory } from '../files/file-operations.js';
import {
  type FileFormat,
  openHeader,
  readIncarnation,
  sealHeader,
  writeIncarnation,
} from '../files/sealed-header.js';

/** Path of the file. It is outside of the log's directory, so that it is not lost or restored together with it. */
export const logEndPath = 'log-end';

const format: FileFormat = { kind: 'synod-log-end', version: 1 };
const fileBytes = 80;

/** Content of the file. */
export interface LogEnd extends RepairRecord {
  readonly incarnation: Incarnation;
  /** All batches before this number were durable. */
  readonly nextBatch: number;
  /** Number of times that the storage was opened. */
  readonly starts: number;
  /** Whether the storage was closed cleanly. */
  readonly isClosed: boolean;
}

/**
 * Reads the file.
 *
 * @returns `undefined` when it is missing, damaged or of another storage. The log is then checked only by itself.
 * @throws {@link StorageVersionError} when its format version is unknown.
 */
export async function readLogEnd(fileSystem: FileSystem, own: Incarnation): Promise<LogEnd | undefined> {
  if (!(await listIfExists(fileSystem, rootDirectory)).includes(logEndPath)) return undefined;
  try {
    const { header } = openHeader(await readWhole(fileSystem, logEndPath), format, logEndPath, (reader) => ({
      incarnation: readIncarnation(reader),
      nextBatch: reader.varint(),
      starts: reader.varint(),
      term: reader.varint(),
      isRepairable: reader.boolean(),
      isClosed: reader.boolean(),
    }));
    return header.incarnation === own ? header : undefined;
  } catch (error) {
    if (error instanceof StorageCorruptError) return undefined;
    throw error;
  }
}

/** The file while the storage is open. */
export class LogEndFile {
  readonly #file: FileHandle;
  #end: LogEnd;
  #isSynced = true;

  private constructor(file: FileHandle, end: LogEnd) {
    this.#file = file;
    this.#end = end;
  }

  /**
   * Opens the file, and counts one more start.
   *
   * @param before - Its content. Without one, the file is created.
   */
  static async open(
    fileSystem: FileSystem,
    before: LogEnd | undefined,
    log: Pick<LogEnd, 'incarnation' | 'nextBatch'>,
  ): Promise<LogEndFile> {
    if (before === undefined) await fileSystem.remove(logEndPath);
    const file = await fileSystem.open(logEndPath, before === undefined ? 'create' : 'existing');
    const { term = 0, isRepairable = false, starts = 0 } = before ?? {};
    const opened = new LogEndFile(file, { term, isRepairable, starts: starts + 1, isClosed: false, ...log });
    try {
      await opened.record({});
      if (before === undefined) await fileSystem.syncDirectory(rootDirectory);
      return opened;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Records that all batches before a number are durable. Does not sync. On a full disk, the old number stays. */
  async advance(nextBatch: number): Promise<void> {
    await this.#write({ nextBatch }).catch((error: unknown) => {
      if (!(error instanceof StorageFullError)) throw error;
    });
  }

  /**
   * Makes a batch durable and then does what {@link LogEndFile.advance} does, in one call of the file system.
   *
   * @returns False if the segment has no such call, or the disk is full. This file is then unchanged.
   */
  async advanceAfter(
    segment: FileHandle,
    batch: Omit<FileCommit, 'marker'>,
    nextBatch: number,
  ): Promise<boolean> {
    if (segment.commit === undefined) return false;
    const end = Object.assign({}, this.#end, { nextBatch });
    const marker = { file: this.#file, bytes: encodeLogEnd(end) };
    if (!(await segment.commit({ marker, ...batch }))) return false;
    this.#end = end;
    this.#isSynced = false;
    return true;
  }

  /**
   * Changes fields durably.
   *
   * @throws StorageFullError when the disk is full.
   */
  async record(change: Partial<LogEnd>): Promise<void> {
    await this.#write(change);
    // Not `sync()`, which returns at once if another sync is in progress.
    await this.#file.dataSync();
  }

  /** Makes the latest content durable. */
  async sync(): Promise<void> {
    if (this.#isSynced) return;
    this.#isSynced = true;
    await this.#file.dataSync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  async #write(change: Partial<LogEnd>): Promise<void> {
    this.#end = Object.assign({}, this.#end, change);
    await this.#file.write([encodeLogEnd(this.#end)], 0).catch((error: unknown) => {
      throw isOutOfSpace(error) ? new StorageFullError(`the file ${logEndPath}`, error) : error;
    });
    this.#isSynced = false;
  }
}

function encodeLogEnd(end: LogEnd): Uint8Array {
  const bytes = new Uint8Array(fileBytes);
  bytes.set(
    sealHeader(format, (writer) => {
      writeIncarnation(writer, end.incarnation);
      for (const number of [end.nextBatch, end.starts, end.term]) writer.varint(number);
      writer.boolean(end.isRepairable);
      writer.boolean(end.isClosed);
    }),
  );
  return bytes;
}
