/** The file system that one process uses on a simulated drive. */
import type { FileHandle, FileSystem, Random } from '@synod/core';
import { type DriveContents, driveError } from './drive-contents.js';
import { DriveFile, wholeBlocks } from './drive-file.js';

/** An operation of a file system or file handle. */
export type DriveOperation = keyof FileSystem | 'write' | 'read' | 'size' | 'truncate' | 'dataSync' | 'close';

/** Access of one process to the drive. */
export interface DriveAccess {
  readonly contents: DriveContents;
  readonly random: Random;
  readonly blockBytes: number;
  /** Returns the free space in bytes. */
  readonly space: () => number;
  /** Starts an operation; returns an error if it must fail. */
  readonly begin: (operation: DriveOperation) => Error | undefined;
  /** Completes an operation later; `ended` is an error if the process has ended since. */
  readonly end: (operation: DriveOperation, done: (ended: Error | undefined) => void) => void;
}

/** A file system that stops working when its process has ended. */
export class SimulatedFileSystem implements FileSystem {
  readonly #drive: DriveAccess;

  constructor(drive: DriveAccess) {
    this.#drive = drive;
  }

  /** See {@link FileSystem.open}. */
  open(path: string, mode: 'create' | 'existing'): Promise<FileHandle> {
    return operate(this.#drive, 'open', () => {
      const { folder, name } = this.#drive.contents.locate(path);
      let file = folder.find(name);
      if (mode === 'existing' && file === undefined) throw driveError('ENOENT', path);
      if (mode === 'create' && file !== undefined) throw driveError('EEXIST', path);
      if (file === undefined) {
        file = new DriveFile();
        folder.change({ type: 'create', name, file });
      }
      return new SimulatedFileHandle(this.#drive, file);
    });
  }

  /** See {@link FileSystem.list}. */
  list(path: string): Promise<readonly string[]> {
    return operate(this.#drive, 'list', () => this.#drive.contents.list(path));
  }

  /** See {@link FileSystem.makeDirectory}. */
  makeDirectory(path: string): Promise<void> {
    return operate(this.#drive, 'makeDirectory', () => this.#drive.contents.makeFolder(path));
  }

  /** See {@link FileSystem.rename}. */
  rename(from: string, to: string): Promise<void> {
    return operate(this.#drive, 'rename', () => {
      const source = this.#drive.contents.locate(from);
      const target = this.#drive.contents.locate(to);
      if (source.folder !== target.folder) throw driveError('EXDEV', to);
      const file = source.folder.find(source.name);
      if (file === undefined) throw driveError('ENOENT', from);
      source.folder.change({ type: 'rename', from: source.name, to: target.name, file });
    });
  }

  /** See {@link FileSystem.remove}. */
  remove(path: string): Promise<void> {
    return operate(this.#drive, 'remove', () => {
      const { folder, name } = this.#drive.contents.locate(path);
      if (folder.find(name) !== undefined) folder.change({ type: 'remove', name });
    });
  }

  /** See {@link FileSystem.syncDirectory}. */
  syncDirectory(path: string): Promise<void> {
    const { contents } = this.#drive;
    const changed = contents.find(path)?.changed ?? 0;
    return operate(this.#drive, 'syncDirectory', () => contents.folder(path).sync(changed));
  }
}

class SimulatedFileHandle implements FileHandle {
  readonly #drive: DriveAccess;
  readonly #file: DriveFile;
  #isClosed = false;

  constructor(drive: DriveAccess, file: DriveFile) {
    this.#drive = drive;
    this.#file = file;
  }

  write(bytes: readonly Uint8Array[], position: number): Promise<void> {
    let refused = this.#begin('write');
    const { random, blockBytes } = this.#drive;
    let offset = position;
    for (const part of bytes) {
      if (this.#isClosed) break;
      // Overwriting in place needs no free space.
      const growth = offset + part.length - this.#file.length;
      if (refused === undefined && growth > 0 && growth > this.#drive.space())
        refused = driveError('ENOSPC', 'write');
      // Apply the write before its promise settles, so that a crash in between can keep any part of it.
      if (refused === undefined) this.#file.write(offset, part);
      else if (isPlatform(refused)) {
        const drawn = random.integer(0, part.length + 1);
        // File systems allocate whole blocks, so the written part ends at a block boundary.
        this.#file.write(offset, part.subarray(0, wholeBlocks(offset, drawn, part.length, blockBytes)));
      }
      if (refused !== undefined) break;
      offset += part.length;
    }
    return settle(this.#drive, 'write', refused, () => undefined);
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return settle(this.#drive, 'read', this.#begin('read'), () => this.#file.read(position, length));
  }

  size(): Promise<number> {
    return settle(this.#drive, 'size', this.#begin('size'), () => this.#file.length);
  }

  truncate(length: number): Promise<void> {
    const refused = this.#begin('truncate');
    if (refused === undefined) this.#file.truncate(length);
    return settle(this.#drive, 'truncate', refused, () => undefined);
  }

  dataSync(): Promise<void> {
    const refused = this.#begin('dataSync');
    const { changed } = this.#file;
    if (refused !== undefined && isPlatform(refused))
      this.#file.failSync(this.#drive.random, this.#drive.blockBytes);
    return settle(this.#drive, 'dataSync', refused, () => this.#file.sync(changed));
  }

  close(): Promise<void> {
    return settle(this.#drive, 'close', this.#begin('close'), () => {
      this.#isClosed = true;
    });
  }

  #begin(operation: DriveOperation): Error | undefined {
    if (this.#isClosed) return new ClosedHandle('EBADF: the handle is closed');
    return this.#drive.begin(operation);
  }
}

/** The power was lost or the process has ended: all operations fail. */
export class PowerLoss extends Error {}

class ClosedHandle extends Error {}

function isPlatform(error: Error): boolean {
  return !(error instanceof PowerLoss) && !(error instanceof ClosedHandle);
}

function operate<Value>(drive: DriveAccess, operation: DriveOperation, act: () => Value): Promise<Value> {
  return settle(drive, operation, drive.begin(operation), act);
}

function settle<Value>(
  drive: DriveAccess,
  operation: DriveOperation,
  refused: Error | undefined,
  act: () => Value,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    drive.end(operation, (ended) => {
      const failure = refused ?? ended;
      if (failure !== undefined) return reject(failure);
      try {
        resolve(act());
      } catch (error) {
        reject(error);
      }
    });
  });
}
