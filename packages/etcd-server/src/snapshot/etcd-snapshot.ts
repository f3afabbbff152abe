/** The snapshot format of `etcdctl snapshot save`: a bbolt file followed by its SHA-256. */
import { createHash } from 'node:crypto';
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import { DecodeError, SynodError } from '@synod/core';
import { KvStateMachine, widestKvLimits } from '@synod/kv';
import { BboltReader, type ByteFile } from './bbolt-reader.js';
import { bboltFile } from './bbolt-writer.js';
import { bucketsOf, contentsOf } from './etcd-buckets.js';

/** A snapshot that is being produced. */
export interface EtcdSnapshot {
  /** Size without the checksum, in bytes. */
  readonly bytes: number;
  /** The content; can be iterated once. The last chunk is the checksum. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** A snapshot or data directory of etcd cannot be used. The code is `ETCD_DATA_UNUSABLE`. */
export class EtcdSnapshotError extends SynodError {
  /**
   * @param path - The file or directory.
   * @param cause - The reason.
   */
  constructor(path: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super({ code: 'ETCD_DATA_UNUSABLE', message: `cannot use ${path}: ${reason}`, cause });
  }
}

const checksumBytes = 32;
/** A database's size is a multiple of this value. The remainder of a file's size shows whether it has a checksum. */
const sectorBytes = 512;

/**
 * Produces a snapshot from which etcd can start: keys with their history, leases, users and roles. It contains the
 * state at the time of the call. The work is done in short steps, between which the store can apply commands.
 *
 * @param machine - The store.
 * @param signal - Stops the work.
 */
export async function createEtcdSnapshot(
  machine: KvStateMachine,
  signal?: AbortSignal,
): Promise<EtcdSnapshot> {
  const { bytes, chunks } = await bboltFile(bucketsOf(machine), signal);
  return { bytes, chunks: withChecksum(chunks) };
}

async function* withChecksum(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/**
 * Loads a snapshot of etcd into a new store. Blocks the event loop while it loads.
 *
 * @param path - A file from `etcdctl snapshot save`.
 * @throws {@link EtcdSnapshotError} when the file is missing or damaged, or has no checksum.
 */
export function readEtcdSnapshot(path: string): Promise<KvStateMachine> {
  return withFile(path, async (file) => {
    if (file.size < sectorBytes || file.size % sectorBytes !== checksumBytes)
      throw new DecodeError(
        'it does not end with a checksum, so it is incomplete or not a snapshot: create one with etcdctl snapshot save',
      );
    const size = file.size - checksumBytes;
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(path, { end: size - 1 })) hash.update(chunk);
    if (!hash.digest().equals(file.read(size, checksumBytes)))
      throw new DecodeError('its checksum does not match, so it is damaged');
    return loadDatabase(file);
  });
}

/** Loads a bbolt file of etcd into a new store. */
export function loadDatabase(file: ByteFile): KvStateMachine {
  const machine = new KvStateMachine(widestKvLimits);
  machine.load(contentsOf(new BboltReader(file)));
  return machine;
}

/** Runs a function on an open file, and reports every failure as an {@link EtcdSnapshotError}. */
export async function withFile<Result>(
  path: string,
  use: (file: ByteFile) => Result | Promise<Result>,
): Promise<Result> {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, 'r');
    return await use(byteFileOf(descriptor));
  } catch (error) {
    throw new EtcdSnapshotError(path, error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function byteFileOf(descriptor: number): ByteFile {
  const { size } = fstatSync(descriptor);
  return {
    size,
    read(offset, length) {
      const bytes = offset + length <= size ? Buffer.allocUnsafe(length) : undefined;
      if (bytes !== undefined && readSync(descriptor, bytes, 0, length, offset) === length) return bytes;
      throw new DecodeError(`it has ${size} bytes, but its content needs at least ${offset + length}`);
    },
  };
}
