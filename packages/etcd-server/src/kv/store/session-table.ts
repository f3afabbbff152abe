/**
 * Client sessions (Ongaro, Raft dissertation §6.3). Each session stores the number of its last command and the result,
 * so that a retry gets this result and is not applied again. The table is bounded: when it is full, the least recently
 * used session is closed. Recency is determined by log order, so every node closes the same session.
 */

import { type ByteReader, type ByteWriter, DecodeError } from '@synod/core';
import { unreachable } from '@synod/core/toolkit';
import { nestingDepthMax, operationTypes } from '../commands/command-format.js';
import { refusalCodes, refusalReason } from '../commands/refusal.js';
import type { OperationResponse, RefusedResult, TransactionResult } from '../commands/result.js';
import { copyKeyValue, type KeyValue, readKeyValue, writeKeyValue } from '../key-value.js';
import type { KvLimits } from '../limits.js';

/** Result that a session can store. */
export type StoredResult = TransactionResult | RefusedResult;

/** One session. Immutable: the next command creates a new object. */
export interface Session {
  /** Log index of the command that opened it. */
  readonly id: number;
  /** Number of its last command; 0 before the first one. */
  readonly sequence: number;
  /** Result of that command; `undefined` before the first one. */
  readonly result: StoredResult | undefined;
}

/**
 * Node of a circular linked list that orders the sessions by last use. The table's anchor marks both ends of the list.
 */
class ListNode {
  session: Session;
  older: ListNode = this;
  newer: ListNode = this;

  constructor(session: Session) {
    this.session = session;
  }

  unlink(): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
  }

  linkBefore(anchor: ListNode): void {
    this.older = anchor.older;
    this.newer = anchor;
    anchor.older.newer = this;
    anchor.older = this;
  }
}

/** All open sessions, ordered by last use. */
export class SessionTable {
  readonly #nodes = new Map<number, ListNode>();
  readonly #anchor = new ListNode({ id: 0, sequence: 0, result: undefined });
  readonly #sessionsMax: number;

  /** @param sessionsMax - Maximum number of sessions. */
  constructor(sessionsMax: number) {
    this.#sessionsMax = sessionsMax;
  }

  /** Number of open sessions. */
  get size(): number {
    return this.#nodes.size;
  }

  /** Opens a session, and closes the least recently used one if there are too many. */
  open(id: number): void {
    this.set({ id, sequence: 0, result: undefined });
    if (this.size > this.#sessionsMax) this.close(this.#anchor.newer.session.id);
  }

  /** Returns a session. Does not count as use. */
  get(id: number): Session | undefined {
    return this.#nodes.get(id)?.session;
  }

  /** Stores the new state of a session and makes it the most recently used one. */
  set(session: Session): void {
    let node = this.#nodes.get(session.id);
    if (node === undefined) {
      node = new ListNode(session);
      this.#nodes.set(session.id, node);
    } else {
      node.session = session;
      node.unlink();
    }
    node.linkBefore(this.#anchor);
  }

  /** Closes a session; returns whether it was open. */
  close(id: number): boolean {
    const node = this.#nodes.get(id);
    node?.unlink();
    return this.#nodes.delete(id);
  }

  /** Returns all current sessions, least recently used first. */
  list(): readonly Session[] {
    const sessions: Session[] = [];
    for (let node = this.#anchor.newer; node !== this.#anchor; node = node.newer) {
      sessions.push(node.session);
    }
    return sessions;
  }
}

// Encodes the stored result of a session for snapshots. Its numeric codes are stored on disk: add new
// ones, but never change existing ones.

const resultKinds = { none: 0, refused: 1, transaction: 2 } as const;

// Estimated overhead in bytes per response and per key. Both count towards the size limit for stored results.
const responseOverheadBytes = 16;
const keyOverheadBytes = 48;

/** Returns the result as a session stores it: without its responses if they exceed the limit. */
export function resultToStore(result: StoredResult, bytesMax: number): StoredResult {
  if (result.type === 'refused' || result.responses.length === 0) return result;
  if (sizeOf(result.responses, bytesMax) <= bytesMax)
    return { ...result, responses: result.responses.map(copyResponse) };
  const { type, succeeded, revision } = result;
  return { type, succeeded, revision, responses: [], responsesOmitted: true };
}

/** Writes a result, or a marker that there is none. */
export function writeStoredResult(writer: ByteWriter, result: StoredResult | undefined): void {
  if (result === undefined) {
    writer.u8(resultKinds.none);
  } else if (result.type === 'refused') {
    writer.u8(resultKinds.refused);
    writer.u8(refusalCodes.indexOf(result.code));
  } else {
    writer.u8(resultKinds.transaction);
    writer.boolean(result.succeeded);
    writer.varint(result.revision);
    writer.boolean(result.responsesOmitted);
    writeResponses(writer, result.responses);
  }
}

/** Reads a result that {@link writeStoredResult} wrote. Keys and values are copied. */
export function readStoredResult(reader: ByteReader, limits: KvLimits): StoredResult | undefined {
  const kind = reader.u8();
  switch (kind) {
    case resultKinds.none:
      return undefined;
    case resultKinds.refused: {
      const code = refusalCodes[reader.u8()];
      if (code === undefined) throw new DecodeError('unknown refusal code');
      return { type: 'refused', code, reason: refusalReason(code, limits) };
    }
    case resultKinds.transaction: {
      const succeeded = reader.boolean();
      const revision = reader.varint();
      const responsesOmitted = reader.boolean();
      const responses = readResponses(reader, 1);
      return { type: 'transaction', succeeded, revision, responses, responsesOmitted };
    }
    default:
      throw new DecodeError(`result kind ${kind} is unknown`);
  }
}

function writeResponses(writer: ByteWriter, responses: readonly OperationResponse[]): void {
  writer.varint(responses.length);
  for (const response of responses) writeResponse(writer, response);
}

function writeResponse(writer: ByteWriter, response: OperationResponse): void {
  writer.u8(operationTypes[response.type]);
  writer.varint(response.revision);
  switch (response.type) {
    case 'put':
      writeKeyValues(writer, response.prevKv === undefined ? [] : [response.prevKv]);
      return;
    case 'deleteRange':
      writer.varint(response.deleted);
      writeKeyValues(writer, response.prevKvs);
      return;
    case 'range':
      writer.varint(response.count);
      writer.boolean(response.more);
      writeKeyValues(writer, response.kvs);
      return;
    case 'transaction':
      writer.boolean(response.succeeded);
      writeResponses(writer, response.responses);
      return;
    default:
      unreachable(response);
  }
}

function readResponses(reader: ByteReader, depth: number): readonly OperationResponse[] {
  if (depth > nestingDepthMax)
    throw new DecodeError(`responses are nested more than ${nestingDepthMax} deep`);
  const responses: OperationResponse[] = [];
  for (let left = reader.count(reader.remaining, 'responses'); left > 0; left--) {
    responses.push(readResponse(reader, depth));
  }
  return responses;
}

function readResponse(reader: ByteReader, depth: number): OperationResponse {
  const type = reader.u8();
  const revision = reader.varint();
  switch (type) {
    case operationTypes.put: {
      const [prevKv] = readKeyValues(reader);
      return { type: 'put', revision, prevKv };
    }
    case operationTypes.deleteRange:
      return { type: 'deleteRange', revision, deleted: reader.varint(), prevKvs: readKeyValues(reader) };
    case operationTypes.range: {
      const count = reader.varint();
      const more = reader.boolean();
      return { type: 'range', revision, kvs: readKeyValues(reader), more, count };
    }
    case operationTypes.transaction: {
      const succeeded = reader.boolean();
      return { type: 'transaction', revision, succeeded, responses: readResponses(reader, depth + 1) };
    }
    default:
      throw new DecodeError(`response type ${type} is unknown`);
  }
}

function writeKeyValues(writer: ByteWriter, kvs: readonly KeyValue[]): void {
  writer.varint(kvs.length);
  for (const kv of kvs) writeKeyValue(writer, kv);
}

function readKeyValues(reader: ByteReader): readonly KeyValue[] {
  const kvs: KeyValue[] = [];
  for (let left = reader.count(reader.remaining, 'keys'); left > 0; left--)
    kvs.push(copyKeyValue(readKeyValue(reader)));
  return kvs;
}

// Copies a response. Its keys and values are views, which would otherwise keep whole blocks of the version log in
// memory after a compaction.
function copyResponse(response: OperationResponse): OperationResponse {
  switch (response.type) {
    case 'put':
      return response.prevKv === undefined
        ? response
        : { ...response, prevKv: copyKeyValue(response.prevKv) };
    case 'deleteRange':
      return { ...response, prevKvs: response.prevKvs.map(copyKeyValue) };
    case 'range':
      return { ...response, kvs: response.kvs.map(copyKeyValue) };
    case 'transaction':
      return { ...response, responses: response.responses.map(copyResponse) };
  }
}

// Stops counting once the size exceeds `sizeMax`.
function sizeOf(responses: readonly OperationResponse[], sizeMax: number): number {
  let size = 0;
  for (const response of responses) {
    size += responseOverheadBytes;
    if (response.type === 'transaction') size += sizeOf(response.responses, sizeMax - size);
    for (const kv of response.type === 'transaction' ? [] : keysOf(response)) {
      if (size > sizeMax) return size;
      size += keyOverheadBytes + kv.key.length + kv.value.length;
    }
  }
  return size;
}

function keysOf(response: Exclude<OperationResponse, { type: 'transaction' }>): readonly KeyValue[] {
  if (response.type === 'put') return response.prevKv === undefined ? [] : [response.prevKv];
  return response.type === 'range' ? response.kvs : response.prevKvs;
}
