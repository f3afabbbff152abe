/**
 * Data model of the store: versions of keys, with the same revisions as in etcd (mvccpb.KeyValue). Also their
 * encoding, which commands, the version log and snapshots share.
 */
import { type ByteReader, type Bytes, type ByteWriter, DecodeError, InvalidArgumentError } from '@synod/core';

/** Bytes given by a caller. A string is encoded as UTF-8. */
export type ByteSource = Uint8Array | string;

/**
 * A key with its value, revisions and version. Immutable: a later put creates a new object.
 *
 * @remarks The byte arrays are shared with the store: do not modify them. They are views into blocks of 64 KiB,
 * so copy any array that you keep for a long time.
 */
export interface KeyValue {
  /** The key: at least 1 byte. */
  readonly key: Bytes;
  /** The value; may be empty. Also empty in the result of a `keysOnly` range. */
  readonly value: Bytes;
  /** Revision at which the key was created, or created again after a deletion. */
  readonly createRevision: number;
  /** Revision of the last put of the key. */
  readonly modRevision: number;
  /** Number of puts since the creation: 1 for a new key. 0 for a tombstone, which records a deletion in the history. */
  readonly version: number;
  /** Lease that the key is attached to: a signed 64-bit integer, 0 for none. */
  readonly lease: bigint;
}

/** A change of one key, as reported to {@link KvListener.onChange}. A key changes at most once per revision. */
export type Change = PutChange | DeleteChange;

/** A key was created or updated. */
export interface PutChange {
  readonly type: 'put';
  /** The key after the change; its `modRevision` is the revision of the change. */
  readonly kv: KeyValue;
  /** The key before the change; `undefined` if the key did not exist, or if its previous version was compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** A key was deleted. */
export interface DeleteChange {
  readonly type: 'delete';
  /** The key. */
  readonly key: Bytes;
  /** The key before its deletion; `undefined` if that version is compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** The changes of one revision. */
export interface RevisionChanges {
  /** The revision. */
  readonly revision: number;
  /** At least one change, in the order of the operations. */
  readonly changes: readonly Change[];
}

/** Writes a key with its value, revisions, version and lease. */
export function writeKeyValue(writer: ByteWriter, kv: KeyValue): void {
  writer.bytes(kv.key);
  writer.varint(kv.createRevision);
  writer.varint(kv.modRevision);
  writer.varint(kv.version);
  writeLease(writer, kv.lease);
  writer.bytes(kv.value);
}

/** Reads a key that {@link writeKeyValue} wrote. Key and value are views into the input. */
export function readKeyValue(reader: ByteReader): KeyValue {
  const key = reader.bytes();
  const createRevision = reader.varint();
  const modRevision = reader.varint();
  const version = reader.varint();
  const lease = readLease(reader);
  return { key, value: reader.bytes(), createRevision, modRevision, version, lease };
}

/** Writes a lease id in two's complement. Throws InvalidArgumentError unless it is a signed 64-bit bigint. */
export function writeLease(writer: ByteWriter, id: bigint): void {
  if (id === 0n) writer.u8(0);
  else if (typeof id === 'bigint' && BigInt.asIntN(64, id) === id)
    writeUint64(writer, BigInt.asUintN(64, id));
  else throw new InvalidArgumentError(`lease is ${String(id)}: it must be a bigint from -2^63 to 2^63 - 1`);
}

/** Reads an id that {@link writeLease} wrote. */
export function readLease(reader: ByteReader): bigint {
  const id = readUint64(reader);
  return id === 0n ? id : BigInt.asIntN(64, id);
}

/** Writes an unsigned 64-bit integer as a varint. */
export function writeUint64(writer: ByteWriter, value: bigint): void {
  let rest = value;
  for (; rest >= 0x80n; rest >>= 7n) writer.u8(Number(rest & 0x7fn) | 0x80);
  writer.u8(Number(rest));
}

/** Reads an integer that {@link writeUint64} wrote. */
export function readUint64(reader: ByteReader): bigint {
  let byte = reader.u8();
  if (byte === 0) return 0n;
  let value = BigInt(byte & 0x7f);
  for (let shift = 7n; byte >= 0x80; shift += 7n) {
    byte = reader.u8();
    if (byte === 0 || (shift === 63n && byte > 1)) throw new DecodeError('a 64-bit varint is too long');
    value |= BigInt(byte & 0x7f) << shift;
  }
  return value;
}
