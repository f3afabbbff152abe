/**
 * Snapshot format, version 4: an eight-byte format name, a one-byte format version, then records. Each record is
 * preceded by its length (32 bits, not counting the length field itself) and begins with its kind. The records come in
 * this order: the header; the commands that set up leases, metadata and alarms; the key versions (ordered by revision);
 * and an end record with the digest of the state. The digest is computed from the hashes that the store already keeps
 * for all key versions, so the values need not be hashed again.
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
import { isStepFull } from '@synod/node/internal/tasks';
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

/** Pieces of a snapshot below `chunkBytesMin` are joined into one chunk. Pieces above `chunkBytesMax` are split. */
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

/** Encodes a state as a snapshot, in chunks of at most 64 KiB. Large blocks of key versions are not copied. */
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
  /** Bytes received but not yet decoded. Not preallocated from a record's length field, which may be corrupt. */
  readonly #unread = new ByteWriter();
  readonly #decoder: Decoder<KeyValueStore>;
  /** The number of bytes that the decoder needs next, or the finished store. `undefined` after a decoding error. */
  #step: IteratorResult<number, KeyValueStore> | undefined;

  /** The store must be empty. */
  constructor(store: KeyValueStore) {
    this.#decoder = decodeSnapshot(store);
    this.#step = this.#decoder.next();
  }

  /** Processes the next bytes; they are not kept. */
  write(chunk: Uint8Array): void {
    let step = this.#currentStep();
    this.#step = undefined;
    this.#unread.raw(chunk);
    const input = new ByteReader(this.#unread.view());
    while (!step.done && input.remaining >= step.value)
      step = this.#decoder.next(new ByteReader(input.raw(step.value)));
    if (step.done && input.remaining > 0)
      throw new DecodeError(`${input.remaining} bytes follow the end of the snapshot`);
    if (input.position > 0) this.#unread.view().copyWithin(0, input.position);
    this.#unread.truncate(input.remaining);
    this.#step = step;
  }

  /** Returns the store after all bytes were processed. */
  finish(): KeyValueStore {
    const step = this.#currentStep();
    if (step.done) return step.value;
    throw new DecodeError('the snapshot is truncated: its end record is missing');
  }

  #currentStep(): IteratorResult<number, KeyValueStore> {
    if (this.#step !== undefined) return this.#step;
    throw new DecodeError('the snapshot is damaged: an earlier part could not be decoded');
  }
}

/** Yields the number of bytes that it needs next, and is resumed with them. */
type Decoder<Value> = Generator<number, Value, ByteReader>;

function* decodeSnapshot(store: KeyValueStore): Decoder<KeyValueStore> {
  checkFormat(yield snapshotName.length + 1);
  const builder = new StoreBuilder(store);
  const digest = new StateDigest();
  let record = yield lengthOf(yield 4);
  expectKind(record.u8(), recordKinds.header);
  const numbers = [record.varint(), record.varint(), record.varint(), record.varint()] as const;
  record.end();
  for (const number of numbers) digest.number(number);
  for (;;) {
    record = yield lengthOf(yield 4);
    const kind = record.u8();
    if (kind === recordKinds.end) break;
    const body = record.raw(record.remaining);
    if (kind === recordKinds.setup) {
      digest.bytes(body);
      builder.setUp(body);
    } else {
      expectKind(kind, recordKinds.version);
      digest.word(hashOf(body));
      const version = new ByteReader(body);
      builder.add(readKeyValue(version));
      version.end();
    }
  }
  const stored = record.string();
  const actual = digest.digest();
  record.end();
  if (stored !== actual)
    throw new DecodeError(
      `the digest in the snapshot is ${stored}, but the digest of its state is ${actual}`,
    );
  const [revision, keyCount, compactRevision, metadataVersion] = numbers;
  builder.finish(revision, compactRevision);
  store.metadata.version = metadataVersion;
  if (store.keys.size === keyCount) return store;
  throw new DecodeError(`the snapshot has ${store.keys.size} keys, but its header announces ${keyCount}`);
}

function checkFormat(reader: ByteReader): void {
  if (compareBytes(reader.raw(snapshotName.length), snapshotName) !== 0)
    throw new DecodeError('this is not a snapshot of a key-value store');
  const format = reader.u8();
  if (format === snapshotFormat) return;
  throw new DecodeError(
    `the store's snapshot has format ${format}, but this release reads only format ${snapshotFormat}: use the release that wrote it`,
  );
}

function lengthOf(prefix: ByteReader): number {
  const length = prefix.u32();
  if (length <= recordBytesMax) return length;
  throw new DecodeError(`a record has ${length} bytes: at most ${recordBytesMax} are allowed`);
}

function expectKind(actual: number, kind: number): void {
  if (actual !== kind) throw new DecodeError(`record kind is ${actual}, but ${kind} is expected`);
}
