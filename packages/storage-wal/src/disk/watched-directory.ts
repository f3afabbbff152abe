/**
 * Detects that another program has deleted, moved, truncated or replaced the files of an open storage. The operating
 * system reports none of this: writes to a deleted file succeed, and the loss would show only at the next start.
 *
 * After each sync of a segment, its path must still lead to the synced file. So no write to a deleted or replaced log
 * is acknowledged. The other checks run once a second. After a loss nothing more is written, because the path may now
 * lead to files that belong to another storage.
 *
 * All checks use the thread pool, because on a network file system even `stat` can wait for the server.
 */
import type { Stats } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FileHandle, FileSystem } from '@synod/core';
import { deferred } from '@synod/core/toolkit';
import { hasCode, StorageLostError } from '../errors.js';
import type { DirectoryLock } from './directory-lock.js';
import { nodeFileSystem } from './node-file-system.js';

/** Paths of the files that a restart needs. A lost snapshot is not among them, because the node takes another one. */
const neededPaths = /^identity$|\.log$/;

/** Number of bytes at the start of a write that are remembered. They include the checksum of a batch's header. */
const sampleBytes = 32;

/** Bytes that were written to a file. */
interface Sample {
  readonly position: number;
  readonly bytes: Uint8Array;
}

/** What is known about a needed file. */
interface KnownFile {
  /** The file has at least this length. */
  bytesMin: number;
  /** The last write before the previous check, and the latest write. An older copy of the file lacks them. */
  samples: Sample[];
  /** Number of truncations by the storage itself. */
  truncations: number;
  /** The file's `ctimeMs` when the samples were last found in it. */
  verifiedMs?: number;
}

/** The file system of a locked directory, which fails once a needed file is lost. */
export class WatchedDirectory implements FileSystem {
  readonly #lost = deferred<never>();
  /** Never resolves. Rejects with a {@link StorageLostError} when a file is lost. */
  readonly lost = this.#lost.promise;
  readonly #directory: string;
  readonly #disk: FileSystem;
  readonly #lock: DirectoryLock;
  readonly #files = new Map<string, KnownFile>();
  #loss: StorageLostError | undefined;
  /** The run of {@link WatchedDirectory.checkAll} that is in progress. It never rejects. */
  checking: Promise<void> | undefined;

  /** @param directory - Absolute path of the directory. */
  constructor(directory: string, lock: DirectoryLock) {
    this.#directory = directory;
    this.#disk = nodeFileSystem(directory);
    this.#lock = lock;
  }

  /** Whether a file was lost. */
  get isLost(): boolean {
    return this.#loss !== undefined;
  }

  async open(path: string, mode: 'create' | 'existing'): Promise<FileHandle> {
    await this.#checkBeforeUse(path);
    const handle = await this.#disk.open(path, mode);
    try {
      // Recovery opens every needed file, so all of them are known once the storage is open.
      const known = this.#files.get(path) ?? (await this.#remember(path));
      return known === undefined ? handle : await this.#watch(path, handle, known);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  list(path: string): Promise<readonly string[]> {
    return this.#disk.list(path);
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#checkBeforeUse(path);
    await this.#disk.makeDirectory(path);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#checkBeforeUse(to);
    this.#files.delete(from);
    this.#files.delete(to);
    await this.#disk.rename(from, to);
    await this.#remember(to);
  }

  async remove(path: string): Promise<void> {
    await this.#checkBeforeUse(path);
    this.#files.delete(path);
    await this.#disk.remove(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.#disk.syncDirectory(path);
  }

  async freeBytes(): Promise<number> {
    return (await this.#disk.freeBytes?.()) ?? Number.POSITIVE_INFINITY;
  }

  async #remember(path: string): Promise<KnownFile | undefined> {
    if (!neededPaths.test(path)) return undefined;
    const known = { bytesMin: 0, samples: [], truncations: 0 };
    this.#files.set(path, known);
    known.bytesMin = (await this.#stat(path))?.size ?? 0;
    return known;
  }

  async #watch(path: string, handle: FileHandle, known: KnownFile): Promise<FileHandle> {
    // Some file systems keep the number of an inode only while the file is open.
    const inode = (await this.#stat(path))?.ino;
    return {
      read: (position, length) => handle.read(position, length),
      size: () => handle.size(),
      close: () => handle.close(),
      write: async (parts, position) => {
        if (this.#loss !== undefined) throw this.#loss;
        await handle.write(parts, position);
        const bytes = new Uint8Array(parts[0]?.subarray(0, sampleBytes) ?? []);
        known.samples[Math.min(known.samples.length, 1)] = { position, bytes };
      },
      truncate: async (length) => {
        if (this.#loss !== undefined) throw this.#loss;
        known.truncations++;
        known.bytesMin = Math.min(known.bytesMin, length);
        known.samples = known.samples.filter(({ position, bytes }) => position + bytes.length <= length);
        await handle.truncate(length);
      },
      dataSync: async () => {
        await handle.dataSync();
        const stats = await this.#checkLength(path, known);
        if (stats?.ino !== inode) this.#lose(`the file ${path} was replaced`);
        if (this.#loss !== undefined) throw this.#loss;
        known.bytesMin = stats?.size ?? 0;
      },
    };
  }

  async #checkBeforeUse(path: string): Promise<void> {
    await this.#checkLock();
    const known = this.#files.get(path);
    if (known !== undefined) await this.#checkLength(path, known);
    if (this.#loss !== undefined) throw this.#loss;
  }

  /**
   * Checks the lock and the known files, all at once, which saves wake-ups. Call it only when the disk has just answered,
   * or a disk that hangs would occupy the whole thread pool.
   */
  checkAll(): void {
    if (this.checking !== undefined) return;
    const files = Array.from(this.#files, ([path, known]) => this.#checkFile(path, known));
    // Other errors, such as a lack of file descriptors, do not prove a loss. A failed disk fails the next write.
    this.checking = Promise.allSettled([this.#checkLock(), ...files]).then(() => (this.checking = undefined));
  }

  async #checkFile(path: string, known: KnownFile): Promise<void> {
    const stats = await this.#checkLength(path, known);
    if (stats === undefined || stats.ctimeMs === known.verifiedMs) return;
    await this.#checkSamples(path, known);
    known.verifiedMs = stats.ctimeMs;
  }

  async #checkLock(): Promise<void> {
    if (!(await this.#lock.isHeld()))
      this.#lose(
        'the directory or its file lock was deleted, moved or replaced, or another process took it over',
      );
  }

  async #checkLength(path: string, known: KnownFile): Promise<Stats | undefined> {
    const { bytesMin, truncations } = known;
    const stats = await this.#stat(path);
    if (this.#hasChanged(path, known, truncations)) return stats;
    if (stats === undefined) this.#lose(`the file ${path} was deleted or moved`);
    else if (stats.size < bytesMin)
      this.#lose(`the file ${path} shrank from ${bytesMin} to ${stats.size} bytes`);
    return stats;
  }

  async #checkSamples(path: string, known: KnownFile): Promise<void> {
    if (known.samples.length === 0) return;
    const file = await open(join(this.#directory, path), 'r');
    const { samples, truncations } = known;
    known.samples = samples.slice(-1);
    try {
      for (const { position, bytes } of samples) {
        const { buffer } = await file.read(Buffer.alloc(bytes.length), 0, bytes.length, position);
        if (!buffer.equals(bytes) && !this.#hasChanged(path, known, truncations))
          this.#lose(`the file ${path} was overwritten`);
      }
    } finally {
      await file.close();
    }
  }

  /** Returns whether the storage itself has removed, replaced or truncated a file during a check, which then proves nothing. */
  #hasChanged(path: string, known: KnownFile, truncationsBefore: number): boolean {
    return this.#files.get(path) !== known || known.truncations !== truncationsBefore;
  }

  async #stat(path: string): Promise<Stats | undefined> {
    try {
      return await stat(join(this.#directory, path));
    } catch (error) {
      if (hasCode(error, 'ENOENT', 'ENOTDIR', 'ESTALE')) return undefined;
      throw error;
    }
  }

  #lose(what: string): void {
    this.#loss ??= new StorageLostError(this.#directory, what);
    this.#lost.reject(this.#loss);
  }
}
