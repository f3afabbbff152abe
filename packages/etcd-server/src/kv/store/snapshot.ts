/**
 * Snapshot format, version 4: an eight-byte format name, a one-byte format version, then records. Each record is
 * preceded by its length (32 bits, not counting the length field itself) and begins with its kind. The records come in
 * this order: the header; the commands that set up leases, metadata and alarms; the key versions (ordered by revision);
 * and an end record with the digest of the state. The digest covers the hash of each key version, which the store has
 * kept, so writing a snapshot does not read the values.
 *
 * The numeric codes in this file are stored on disk: add new ones, but never change existing ones.
 */
import {
  ByteReader,
  type Bytes,
  ByteWriter,
  compareBytes,
  DecodeError,
  encodeUtf8,
  type Fingerprint,
  type Steps,
} from '@synod/core';
import { isStepFull } from '@synod/core/toolkit';
import { readKeyValue } from '../key-value.js';
import { kvLimits } from '../limits.js';
import { type VersionRun, versionRecordKind, versionsOf } from '../versions/segment.js';
import type { KeyValueStore } from './key-value-store.js';
import type { GrantedLease } from './lease-table.js';
import { hashOf, StateDigest } from './state-digest.js';
import { type KvContents, StoreBuilder, setupRecords } from './store-builder.js';

/** The whole state of a store at one moment. */
export interface State extends Required<Omit<KvContents, 'versions'>> {
  readonly leases: readonly GrantedLease[];
  readonly metadataVersion: number;
  readonly keyCount: number;
  /** In the order of their revisions. */
  readonly versions: Iterable<VersionRun>;
}

/** First bytes of every snapshot. */
const snapshotName = encodeUtf8('synod-kv');

/** The byte after the name. */
const snapshotFormat = 4;

/** First byte of every record. */
const recordKinds = { header: 1, end: 4, setup: 5, version: versionRecordKind } as const;

/** Shorter parts of a snapshot are joined, and longer ones are split. */
const chunkBytesMin = 16 * 1024;
const chunkBytesMax = 64 * 1024;

/** Returns the digest of a state: equal for equal states on any node. Reads the whole state. */
export function* digestOf(state: State): Steps<Fingerprint> {
  const digest = new StateDigest();
  for (const number of headerNumbers(state)) digest.number(number);
  for (const body of setupRecords(state)) {
    digest.bytes(body);
    if (isStepFull(body.length)) yield;
  }
  for (const encoded of versionsOf(state.versions)) {
    digest.word(hashOf(encoded));
    if (isStepFull(encoded.length)) yield;
  }
  return digest.digest();
}

/** Encodes a state as a snapshot, in chunks of at most 64 KiB. Large runs of versions are not copied. */
export function* snapshotOf(state: State): Generator<Bytes> {
  const writer = new ByteWriter();
  const digest = new StateDigest();
  writer.raw(snapshotName);
  writer.u8(snapshotFormat);

  let start = begin(writer, recordKinds.header);
  for (const number of headerNumbers(state)) {
    writer.varint(number);
    digest.number(number);
  }
  finish(writer, start);

  for (const body of setupRecords(state)) {
    start = begin(writer, recordKinds.setup);
    writer.raw(body);
    digest.bytes(body);
    finish(writer, start);
    if (writer.length >= chunkBytesMin) yield* flush(writer);
  }
  for (const { records, hashes } of state.versions) {
    for (const hash of hashes) digest.word(hash);
    const isLarge = records.length >= chunkBytesMin;
    if (!isLarge) writer.raw(records);
    if (isLarge || writer.length >= chunkBytesMin) yield* flush(writer);
    if (isLarge) yield* chunksOf(records as Bytes);
  }
  start = begin(writer, recordKinds.end);
  writer.string(digest.digest());
  finish(writer, start);
  yield* flush(writer);
}

function* flush(writer: ByteWriter): Generator<Bytes> {
  yield* chunksOf(writer.copy());
  writer.clear();
}

function* chunksOf(bytes: Bytes): Generator<Bytes> {
  for (let start = 0; start < bytes.length; start += chunkBytesMax)
    yield bytes.subarray(start, start + chunkBytesMax);
}

function headerNumbers(state: State): readonly number[] {
  return [state.revision, state.keyCount, state.compactRevision, state.metadataVersion];
}

function begin(writer: ByteWriter, kind: number): number {
  const start = writer.length;
  writer.u32(0);
  writer.u8(kind);
  return start;
}

function finish(writer: ByteWriter, start: number): void {
  writer.patchU32(start, writer.length - start - 4);
}

/** Maximum length of a record. It allows for the largest key and value, plus the numeric fields. */
const recordBytesMax = kvLimits.requestBytesMax + 2 * kvLimits.keyBytesMax;

/** Decodes a snapshot incrementally, from chunks of any size, into a new state. The input is not trusted. */
export class SnapshotReader {
  readonly #store: KeyValueStore;
  readonly #builder: StoreBuilder;
  readonly #digest = new StateDigest();
  #pending = new Uint8Array(0);
  #begin = 0;
  #end = 0;
  #header = { revision: 0, keyCount: 0, compactRevision: 0, metadataVersion: 0 };
  #state: 'name' | 'header' | 'body' | 'end' | 'failed' = 'name';

  /** The store must be empty. */
  constructor(store: KeyValueStore) {
    this.#store = store;
    this.#builder = new StoreBuilder(store);
  }

  /** Processes the next bytes; they are not kept. */
  write(chunk: Uint8Array): void {
    if (this.#state === 'failed')
      throw new DecodeError('the snapshot is damaged: an earlier part could not be decoded');
    this.#append(chunk);
    try {
      for (let record = this.#next(); record !== undefined; record = this.#next()) this.#take(record);
    } catch (error) {
      this.#state = 'failed';
      throw error;
    }
  }

  /** Returns the store after all bytes were processed. */
  finish(): KeyValueStore {
    if (this.#state === 'failed')
      throw new DecodeError('the snapshot is damaged: an earlier part could not be decoded');
    if (this.#state !== 'end') throw new DecodeError('the snapshot is truncated: its end record is missing');
    return this.#store;
  }

  #append(chunk: Uint8Array): void {
    const unread = this.#end - this.#begin;
    if (this.#end + chunk.length > this.#pending.length) {
      const needed = unread + chunk.length;
      // Allocate according to the bytes received, not according to a length field, which may be wrong.
      const buffer = needed > this.#pending.length ? new Uint8Array(needed * 2) : this.#pending;
      buffer.set(this.#pending.subarray(this.#begin, this.#end));
      this.#pending = buffer;
      this.#begin = 0;
      this.#end = unread;
    }
    this.#pending.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  // Returns the next complete record without its length prefix, as a view that is valid until the next write.
  #next(): Bytes | undefined {
    const unread = this.#end - this.#begin;
    if (this.#state === 'end') {
      if (unread > 0) throw new DecodeError(`${unread} bytes follow the end of the snapshot`);
      return undefined;
    }
    if (this.#state === 'name') return this.#advance(unread, 0, snapshotName.length + 1);
    if (unread < 4) return undefined;
    const length = new ByteReader(this.#pending.subarray(this.#begin, this.#begin + 4)).u32();
    if (length > recordBytesMax)
      throw new DecodeError(`a record has ${length} bytes: at most ${recordBytesMax} are allowed`);
    return this.#advance(unread, 4, length);
  }

  #advance(unread: number, skipped: number, length: number): Bytes | undefined {
    if (unread < skipped + length) return undefined;
    const start = this.#begin + skipped;
    this.#begin = start + length;
    return this.#pending.subarray(start, this.#begin);
  }

  #take(record: Uint8Array): void {
    const reader = new ByteReader(record);
    if (this.#state === 'name') this.#takeName(reader);
    else if (this.#state === 'header') this.#takeHeader(reader);
    else if (record[0] === recordKinds.end) this.#takeEnd(reader);
    else if (record[0] === recordKinds.setup) this.#takeSetup(reader);
    else this.#takeVersion(reader);
    reader.end();
  }

  #takeName(reader: ByteReader): void {
    if (compareBytes(reader.raw(snapshotName.length), snapshotName) !== 0) {
      throw new DecodeError('this is not a snapshot of a key-value store');
    }
    const format = reader.u8();
    if (format !== snapshotFormat) {
      const writer = format < snapshotFormat ? 'a version from before the first release' : 'a later release';
      throw new DecodeError(
        `the store's snapshot has format ${format}, but this release reads only format ${snapshotFormat}: it was written by ${writer}`,
      );
    }
    this.#state = 'header';
  }

  #takeHeader(reader: ByteReader): void {
    expectKind(reader, recordKinds.header);
    const number = () => {
      const value = reader.varint();
      this.#digest.number(value);
      return value;
    };
    this.#header = {
      revision: number(),
      keyCount: number(),
      compactRevision: number(),
      metadataVersion: number(),
    };
    this.#state = 'body';
  }

  #takeSetup(reader: ByteReader): void {
    const body = bodyOf(reader, recordKinds.setup);
    this.#digest.bytes(body);
    this.#builder.setUp(body);
  }

  #takeVersion(reader: ByteReader): void {
    const body = bodyOf(reader, recordKinds.version);
    this.#digest.word(hashOf(body));
    const version = new ByteReader(body);
    this.#builder.add(readKeyValue(version));
    version.end();
  }

  #takeEnd(reader: ByteReader): void {
    expectKind(reader, recordKinds.end);
    const stored = reader.string();
    const actual = this.#digest.digest();
    if (stored !== actual)
      throw new DecodeError(
        `the digest in the snapshot is ${stored}, but the digest of its state is ${actual}`,
      );
    const { revision, keyCount, compactRevision, metadataVersion } = this.#header;
    this.#builder.finish(revision, compactRevision);
    this.#store.metadata.version = metadataVersion;
    const { size } = this.#store.keys;
    if (size !== keyCount)
      throw new DecodeError(`the snapshot has ${size} keys, but its header announces ${keyCount}`);
    this.#state = 'end';
  }
}

function bodyOf(reader: ByteReader, kind: number): Bytes {
  expectKind(reader, kind);
  return reader.raw(reader.remaining);
}

function expectKind(reader: ByteReader, kind: number): void {
  const actual = reader.u8();
  if (actual !== kind) throw new DecodeError(`record kind is ${actual}, but ${kind} is expected`);
}
