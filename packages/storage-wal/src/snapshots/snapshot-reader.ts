/**
 * Reads snapshots. The header and trailer of the newest snapshot are read when the storage is opened, and the
 * data is read on demand. Each chunk is verified by its checksum.
 */
import {
  type Bytes,
  type FileHandle,
  type FileSystem,
  InvalidArgumentError,
  type LogPosition,
  type SnapshotMeta,
  type SnapshotReader,
} from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';
import { openFrame } from '@synod/integrity';
import { StorageCorruptError } from '../errors.js';
import { listIfExists, withFile } from '../files/file-operations.js';
import {
  chunkMark,
  chunkOverheadBytes,
  chunkSalt,
  decodeSnapshotHeader,
  readTrailer,
  snapshotFileBytes,
  snapshotFilesDirectory,
  snapshotPath,
  snapshotPosition,
  trailerBytes,
  trailerMark,
  trailerSalt,
} from './snapshot-format.js';

/** Longer than any header, even with 1023 members with maximum-length ids. */
const headerReadBytes = 1 << 18;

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
): Promise<SnapshotReader & AsyncDisposable> {
  const handle = await fileSystem.open(file, 'existing');
  try {
    return await readerOf(handle, file, onClosed);
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** Checks the header, the trailer and the length of a file. Its path must match the index and term in the header. */
async function readerOf(
  handle: FileHandle,
  file: string,
  onClosed?: () => Promise<void>,
): Promise<SnapshotReader & AsyncDisposable> {
  const fileBytes = await handle.size();
  const head = await handle.read(0, Math.min(fileBytes, headerReadBytes));
  const { header, end: headerEnd } = decodeSnapshotHeader(head, file);
  const { meta, chunkBytes } = header;
  // The salts of all frames are derived from the encoded header.
  const headerBytes = new Uint8Array(head.subarray(0, headerEnd));
  const readFrame = async (offset: number, length: number, salt: number, mark: number, expected: string) => {
    const bytes = await handle.read(offset, length);
    const opened = openFrame(bytes, 0, { frameBytesMax: length, salt });
    if (opened.type === 'whole' && opened.end === length && opened.payload[0] === mark)
      return opened.payload.subarray(1);
    const found =
      opened.type === 'damaged'
        ? `a frame with an invalid ${opened.reason}`
        : `${bytes.length} bytes of other data`;
    throw new StorageCorruptError(file, offset, `${expected} of the snapshot`, found);
  };
  const trailerAt = Math.max(headerEnd, fileBytes - trailerBytes);
  const bytesTotal = readTrailer(
    await readFrame(trailerAt, trailerBytes, trailerSalt(headerBytes), trailerMark, 'the trailer'),
  );
  const bytesExpected = snapshotFileBytes(headerEnd, chunkBytes, bytesTotal);
  if (bytesExpected !== fileBytes || snapshotPath(meta) !== file) {
    const expected = `${snapshotPath(meta)} with ${bytesExpected} bytes`;
    throw new StorageCorruptError(file, 0, expected, `${fileBytes} bytes`);
  }
  const readChunk = (number: number): Promise<Bytes> => {
    const length = Math.min(chunkBytes, bytesTotal - number * chunkBytes) + chunkOverheadBytes;
    const offset = headerEnd + number * (chunkBytes + chunkOverheadBytes);
    return readFrame(offset, length, chunkSalt(headerBytes, number), chunkMark, `chunk ${number}`);
  };
  let isClosed = false;
  const close = async () => {
    if (isClosed) return;
    isClosed = true;
    await handle.close();
    await onClosed?.();
  };
  return {
    meta,
    bytesTotal,
    async read(offset, length) {
      if (isClosed) throw new InvalidArgumentError('this snapshot reader is closed: open the snapshot again');
      const end = Math.min(parseInteger(offset, 'offset', 0) + parseInteger(length, 'length', 0), bytesTotal);
      if (offset >= end) return new Uint8Array(0);
      const first = Math.floor(offset / chunkBytes);
      const last = Math.floor((end - 1) / chunkBytes);
      if (first === last)
        return (await readChunk(first)).subarray(offset - first * chunkBytes, end - first * chunkBytes);
      const bytes = new Uint8Array(end - offset);
      for (let number = first; number <= last; number++) {
        const start = number * chunkBytes;
        const part = (await readChunk(number)).subarray(Math.max(0, offset - start), end - start);
        bytes.set(part, Math.max(0, start - offset));
      }
      return bytes;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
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
    throw error;
  } finally {
    await reader?.close();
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
 * If a crash has left an older snapshot, all chunks of the newest are checked too. The older one is about to be deleted,
 * and could be the only intact one.
 *
 * @throws {@link StorageCorruptError} when a checked part is damaged.
 */
export async function recoverSnapshots(fileSystem: FileSystem): Promise<RecoveredSnapshots> {
  const { newest, older, unfinished } = await listSnapshots(fileSystem);
  const leftovers = [...unfinished, ...older.map(snapshotPath)];
  if (newest === undefined) return { newest, leftovers };
  const file = snapshotPath(newest);
  const damage = older.length > 0 ? await verifySnapshot(fileSystem, file) : undefined;
  if (damage !== undefined) throw damage;
  const { meta } = await withFile(fileSystem, file, 'existing', (handle) => readerOf(handle, file));
  return { newest: meta, leftovers };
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
    .filter((file) => /^\d+-\d+\.snapshot\.\d+\.tmp$/.test(file))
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
  throw new StorageCorruptError(
    snapshotFilesDirectory,
    0,
    `a snapshot through index ${discarded.index} or later, because the log before it was discarded`,
    newest === undefined ? 'no snapshot' : `a newest snapshot through index ${newest.index}`,
  );
}
