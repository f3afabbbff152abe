/**
 * Encodes the stored result of a session for snapshots. The numeric codes in this file are stored on disk: add new
 * ones, but never change existing ones.
 */

import { type ByteReader, type ByteWriter, DecodeError, unreachable } from '@synod/core';
import { nestingDepthMax, operationTypes } from './command-format.js';
import type { KeyValue } from './key-value.js';
import { copyKeyValue, readKeyValue, writeKeyValue } from './key-value-codec.js';
import type { KvLimits } from './limits.js';
import { refusalCodes, refusalReason } from './refusal.js';
import type { OperationResponse } from './result.js';
import type { StoredResult } from './session-table.js';

const resultKinds = { none: 0, refused: 1, transaction: 2 } as const;

// Estimated overhead in bytes per response and per key. Both count towards the size limit for stored results.
const responseOverheadBytes = 16;
const keyOverheadBytes = 48;

/** Returns the result as a session stores it: without its responses if they exceed the limit. */
export function resultToStore(result: StoredResult, bytesMax: number): StoredResult {
  if (result.type === 'refused' || result.responses.length === 0) return result;
  if (sizeOf(result.responses) <= bytesMax)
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

function sizeOf(responses: readonly OperationResponse[]): number {
  let size = 0;
  for (const response of responses) {
    size += responseOverheadBytes;
    if (response.type === 'transaction') size += sizeOf(response.responses);
    else for (const kv of keysOf(response)) size += keyOverheadBytes + kv.key.length + kv.value.length;
  }
  return size;
}

function keysOf(response: Exclude<OperationResponse, { type: 'transaction' }>): readonly KeyValue[] {
  if (response.type === 'put') return response.prevKv === undefined ? [] : [response.prevKv];
  return response.type === 'range' ? response.kvs : response.prevKvs;
}
