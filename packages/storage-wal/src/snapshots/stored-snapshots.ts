/**
 * The snapshots of a storage. Only the newest is needed; older ones are deleted when no reader has them open. Several
 * snapshots can be written at the same time (one by the node itself and one from the leader); the one with the highest
 * index is kept.
 */
import type { FileSystem, SnapshotMeta, SnapshotReader, SnapshotWriter } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';
import { SnapshotFailedError } from '../errors.js';
import { rootDirectory, temporarySuffix } from '../files/file-operations.js';
import type { WalLimits } from '../wal-options.js';
import {
  type SnapshotHeader,
  snapshotFilesDirectory,
  snapshotPath,
  snapshotsDirectory,
} from './snapshot-format.js';
import { openSnapshotFile } from './snapshot-reader.js';
import { SnapshotFileWriter } from './snapshot-writer.js';

/** Stores and reads the snapshots. */
export class StoredSnapshots {
  readonly #fileSystem: FileSystem;
  readonly #limits: WalLimits;
  readonly #releaseSpace: () => Promise<boolean>;
  /** Number of open readers, by path. */
  readonly #readers = new Map<string, number>();
  /** One cleanup function for each open reader and writer. They are called when the storage is closed. */
  readonly #open = new Set<() => Promise<void>>();
  #newest: SnapshotMeta | undefined;
  #directoryMade: boolean;
  #temporaryFiles = 0;
  /** Settles when all snapshots that were committed so far have been renamed to their final names or discarded. */
  #completing: Promise<void> = Promise.resolve();

  /**
   * @param newest - The newest stored snapshot, if any.
   * @param releaseSpace - Releases reserved space when the disk is full; resolves to `true` if any space was released.
   */
  constructor(
    fileSystem: FileSystem,
    limits: WalLimits,
    newest: SnapshotMeta | undefined,
    releaseSpace: () => Promise<boolean>,
  ) {
    this.#fileSystem = fileSystem;
    this.#limits = limits;
    this.#newest = newest;
    this.#releaseSpace = releaseSpace;
    this.#directoryMade = newest !== undefined;
  }

  /** The newest complete snapshot. */
  get newest(): SnapshotMeta | undefined {
    return this.#newest;
  }

  /** Starts to write a snapshot. */
  async begin(meta: SnapshotMeta): Promise<SnapshotWriter> {
    parseInteger(meta.index, 'the index of the snapshot', 1);
    const path = snapshotPath(meta);
    const temporaryPath = `${path}.${++this.#temporaryFiles}${temporarySuffix}`;
    try {
      await this.#makeDirectory();
      const file = await this.#fileSystem.open(temporaryPath, 'create');
      const header: SnapshotHeader = { meta, chunkBytes: this.#limits.snapshotChunkBytes };
      const abort = () => writer.abort();
      const writer = new SnapshotFileWriter({
        fileSystem: this.#fileSystem,
        file,
        temporaryPath,
        path,
        header,
        releaseSpace: this.#releaseSpace,
        publish: (bytes, rename) => this.#publish(meta, bytes, rename),
        onClosed: () => this.#open.delete(abort),
      });
      this.#open.add(abort);
      return writer;
    } catch (error) {
      // Another program may have deleted the directory.
      this.#directoryMade = false;
      throw new SnapshotFailedError(`beginning a snapshot in ${temporaryPath}`, error);
    }
  }

  /** Opens the newest snapshot. */
  async open(): Promise<(SnapshotReader & AsyncDisposable) | undefined> {
    if (this.#newest === undefined) return undefined;
    const file = snapshotPath(this.#newest);
    this.#readers.set(file, (this.#readers.get(file) ?? 0) + 1);
    try {
      const close = () => reader.close();
      const reader: SnapshotReader & AsyncDisposable = await openSnapshotFile(this.#fileSystem, file, () => {
        this.#open.delete(close);
        return this.#releaseReader(file);
      });
      this.#open.add(close);
      return reader;
    } catch (error) {
      await this.#releaseReader(file);
      throw error;
    }
  }

  /** Aborts open writers and closes open readers. */
  async close(): Promise<void> {
    for (const close of [...this.#open]) await close();
  }

  async #makeDirectory(): Promise<void> {
    if (this.#directoryMade) return;
    await this.#fileSystem.makeDirectory(snapshotFilesDirectory);
    await this.#fileSystem.syncDirectory(snapshotsDirectory);
    await this.#fileSystem.syncDirectory(rootDirectory);
    this.#directoryMade = true;
  }

  /** Serializes the final steps of all snapshots, so that an older snapshot never replaces a newer one. */
  #publish(meta: SnapshotMeta, bytes: number, rename: () => Promise<void>): Promise<void> {
    const turn = this.#completing.then(async () => {
      const before = this.#newest;
      if (before !== undefined && meta.index < before.index) return;
      await rename();
      this.#newest = meta;
      this.#limits.emit({ type: 'snapshotSaved', file: snapshotPath(meta), bytes });
      if (before !== undefined) await this.#removeUnread(snapshotPath(before));
    });
    this.#completing = turn.catch(() => undefined);
    return turn;
  }

  async #releaseReader(file: string): Promise<void> {
    const left = (this.#readers.get(file) ?? 1) - 1;
    if (left > 0) {
      this.#readers.set(file, left);
      return;
    }
    this.#readers.delete(file);
    await this.#removeUnread(file);
  }

  /**
   * Deletes a snapshot unless it is the newest or has open readers. If this fails, the snapshot is deleted when the
   * storage is next opened.
   */
  async #removeUnread(file: string): Promise<void> {
    if (this.#readers.has(file)) return;
    if (this.#newest !== undefined && snapshotPath(this.#newest) === file) return;
    try {
      await this.#fileSystem.remove(file);
    } catch {
      // Not an error: the newer snapshot is already durable.
    }
  }
}
