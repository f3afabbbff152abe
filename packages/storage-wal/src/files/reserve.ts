/**
 * The file `reserve`. It contains only zeros and reserves disk space that is released when the disk is full. Disks are
 * often filled by other programs. Even then, the node must store votes, pending saves, and the snapshot that allows the
 * log to shrink. The space is released in steps, so that other programs cannot take all of it at once. The file grows
 * back as soon as the disk has free space. Once the file has its full size again, the disk no longer counts as full.
 *
 * A large snapshot does not fit into the reserve. So the disk also counts as full while it has too little free space
 * for the next snapshots. That space is only measured, not reserved, so other programs can still take it.
 */
import type { FileHandle, FileSystem } from '@synod/core';
import { hasCode, isOutOfSpace } from '../errors.js';
import { withFile } from './file-operations.js';

/** Path of the file. */
export const reservePath = 'reserve';

/** Share of the reserve that snapshots must leave for the log. */
const logShare = 1 / 2;
/** Minimum number of bytes released at a time for the log. */
const stepBytes = 1 << 18;
/** Range of the number of bytes that are written between two measurements of the free space. */
const measureBytes = { min: 1 << 16, max: 1 << 24 };
const zeros = new Uint8Array(1 << 16);

/** Disk space that can be released. Calls that restore or release it must not overlap. */
export class Reserve {
  readonly #fileSystem: FileSystem;
  readonly #bytes: number;
  /** Current length of the file. */
  #length = 0;
  #bytesUntilMeasuring = 0;
  /** Returns the space that the next snapshots need, in bytes. */
  snapshotBytes: (() => number) | undefined;
  /** Whether the next snapshots did not fit into the free space at the last measurement. */
  lacksSnapshotSpace = false;

  /** @param bytes - Number of bytes to reserve; 0 disables the reserve. */
  constructor(fileSystem: FileSystem, bytes: number) {
    this.#fileSystem = fileSystem;
    this.#bytes = bytes;
  }

  /** Whether the whole reserve exists. Always true if its size is 0. */
  get isComplete(): boolean {
    return this.#length === this.#bytes;
  }

  /** Remaining share of the reserve, from 0 to 1. */
  get left(): number {
    return this.#bytes === 0 ? 0 : this.#length / this.#bytes;
  }

  /** Counts bytes that were written to the log, and returns whether the free space must be measured again. */
  isMeasuringDue(bytes: number): boolean {
    this.#bytesUntilMeasuring -= bytes;
    return this.#bytesUntilMeasuring <= 0 && this.#fileSystem.freeBytes !== undefined;
  }

  /** Compares the free space with what the next snapshots need. */
  async measure(): Promise<void> {
    const freeBytes = (await this.#fileSystem.freeBytes?.()) ?? Number.POSITIVE_INFINITY;
    const spareBytes = freeBytes - (this.snapshotBytes?.() ?? 0);
    this.lacksSnapshotSpace = spareBytes < 0;
    // Measure again when half of the spare space is used. That takes only `spareBytes / 4` of writes, because each byte
    // needs space twice: in the log, and later in the snapshot. The interval is clamped to `measureBytes`.
    this.#bytesUntilMeasuring = Math.min(Math.max(spareBytes / 4, measureBytes.min), measureBytes.max);
  }

  /**
   * Reserves as much space as the disk has, up to the configured size.
   *
   * @returns Whether the whole reserve exists.
   */
  async restore(): Promise<boolean> {
    // Remove any reserve file left by an earlier process that ran with different settings.
    if (this.#bytes === 0) await this.#fileSystem.remove(reservePath);
    if (this.isComplete) return true;
    try {
      const exists = (await this.#fileSystem.list('.')).includes(reservePath);
      await withFile(this.#fileSystem, reservePath, exists ? 'existing' : 'create', (file) =>
        this.#fill(file),
      );
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
    }
    return this.isComplete;
  }

  /**
   * Releases space for the log.
   *
   * @param bytes - Number of bytes needed.
   * @returns Whether any space was released.
   */
  async release(bytes: number): Promise<boolean> {
    return await this.#shorten(this.#length - Math.max(2 * bytes, stepBytes));
  }

  /**
   * Releases space for a snapshot, but keeps the part of the reserve that is set aside for the log.
   *
   * @returns Whether any space was released.
   */
  async releaseForSnapshot(): Promise<boolean> {
    return await this.#shorten(Math.floor(this.#bytes * logShare));
  }

  async #shorten(length: number): Promise<boolean> {
    if (this.#length === 0 || length >= this.#length) return false;
    this.#length = Math.max(0, length);
    if (this.#length === 0) {
      await this.#fileSystem.remove(reservePath);
      return true;
    }
    try {
      await withFile(this.#fileSystem, reservePath, 'existing', (file) => file.truncate(this.#length));
    } catch (error) {
      // ENOENT means that someone has deleted the file to free space. `restore` creates it again.
      if (!hasCode(error, 'ENOENT')) throw error;
      this.#length = 0;
    }
    return true;
  }

  async #fill(file: FileHandle): Promise<void> {
    const size = await file.size();
    if (size > this.#bytes) await file.truncate(this.#bytes);
    this.#length = Math.min(size, this.#bytes);
    while (this.#length < this.#bytes) {
      const piece = zeros.subarray(0, this.#bytes - this.#length);
      try {
        await file.write([piece], this.#length);
        this.#length += piece.length;
      } catch (error) {
        // A part of the chunk may have been written.
        this.#length = Math.min(await file.size(), this.#bytes);
        throw error;
      }
    }
  }
}

/** If the disk is full, releases the reserve and calls `write` once more. */
export async function withReserve(fileSystem: FileSystem, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    await fileSystem.remove(reservePath);
    await write();
  }
}
