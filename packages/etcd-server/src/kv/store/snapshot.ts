/**
 * Snapshot format, version 3: an eight-byte format name, a one-byte format version, then records. Each record is
 * preceded by its length (32 bits, not counting the length field itself) and begins with its kind. The records come in
 * this order: the header; the sessions (least recently used first); the commands that set up leases, metadata and
 * alarms; the key versions (ordered by revision); and an end record with the digest of the state. The digest covers the
 * hash of each key version, which the store has kept, so writing a snapshot does not read the values.
 *
 * Older formats can still be read. In format 2, the digest covers the bytes of the key versions instead. Format 1 has
 * only the current keys after the sessions. The numeric codes in this file are stored on disk: add new ones, but never
 * change existing ones.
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
import { copyKeyValue, type KeyValue, readKeyValue } from '../key-value.js';
import { type KvLimits, LimitsDifferError, limitNumbers } from '../limits.js';
import { type VersionRun, versionRecordKind, versionsOf } from '../versions/segment.js';
import type { KeyValueStore } from './key-value-store.js';
import type { GrantedLease } from './lease-table.js';
import { readStoredResult, type Session, SessionTable, writeStoredResult } from './session-table.js';
import { hashOf, StateDigest } from './state-digest.js';
import { type KvContents, StoreBuilder, setupRecords } from './store-builder.js';

/** The whole state of a store at one moment. */
export interface State extends Required<Omit<KvContents, 'versions'>> {
  readonly limits: KvLimits;
  readonly leases: readonly GrantedLease[];
  readonly metadataVersion: number;
  /** Least recently used first. */
  readonly sessions: readonly Session[];
  readonly keyCount: number;
  /** In the order of their revisions. */
  readonly versions: Iterable<VersionRun>;
}

/** First bytes of every snapshot. */
const snapshotName = encodeUtf8('synod-kv');

/** The byte after the name. */
const snapshotFormat = 3;

/** First byte of every record. */
const recordKinds = { header: 1, session: 2, key: 3, end: 4, setup: 5, version: versionRecordKind } as const;

/** Shorter parts of a snapshot are joined, and longer ones are split. */
const chunkBytesMin = 16 * 1024;
const chunkBytesMax = 64 * 1024;

/** Computes the digest of a state, in the order of a snapshot's records. */
class StateDigestBuilder {
  readonly #digest = new StateDigest();
  readonly #writer = new ByteWriter();

  header(numbers: readonly number[]): void {
    for (const number of numbers) this.#digest.number(number);
  }

  session(session: Session): void {
    this.#digest.number(session.id);
    this.#digest.number(session.sequence);
    this.#writer.clear();
    writeStoredResult(this.#writer, session.result);
    this.#digest.bytes(this.#writer.view());
  }

  record(kind: number, body: Uint8Array): void {
    this.#digest.number(kind);
    this.#digest.bytes(body);
  }

  versions(hashes: readonly number[]): void {
    for (const hash of hashes) this.#digest.word(hash);
  }

  /** Only in format 1. */
  key(kv: KeyValue): void {
    this.#digest.bytes(kv.key);
    this.#digest.bytes(kv.value);
    this.#digest.number(kv.createRevision);
    this.#digest.number(kv.modRevision);
    this.#digest.number(kv.version);
    this.#digest.number(Number(kv.lease));
  }

  digest(): Fingerprint {
    return this.#digest.digest();
  }
}

/** Returns the digest of a state: equal for equal states on any node. Reads the whole state. */
export function* digestOf(state: State): Steps<Fingerprint> {
  const builder = new StateDigestBuilder();
  builder.header([...limitNumbers(state.limits), ...headerNumbers(state)]);
  for (const session of state.sessions) builder.session(session);
  for (const body of setupRecords(state)) {
    builder.record(recordKinds.setup, body);
    if (isStepFull(body.length)) yield;
  }
  for (const encoded of versionsOf(state.versions)) {
    builder.versions([hashOf(encoded)]);
    if (isStepFull(encoded.length)) yield;
  }
  return builder.digest();
}

/** Encodes a state as a snapshot, in chunks of at most 64 KiB. Large runs of versions are not copied. */
export function* snapshotOf(state: State): Generator<Bytes> {
  const writer = new ByteWriter();
  const digest = new StateDigestBuilder();
  writer.raw(snapshotName);
  writer.u8(snapshotFormat);

  let start = begin(writer, recordKinds.header);
  const limits = limitNumbers(state.limits);
  writer.varint(limits.length);
  const numbers = [...limits, ...headerNumbers(state)];
  for (const number of numbers) writer.varint(number);
  digest.header(numbers);
  finish(writer, start);

  for (const session of state.sessions) {
    start = begin(writer, recordKinds.session);
    writer.varint(session.id);
    writer.varint(session.sequence);
    writeStoredResult(writer, session.result);
    digest.session(session);
    finish(writer, start);
    if (writer.length >= chunkBytesMin) yield* flush(writer);
  }
  for (const body of setupRecords(state)) {
    start = begin(writer, recordKinds.setup);
    writer.raw(body);
    digest.record(recordKinds.setup, body);
    finish(writer, start);
    if (writer.length >= chunkBytesMin) yield* flush(writer);
  }
  for (const { records, hashes } of state.versions) {
    digest.versions(hashes);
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
  return [
    state.revision,
    state.sessions.length,
    state.keyCount,
    state.compactRevision,
    state.metadataVersion,
  ];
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

// Maximum length of a record. It allows for the largest permitted key and value, or a session's result, plus the
// numeric fields.
const recordBytesMax = 1024 * 1024 * 1024 + 2 * 1024 * 1024;

/** State restored from a snapshot. */
export interface RestoredState {
  readonly store: KeyValueStore;
  readonly sessions: SessionTable;
}

/** Decodes a snapshot incrementally, from chunks of any size, into a new state. The input is not trusted. */
export class SnapshotReader {
  readonly #limits: KvLimits;
  readonly #store: KeyValueStore;
  readonly #builder: StoreBuilder;
  readonly #sessions: SessionTable;
  readonly #digest = new StateDigestBuilder();
  #pending = new Uint8Array(0);
  #begin = 0;
  #end = 0;
  #sessionsLeft = 0;
  #format = snapshotFormat;
  #header = { revision: 0, keyCount: 0, compactRevision: 0, metadataVersion: 0 };
  /** Keys of a snapshot in format 1, which must be sorted by revision before they are added. */
  readonly #unsorted: KeyValue[] = [];
  #otherLimits: readonly number[] | undefined;
  #state: 'name' | 'header' | 'body' | 'end' | 'failed' = 'name';

  /** The store must be empty. */
  constructor(limits: KvLimits, store: KeyValueStore) {
    this.#limits = limits;
    this.#store = store;
    this.#builder = new StoreBuilder(store);
    this.#sessions = new SessionTable(limits.sessionsMax);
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

  /** Returns the state after all bytes were processed. */
  finish(): RestoredState {
    if (this.#state === 'failed')
      throw new DecodeError('the snapshot is damaged: an earlier part could not be decoded');
    if (this.#state !== 'end') throw new DecodeError('the snapshot is truncated: its end record is missing');
    if (this.#otherLimits !== undefined)
      throw new LimitsDifferError(limitNumbers(this.#limits), this.#otherLimits);
    return { store: this.#store, sessions: this.#sessions };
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
    else if (this.#sessionsLeft > 0) this.#takeSession(reader);
    else if (record[0] === recordKinds.end) this.#takeEnd(reader);
    else if (this.#format === 1) this.#takeKey(reader);
    else if (record[0] === recordKinds.setup) this.#builder.setUp(this.#bodyOf(reader, recordKinds.setup));
    else this.#takeVersion(new ByteReader(this.#bodyOf(reader, recordKinds.version)));
    reader.end();
  }

  #takeName(reader: ByteReader): void {
    if (compareBytes(reader.raw(snapshotName.length), snapshotName) !== 0) {
      throw new DecodeError('this is not a snapshot of a key-value store');
    }
    const format = reader.u8();
    if (format < 1 || format > snapshotFormat)
      throw new DecodeError(
        `snapshot format ${format} is unknown: this release reads formats 1 to ${snapshotFormat}`,
      );
    this.#format = format;
    this.#state = 'header';
  }

  #takeHeader(reader: ByteReader): void {
    expectKind(reader, recordKinds.header);
    const limits = this.#takeLimits(reader);
    const revision = reader.varint();
    this.#sessionsLeft = reader.varint();
    const keyCount = reader.varint();
    const added = this.#format === 1 ? [] : [reader.varint(), reader.varint()];
    const [compactRevision = revision, metadataVersion = 0] = added;
    this.#header = { revision, keyCount, compactRevision, metadataVersion };
    this.#digest.header([...limits, revision, this.#sessionsLeft, keyCount, ...added]);
    this.#state = 'body';
  }

  #takeLimits(reader: ByteReader): readonly number[] {
    const own = limitNumbers(this.#limits);
    const stored: number[] = [];
    for (let left = reader.count(own.length, 'limits'); left > 0; left--) stored.push(reader.varint());
    if (stored.length !== own.length)
      throw new DecodeError(`${stored.length} limits found, but ${own.length} are expected`);
    // A snapshot in format 1 is also accepted if its limits are lower than ours. That format predates `widestKvLimits`,
    // and stores that use those limits must still be able to restore old backups.
    const differs = (limit: number, index: number) =>
      this.#format === 1 ? limit > (own[index] ?? 0) : limit !== own[index];
    // Report different limits only when the whole snapshot has been verified; until then the difference may be the
    // result of damage.
    if (stored.some(differs)) this.#otherLimits = stored;
    return stored;
  }

  #takeSession(reader: ByteReader): void {
    expectKind(reader, recordKinds.session);
    const session = {
      id: reader.varint(),
      sequence: reader.varint(),
      result: readStoredResult(reader, this.#limits),
    };
    if (session.id === 0 || this.#sessions.get(session.id) !== undefined) {
      throw new DecodeError(`session ${session.id} is 0 or a duplicate`);
    }
    if ((session.sequence === 0) !== (session.result === undefined)) {
      throw new DecodeError(
        `session ${session.id} has a result without a command, or a command without a result`,
      );
    }
    this.#sessions.set(session);
    this.#digest.session(session);
    this.#sessionsLeft--;
  }

  #takeKey(reader: ByteReader): void {
    expectKind(reader, recordKinds.key);
    const kv = readKeyValue(reader);
    this.#unsorted.push(copyKeyValue(kv));
    this.#digest.key(kv);
  }

  #bodyOf(reader: ByteReader, kind: number): Bytes {
    expectKind(reader, kind);
    const body = reader.raw(reader.remaining);
    if (kind === recordKinds.version && this.#format > 2) this.#digest.versions([hashOf(body)]);
    else this.#digest.record(kind, body);
    return body;
  }

  #takeVersion(body: ByteReader): void {
    this.#builder.add(readKeyValue(body));
    body.end();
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
    for (const kv of this.#unsorted.sort((left, right) => left.modRevision - right.modRevision))
      this.#builder.add(kv);
    this.#builder.finish(revision, compactRevision);
    this.#store.metadata.version = metadataVersion;
    const { size } = this.#store.keys;
    if (size !== keyCount)
      throw new DecodeError(`the snapshot has ${size} keys, but its header announces ${keyCount}`);
    this.#state = 'end';
  }
}

function expectKind(reader: ByteReader, kind: number): void {
  const actual = reader.u8();
  if (actual !== kind) throw new DecodeError(`record kind is ${actual}, but ${kind} is expected`);
}
