/**
 * An in-memory drive that loses unsynced data like a real one, for tests of storage code that uses the `FileSystem`
 * interface. The drive survives the simulated processes: each process calls `boot()` to get a file system. After the
 * process has ended or the power was lost, that file system's operations have no effect, and the next process sees the
 * remaining data.
 */

import { type FileSystem, InvalidArgumentError, Random } from '@synod/core';
import { parseKnown } from '@synod/core/toolkit';
import { DriveContents, driveError } from './drive-contents.js';
import type { DriveFile } from './drive-file.js';
import {
  type DriveAccess,
  type DriveOperation,
  PowerLoss,
  SimulatedFileSystem,
} from './simulated-file-system.js';

/** Options of a simulated drive. */
export interface DriveOptions {
  /** Decides which unsynced data a crash keeps. Default: seed 0. */
  readonly random?: Random | undefined;
  /** Size in bytes of the blocks that are written atomically, at least 1. Default 512. */
  readonly blockBytes?: number | undefined;
  /**
   * Decides when an operation completes: calls `done` at some later time, or never. Default: in a microtask.
   *
   * @param done - Completes the operation.
   */
  readonly pace?: ((operation: DriveOperation, done: () => void) => void) | undefined;
}

/**
 * A simulated drive.
 *
 * @remarks After a crash, an unsynced write is kept, lost, or kept partly: its beginning, or some of its blocks.
 * Any subset of the unsynced creations, renames and deletions of files is kept. A new directory is durable at once.
 *
 * @example An unsynced file may be lost in a crash.
 * ```ts
 * const drive = new SimulatedDrive({ random: new Random(1) });
 * const file = await drive.boot().open('log', 'create');
 * await file.write([Uint8Array.of(1, 2, 3)], 0);
 * drive.crash();
 * console.log(await drive.boot().list('.')); // the name or nothing, depending on the seed
 * ```
 */
export class SimulatedDrive {
  /** Number of calls of each operation, by all processes. */
  readonly calls = new Map<DriveOperation, number>();
  readonly #random: Random;
  readonly #blockBytes: number;
  readonly #pace: (operation: DriveOperation, done: () => void) => void;
  #contents = new DriveContents();
  #run = 0;
  #operations = 0;
  /** Maximum total length of all files. */
  #bytesMax = Number.POSITIVE_INFINITY;
  #crashAt = Number.POSITIVE_INFINITY;
  #failure: { readonly operation: DriveOperation; after: number; readonly code: string } | undefined;

  /** @throws InvalidArgumentError when `blockBytes` is not a positive integer. */
  constructor(options: DriveOptions = {}) {
    parseKnown(options, 'options', ['random', 'blockBytes', 'pace']);
    const { random = new Random(0), blockBytes = 512, pace = atOnce } = options;
    if (!Number.isSafeInteger(blockBytes) || blockBytes < 1)
      throw new InvalidArgumentError(`blockBytes is ${blockBytes}: it must be an integer, 1 or greater`);
    this.#random = random;
    this.#blockBytes = blockBytes;
    this.#pace = pace;
  }

  /** Number of operations started so far, by all processes. */
  get operations(): number {
    return this.#operations;
  }

  /**
   * Returns the file system for one process. It stops working after {@link SimulatedDrive.kill} or {@link
   * SimulatedDrive.crash}.
   */
  boot(): FileSystem {
    return new SimulatedFileSystem(this.#access());
  }

  /** Ends the process without a power loss: unsynced data can still be read, but a later power loss may lose it. */
  kill(): void {
    this.#run++;
    this.#crashAt = Number.POSITIVE_INFINITY;
  }

  /**
   * Simulates a power loss, which loses some of the unsynced data.
   *
   * @param random - Decides which data is kept. Default: the random numbers of the drive.
   * @returns Whether a write was kept partly.
   */
  crash(random = this.#random): boolean {
    this.kill();
    const files = new Set<DriveFile>();
    for (const folder of this.#contents.folders) {
      folder.crash(random);
      for (const file of folder.durable.values()) files.add(file);
    }
    let torn = false;
    for (const file of files) if (file.crash(random, this.#blockBytes)) torn = true;
    return torn;
  }

  /**
   * Makes all operations fail after a given number of further operations, as if the power was lost. Once they fail,
   * call {@link SimulatedDrive.crash} to simulate the loss of unsynced data.
   *
   * @param operations - Number of further operations that still start normally. `Infinity` cancels a
   * scheduled failure.
   */
  crashAfter(operations: number): void {
    this.#crashAt = this.#operations + operations;
  }

  /**
   * Makes an operation fail, starting with the n-th call from now. A write that fails with `ENOSPC` may be written
   * partly; after a failed sync, any part of the unsynced data may be lost.
   *
   * @param nth - The first call that fails, from 1.
   */
  failFrom(operation: DriveOperation, nth: number, code: string): void {
    this.#failure = { operation, after: nth, code };
  }

  /**
   * Limits the free space. A write that exceeds it fails with `ENOSPC` and may be written partly. Removing or
   * truncating files frees space.
   *
   * @param bytes - Free space from now on. `Infinity` removes the limit.
   */
  limitFreeSpace(bytes: number): void {
    this.#bytesMax = this.#bytesUsed() + bytes;
  }

  /** Cancels {@link SimulatedDrive.failFrom}. */
  clearFailure(): void {
    this.#failure = undefined;
  }

  /**
   * Flips one durable bit (bit rot). A file that was synced more than once is assumed to be a log, and the bytes of its
   * last sync are never chosen. Recovery could not tell corruption there from an incomplete write.
   *
   * @returns The position, or `undefined` if no byte qualifies.
   */
  corruptBit(): { readonly path: string; readonly offset: number } | undefined {
    const random = this.#random;
    const files = this.#contents.paths((folder) => folder.durable.keys());
    while (files.length > 0) {
      const [path = ''] = files.splice(random.integer(0, files.length), 1);
      const { folder, name } = this.#contents.locate(path);
      const offset = folder.durable.get(name)?.corruptBit(random);
      if (offset !== undefined) return { path, offset };
    }
    return undefined;
  }

  /** Returns the paths of all files as processes see them, in ascending order. */
  files(): readonly string[] {
    return this.#contents.paths((folder) => folder.names);
  }

  /**
   * Returns the bytes of a file as processes see them.
   *
   * @throws Error with code `ENOENT` when it does not exist.
   */
  bytesOf(path: string): Uint8Array {
    const file = this.#contents.file(path);
    return file.read(0, file.length);
  }

  /** Replaces the bytes of a file durably, bypassing the simulated process. */
  damage(path: string, bytes: Uint8Array): void {
    this.#contents.file(path).replace(bytes);
  }

  /** Removes a file durably, bypassing the simulated process. */
  lose(path: string): void {
    const { folder, name } = this.#contents.locate(path);
    folder.lose(name);
  }

  /** Returns a copy of the drive on which all data is durable. */
  copy(): SimulatedDrive {
    const drive = this.copyAsIs();
    for (const folder of drive.#contents.folders) {
      folder.sync(folder.changed);
      for (const file of folder.durable.values()) file.sync(file.changed);
    }
    return drive;
  }

  /** Returns a copy of the drive on which unsynced data is still unsynced. */
  copyAsIs(): SimulatedDrive {
    const drive = new SimulatedDrive({ random: this.#random.clone(), blockBytes: this.#blockBytes });
    drive.#contents = this.#contents.copy();
    return drive;
  }

  #access(): DriveAccess {
    const run = this.#run;
    const ended = () => (run === this.#run ? undefined : new PowerLoss('the process has ended'));
    return {
      contents: this.#contents,
      random: this.#random,
      blockBytes: this.#blockBytes,
      space: () =>
        this.#bytesMax === Number.POSITIVE_INFINITY ? this.#bytesMax : this.#bytesMax - this.#bytesUsed(),
      begin: (operation) => ended() ?? this.#begin(operation),
      end: (operation, done) => this.#pace(operation, () => done(ended())),
    };
  }

  #bytesUsed(): number {
    let bytes = 0;
    for (const folder of this.#contents.folders) {
      for (const name of folder.names) bytes += folder.find(name)?.length ?? 0;
    }
    return bytes;
  }

  #begin(operation: DriveOperation): Error | undefined {
    this.#operations++;
    if (this.#operations > this.#crashAt) return new PowerLoss('the power was lost');
    this.calls.set(operation, (this.calls.get(operation) ?? 0) + 1);
    const failure = this.#failure;
    if (failure?.operation !== operation || --failure.after > 0) return undefined;
    return driveError(failure.code, operation);
  }
}

function atOnce(_operation: DriveOperation, done: () => void): void {
  void Promise.resolve().then(done);
}
