/**
 * Snapshot format, version 2: an eight-byte format name, a one-byte format version, then records. Each record is
 * preceded by its length (32 bits, not counting the length field itself) and begins with its kind. The records come in
 * this order: the header; the sessions (least recently used first); the commands that set up leases, metadata and
 * alarms; the key versions (ordered by revision); and an end record with the digest of the state. Format version 1,
 * which can still be read, has only the current keys after the sessions. The numeric codes in this file are stored on
 * disk: add new ones, but never change existing ones.
 */

import { ByteWriter, encodeUtf8, type Fingerprint } from '@synod/core';
import type { KeyValue } from './key-value.js';
import type { GrantedLease } from './lease-table.js';
import { type KvLimits, limitNumbers } from './limits.js';
import type { Session } from './session-table.js';
import { StateDigest } from './state-digest.js';
import { type KvContents, setupRecords } from './store-builder.js';
import { writeStoredResult } from './stored-result-codec.js';

/** The whole state of a store at one moment. */
export interface State extends Required<Omit<KvContents, 'versions'>> {
  readonly limits: KvLimits;
  readonly leases: readonly GrantedLease[];
  readonly metadataVersion: number;
  /** Least recently used first. */
  readonly sessions: readonly Session[];
  readonly keyCount: number;
  /** Encoded, in the order of their revisions. */
  readonly versions: Iterable<Uint8Array>;
}

/** First bytes of every snapshot. */
export const snapshotName = encodeUtf8('synod-kv');

/** The byte after the name. */
export const snapshotFormat = 2;

/** First byte of every record. */
export const recordKinds = { header: 1, session: 2, key: 3, end: 4, setup: 5, version: 6 } as const;

// Maximum length of a snapshot chunk in bytes.
const chunkBytesMax = 64 * 1024;

/** Computes the digest of a state, in the order of a snapshot's records. */
export class StateDigestBuilder {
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
export function digestOf(state: State): Fingerprint {
  const builder = new StateDigestBuilder();
  builder.header([...limitNumbers(state.limits), ...headerNumbers(state)]);
  for (const session of state.sessions) builder.session(session);
  for (const [kind, bodies] of encodedRecords(state)) for (const body of bodies) builder.record(kind, body);
  return builder.digest();
}

/** Encodes a state as a snapshot, in chunks of 64 KiB (the last may be smaller). The caller may keep the chunks. */
export function* snapshotOf(state: State): Generator<Uint8Array> {
  const writer = new ByteWriter();
  for (const _ of recordsOf(state, writer)) {
    if (writer.length >= chunkBytesMax) yield* wholeChunks(writer);
  }
  if (writer.length > 0) yield writer.copy();
}

// Yields all complete chunks, and keeps the rest in the writer.
function* wholeChunks(writer: ByteWriter): Generator<Uint8Array> {
  const written = writer.copy();
  let start = 0;
  for (; start + chunkBytesMax <= written.length; start += chunkBytesMax) {
    yield written.subarray(start, start + chunkBytesMax);
  }
  writer.clear();
  writer.raw(written.subarray(start));
}

// Writes the records one by one and yields after each, so that the caller can empty the writer.
function* recordsOf(state: State, writer: ByteWriter): Generator<void> {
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
  yield;

  for (const session of state.sessions) {
    start = begin(writer, recordKinds.session);
    writer.varint(session.id);
    writer.varint(session.sequence);
    writeStoredResult(writer, session.result);
    digest.session(session);
    finish(writer, start);
    yield;
  }
  for (const [kind, bodies] of encodedRecords(state)) {
    for (const body of bodies) {
      start = begin(writer, kind);
      writer.raw(body);
      digest.record(kind, body);
      finish(writer, start);
      yield;
    }
  }
  start = begin(writer, recordKinds.end);
  writer.string(digest.digest());
  finish(writer, start);
  yield;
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

function encodedRecords(state: State): readonly [kind: number, bodies: Iterable<Uint8Array>][] {
  return [
    [recordKinds.setup, setupRecords(state)],
    [recordKinds.version, state.versions],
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
