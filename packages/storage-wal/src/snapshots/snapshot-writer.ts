/** Writes one snapshot to a temporary file, chunk by chunk, and renames the file once it is durable. */
import {
  ByteWriter,
  type FileHandle,
  type FileSystem,
  InvalidArgumentError,
  type SnapshotWriter,
} from '@synod/core';
import { beginFrame, endFrame } from '@synod/integrity';
import { isOutOfSpace, SnapshotFailedError } from '../errors.js';
import { directoryOf } from '../files/file-operations.js';
import {
  chunkMark,
  chunkOverheadBytes,
  chunkSalt,
  encodeSnapshotHeader,
  type SnapshotHeader,
  trailerSalt,
  writeTrailer,
} from './snapshot-format.js';

/** Options of a {@link SnapshotFileWriter}. */
export interface SnapshotFileWriterInit {
  /** File system of the storage. */
  readonly fileSystem: FileSystem;
  /** The empty file. */
  readonly file: FileHandle;
  /** Temporary path during writing. */
  readonly temporaryPath: string;
  /** Final path. */
  readonly path: string;
  /** Content of the header. */
  readonly header: SnapshotHeader;
  /** Releases reserved space when the disk is full; resolves to `true` if any space was released. */
  readonly releaseSpace: () => Promise<boolean>;
  /** Calls `rename`, which gives the durable file its final name, unless a newer snapshot is stored by then. */
  readonly publish: (fileBytes: number, rename: () => Promise<void>) => Promise<void>;
  /** Called when the file was closed, whether or not the snapshot was stored. */
  readonly onClosed: () => void;
}

/**
 * Number of written bytes after which the file is synced. A sync of the log may have to wait for a sync of the snapshot
 * file, so a single sync at the end of a large snapshot would delay commands.
 */
const unsyncedBytesMax = 2 * 1024 * 1024;

/** Writes the bytes of one snapshot. */
export class SnapshotFileWriter implements SnapshotWriter {
  readonly #init: SnapshotFileWriterInit;
  readonly #headerBytes: Uint8Array;
  readonly #chunk: ByteWriter;
  /** The complete chunks that are not written yet. */
  readonly #unwritten = new ByteWriter();
  #position = 0;
  #syncedPosition = 0;
  #bytesTotal = 0;
  #chunks = 0;
  #inChunk = 0;
  #state: 'open' | 'busy' | 'closed' = 'open';

  /** @param init - Files, header and callbacks. */
  constructor(init: SnapshotFileWriterInit) {
    this.#init = init;
    this.#headerBytes = encodeSnapshotHeader(init.header);
    this.#chunk = new ByteWriter(init.header.chunkBytes + chunkOverheadBytes);
    this.#beginChunk();
  }

  write(chunk: Uint8Array): Promise<void> {
    return this.#runExclusively('writing a snapshot', async () => {
      // Normally each piece of `chunk` is written separately, so that the log can save its entries in between. A large
      // `chunk` is written in one call, because the snapshot would fall behind if each piece had to wait for the log.
      const isOneWrite = chunk.length >= unsyncedBytesMax;
      let written = 0;
      while (written < chunk.length) {
        const part = chunk.subarray(written, written + this.#init.header.chunkBytes - this.#inChunk);
        this.#chunk.raw(part);
        this.#inChunk += part.length;
        written += part.length;
        if (this.#inChunk === this.#init.header.chunkBytes) this.#endChunk();
        if (!isOneWrite || written === chunk.length) await this.#flush();
      }
    });
  }

  async commit(): Promise<void> {
    const { file, publish } = this.#init;
    await this.#runExclusively('completing a snapshot', async () => {
      if (this.#inChunk > 0) this.#endChunk();
      await this.#flush();
      this.#chunk.clear();
      beginFrame(this.#chunk);
      writeTrailer(this.#chunk, this.#bytesTotal);
      endFrame(this.#chunk, 0, trailerSalt(this.#headerBytes));
      await this.#put(this.#chunk.view());
      await file.dataSync();
      await publish(this.#position, () => this.#rename());
    });
    if (this.#state === 'closed') this.#init.onClosed();
    else await this.abort();
  }

  async abort(): Promise<void> {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    const { fileSystem, file, temporaryPath, onClosed } = this.#init;
    onClosed();
    // The snapshot is aborted anyway, so errors do not matter.
    await file.close().catch(() => undefined);
    // If deleting the file fails, it is deleted when the storage is next opened.
    await fileSystem.remove(temporaryPath).catch(() => undefined);
  }

  async #rename(): Promise<void> {
    const { fileSystem, file, temporaryPath, path } = this.#init;
    await file.close();
    await fileSystem.rename(temporaryPath, path);
    await fileSystem.syncDirectory(directoryOf(path));
    this.#state = 'closed';
  }

  async #runExclusively(what: string, work: () => Promise<void>): Promise<void> {
    if (this.#state === 'closed')
      throw new InvalidArgumentError(`${what}: this snapshot is already committed or aborted`);
    if (this.#state === 'busy')
      throw new InvalidArgumentError(`${what}: wait until the previous call has finished`);
    this.#state = 'busy';
    try {
      await work();
    } catch (error) {
      this.#state = 'open';
      await this.abort();
      throw new SnapshotFailedError(`${what} to ${this.#init.path}`, error);
    }
    if (this.#state === 'busy') this.#state = 'open';
  }

  #beginChunk(): void {
    this.#inChunk = 0;
    this.#chunk.clear();
    beginFrame(this.#chunk);
    this.#chunk.u8(chunkMark);
  }

  #endChunk(): void {
    endFrame(this.#chunk, 0, chunkSalt(this.#headerBytes, this.#chunks));
    this.#unwritten.raw(this.#chunk.view());
    this.#bytesTotal += this.#inChunk;
    this.#chunks++;
    this.#beginChunk();
  }

  async #flush(): Promise<void> {
    if (this.#unwritten.length === 0) return;
    await this.#put(this.#unwritten.view());
    this.#unwritten.clear();
    if (this.#position - this.#syncedPosition < unsyncedBytesMax) return;
    await this.#init.file.dataSync();
    this.#syncedPosition = this.#position;
  }

  async #put(bytes: Uint8Array): Promise<void> {
    const parts = this.#position === 0 ? [this.#headerBytes, bytes] : [bytes];
    try {
      await this.#init.file.write(parts, this.#position);
    } catch (error) {
      // The log can shrink only after a snapshot, so snapshots may use the reserved space too.
      if (!isOutOfSpace(error) || !(await this.#init.releaseSpace())) throw error;
      await this.#init.file.write(parts, this.#position);
    }
    for (const part of parts) this.#position += part.length;
  }
}
