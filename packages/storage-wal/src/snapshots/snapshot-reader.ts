/**
 * Reads snapshots. The header and trailer of the newest snapshot are read when the storage is opened, and the
 * data is read on demand. Each chunk is verified by its checksum.
 */
import {
  type Bytes,
  type FileHandle,
  type FileSystem,
  InvalidArgumentError,
  isSynodError,
  type LogPosition,
  type SnapshotMeta,
  type SnapshotReader,
} from '@synod/core';
import { openFrame } from '@synod/integrity';
import { StorageCorruptError } from '../errors.js';
import { listIfExists, temporarySuffix, withFile } from '../files/file-operations.js';
import {
  chunkMark,
  chunkOverheadBytes,
  chunkSalt,
  decodeSnapshotHeader,
  readTrailer,
  type SnapshotHeader,
  snapshotFileBytes,
  snapshotFilesDirectory,
  snapshotPath,
  snapshotPosition,
  trailerBytes,
  trailerSalt,
} from './snapshot-format.js';

/** Longer than any header, even with 1023 members with maximum-length ids. */
const headerReadBytes = 1 << 18;

/** Content of a snapshot's header and trailer. */
interface SnapshotEnds {
  /** Its header. */
  readonly header: SnapshotHeader;
  /** The encoded header, from which the salts are derived. */
  readonly headerBytes: Uint8Array;
  /** Total length of all chunks in bytes. */
  readonly bytesTotal: number;
}

/**
 * Reads and checks header, trailer and length of a snapshot's file.
 *
 * @param file - Path of the file. Must match the index and term in the header.
 * @throws {@link StorageCorruptError} when they are damaged or inconsistent.
 */
async function readSnapshotEnds(handle: FileHandle, file: string): Promise<SnapshotEnds> {
  const fileBytes = await handle.size();
  const head = await handle.read(0, Math.min(fileBytes, headerReadBytes));
  const { header, end } = decodeSnapshotHeader(head, file);
  const headerBytes = new Uint8Array(head.subarray(0, end));
  const bytesTotal = await readTrailerAt(handle, file, Math.max(end, fileBytes - trailerBytes), headerBytes);
  const bytesExpected = snapshotFileBytes(end, header.chunkBytes, bytesTotal);
  const fileExpected = snapshotPath(header.meta);
  if (bytesExpected === fileBytes && fileExpected === file) return { header, headerBytes, bytesTotal };
  throw new StorageCorruptError({
    file,
    offset: 0,
    expected: `${fileExpected} with ${bytesExpected} bytes`,
    found: `${fileBytes} bytes`,
  });
}

async function readTrailerAt(
  handle: FileHandle,
  file: string,
  offset: number,
  headerBytes: Uint8Array,
): Promise<number> {
  const bytes = await handle.read(offset, trailerBytes);
  const opened = openFrame(bytes, 0, { frameBytesMax: trailerBytes, salt: trailerSalt(headerBytes) });
  if (opened.type !== 'whole') {
    const found =
      opened.type === 'damaged' ? `a frame with an invalid ${opened.reason}` : `${bytes.length} bytes`;
    throw new StorageCorruptError({ file, offset, expected: 'the trailer of the snapshot', found });
  }
  return readTrailer(opened.payload);
}

/**
 * Opens a snapshot's file for reading.
 *
 * @param onClosed - Called once, when the reader is closed.
 * @throws {@link StorageCorruptError} when its header or trailer is damaged.
 */
export async function openSnapshotFile(
  fileSystem: FileSystem,
  file: string,
  onClosed?: () => Promise<void>,
): Promise<SnapshotReader> {
  const handle = await fileSystem.open(file, 'existing');
  try {
    return new SnapshotFileReader({ handle, file, ends: await readSnapshotEnds(handle, file), onClosed });
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** Number of bytes that {@link verifySnapshot} reads at a time. */
const verifyBytes = 1 << 20;

/** Reads a whole snapshot, and returns its first damage, if any. */
export async function verifySnapshot(
  fileSystem: FileSystem,
  file: string,
): Promise<StorageCorruptError | undefined> {
  let reader: SnapshotReader | undefined;
  try {
    reader = await openSnapshotFile(fileSystem, file);
    for (let offset = 0; offset < reader.bytesTotal; offset += verifyBytes)
      await reader.read(offset, verifyBytes);
    return undefined;
  } catch (error) {
    if (error instanceof StorageCorruptError) return error;
    // A trailer with a valid checksum but impossible content counts as damage too.
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    return new StorageCorruptError({
      file,
      offset: 0,
      expected: 'a complete snapshot',
      found: error.message,
    });
  } finally {
    await reader?.close();
  }
}

interface OpenSnapshot {
  readonly handle: FileHandle;
  readonly file: string;
  readonly ends: SnapshotEnds;
  readonly onClosed: (() => Promise<void>) | undefined;
}

/** Reads the bytes of one snapshot. */
class SnapshotFileReader implements SnapshotReader {
  readonly meta: SnapshotMeta;
  readonly bytesTotal: number;
  readonly #init: OpenSnapshot;
  #closed = false;

  constructor(init: OpenSnapshot) {
    this.#init = init;
    this.meta = init.ends.header.meta;
    this.bytesTotal = init.ends.bytesTotal;
  }

  /** See {@link SnapshotReader.read}. */
  async read(offset: number, length: number): Promise<Bytes> {
    if (this.#closed)
      throw new InvalidArgumentError('this snapshot reader is closed: open the snapshot again');
    if (!Number.isSafeInteger(offset) || offset < 0)
      throw new InvalidArgumentError(`offset is ${offset}: it must be an integer, 0 or greater`);
    if (!Number.isSafeInteger(length) || length < 0)
      throw new InvalidArgumentError(`length is ${length}: it must be an integer, 0 or greater`);
    const end = Math.min(offset + length, this.bytesTotal);
    if (offset >= end) return new Uint8Array(0);
    const { chunkBytes } = this.#init.ends.header;
    const first = Math.floor(offset / chunkBytes);
    const last = Math.floor((end - 1) / chunkBytes);
    if (first === last)
      return (await this.#readChunk(first)).subarray(offset - first * chunkBytes, end - first * chunkBytes);
    const bytes = new Uint8Array(end - offset);
    for (let number = first; number <= last; number++) {
      const chunk = await this.#readChunk(number);
      const start = number * chunkBytes;
      const part = chunk.subarray(Math.max(0, offset - start), end - start);
      bytes.set(part, Math.max(0, start - offset));
    }
    return bytes;
  }

  /** See {@link SnapshotReader.close}. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#init.handle.close();
    await this.#init.onClosed?.();
  }

  async #readChunk(number: number): Promise<Bytes> {
    const { handle, file, ends } = this.#init;
    const { chunkBytes } = ends.header;
    const length = Math.min(chunkBytes, this.bytesTotal - number * chunkBytes) + chunkOverheadBytes;
    const position = ends.headerBytes.length + number * (chunkBytes + chunkOverheadBytes);
    const bytes = await handle.read(position, length);
    const opened = openFrame(bytes, 0, { frameBytesMax: length, salt: chunkSalt(ends.headerBytes, number) });
    if (opened.type === 'whole' && opened.end === length && opened.payload[0] === chunkMark)
      return opened.payload.subarray(1);
    const found =
      opened.type === 'damaged'
        ? `a frame with an invalid ${opened.reason}`
        : `${bytes.length} bytes of other data`;
    throw new StorageCorruptError({
      file,
      offset: position,
      expected: `chunk ${number} of the snapshot`,
      found,
    });
  }
}

/** Content of the snapshot directory. */
export interface RecoveredSnapshots {
  /** The newest snapshot, if there is one. */
  readonly newest: SnapshotMeta | undefined;
  /** Paths of files that are no longer needed. */
  readonly leftovers: readonly string[];
}

/**
 * Finds the newest snapshot and checks its header and trailer. A snapshot file gets its final name only when
 * it is durable, so damage cannot come from a torn write. Damage is an error: using an older snapshot instead would
 * silently lose the changes made between the two snapshots.
 *
 * @throws {@link StorageCorruptError} when one is damaged.
 */
export async function recoverSnapshots(fileSystem: FileSystem): Promise<RecoveredSnapshots> {
  const { newest, older, unfinished } = await listSnapshots(fileSystem);
  const leftovers = [...unfinished, ...older.map(snapshotPath)];
  if (newest === undefined) return { newest, leftovers };
  const file = snapshotPath(newest);
  const { header } = await withFile(fileSystem, file, 'existing', (handle) => readSnapshotEnds(handle, file));
  return { newest: header.meta, leftovers };
}

/** The snapshot files of a storage. */
interface SnapshotFiles {
  readonly newest: LogPosition | undefined;
  /** Oldest first. */
  readonly older: readonly LogPosition[];
  /** Paths of temporary files. */
  readonly unfinished: readonly string[];
}

/** Lists the snapshot files without reading them. */
export async function listSnapshots(fileSystem: FileSystem): Promise<SnapshotFiles> {
  const names = await listIfExists(fileSystem, snapshotFilesDirectory);
  const unfinished = names
    .filter((file) => file.endsWith(temporarySuffix))
    .map((file) => `${snapshotFilesDirectory}/${file}`);
  const positions = names
    .flatMap((file) => snapshotPosition(file) ?? [])
    .sort((left, right) => left.index - right.index || left.term - right.term);
  return { newest: positions.at(-1), older: positions.slice(0, -1), unfinished };
}

/**
 * Checks that there is no gap between the snapshot and the log.
 *
 * @param discarded - Position up to which the log was discarded.
 * @throws {@link StorageCorruptError} when entries in between are lost.
 */
export function checkCovered(discarded: LogPosition, newest: LogPosition | undefined): void {
  if (discarded.index <= (newest?.index ?? 0)) return;
  throw new StorageCorruptError({
    file: snapshotFilesDirectory,
    offset: 0,
    expected: `a snapshot through index ${discarded.index} or later, because the log before it was discarded`,
    found: newest === undefined ? 'no snapshot' : `a newest snapshot through index ${newest.index}`,
  });
}
