/**
 * Encodes commands, to be passed to a node's `propose`. Format: the format version, the kind of the command, then the
 * body of a transaction. Integers are varints, and byte strings are preceded by their length. The lengths of a
 * transaction's three lists come first, then the lists. Unused flag bits must be 0; the decoder checks this.
 */

import { type Bytes, ByteWriter, InvalidArgumentError } from '@synod/core';
import { parseInteger, parseObject } from '@synod/core/toolkit';
import { checkKey, checkSource } from '../key-range.js';
import { type ByteSource, writeLease } from '../key-value.js';
import { resolveSort } from '../store/range-query.js';
import {
  commandFormat,
  commandKinds,
  compareFlags,
  compareResults,
  compareTargets,
  deleteRangeFlags,
  nestingDepthMax,
  operationTypes,
  putFlags,
  rangeFlags,
  rangeSortFlags,
  sortTargets,
} from './command-format.js';
import type {
  Compare,
  DeleteRangeRequest,
  Operation,
  PutRequest,
  RangeRequest,
  RangeSort,
  Transaction,
} from './transaction.js';

// Shared buffer for all commands. Each command is copied out at its exact length, because it stays in memory as a log
// entry.
const shared = new ByteWriter(1024);

/**
 * Encodes a command that sets a key. Decode its result with {@link readPut}.
 *
 * @throws InvalidArgumentError when the key is empty, the value is missing, or a number is out of range.
 */
export function encodePut(request: PutRequest): Bytes {
  return encodeTransaction({ success: [operationOf('put', request)] });
}

/**
 * Encodes a command that deletes a key or a range of keys. Decode its result with {@link readDeleteRange}.
 *
 * @throws InvalidArgumentError when the key is empty.
 */
export function encodeDeleteRange(request: DeleteRangeRequest): Bytes {
  return encodeTransaction({ success: [operationOf('deleteRange', request)] });
}

/**
 * Encodes a command that runs a transaction. Decode its result with {@link readTransaction}.
 *
 * @throws InvalidArgumentError when a key is empty, a name is unknown or a number is out of range. Does not check the
 * limits of the store.
 * @example Create a key only if it does not exist.
 * ```ts
 * encodeTransaction({
 *   compares: [{ key: 'lock', target: 'createRevision', result: 'equal', value: 0 }],
 *   success: [{ type: 'put', key: 'lock', value: 'mine' }],
 *   failure: [{ type: 'range', key: 'lock' }],
 * });
 * ```
 */
export function encodeTransaction(transaction: Transaction): Bytes {
  parseObject(transaction, 'transaction');
  shared.clear();
  shared.u8(commandFormat);
  shared.u8(commandKinds.transaction);
  writeTransaction(shared, transaction, 1);
  return shared.copy();
}

// `type` is assigned last, because the request may have a `type` field of its own. `{ ...request, type }` would be slow
// on Node.js 20.
function operationOf<Type extends string, Request extends object>(type: Type, request: Request) {
  return Object.assign({ type }, request, { type });
}

function writeTransaction(writer: ByteWriter, transaction: Transaction, depth: number): void {
  if (depth > nestingDepthMax) {
    throw new InvalidArgumentError(
      `transactions are nested ${depth} deep: at most ${nestingDepthMax} are allowed`,
    );
  }
  const { compares = [], success = [], failure = [] } = transaction;
  writer.varint(compares.length);
  writer.varint(success.length);
  writer.varint(failure.length);
  for (const compare of compares) writeCompare(writer, compare);
  for (const operation of success) writeOperation(writer, operation, depth);
  for (const operation of failure) writeOperation(writer, operation, depth);
}

function writeCompare(writer: ByteWriter, compare: Compare): void {
  const negative = compare.target !== 'value' && compare.target !== 'lease' && compare.value < 0;
  writer.u8(numberOf(compareTargets, compare.target, 'compare target'));
  writer.u8(
    numberOf(compareResults, compare.result, 'compare result') |
      flag(hasRangeEnd(compare.rangeEnd), compareFlags.rangeEnd) |
      flag(negative, compareFlags.negative),
  );
  writeKey(writer, compare.key);
  if (hasRangeEnd(compare.rangeEnd)) writeSource(writer, compare.rangeEnd);
  if (compare.target === 'value') writeSource(writer, compare.value);
  else if (compare.target === 'lease') writeLease(writer, compare.value);
  else writer.varint(Math.abs(parseInteger(compare.value, 'compare value', -Number.MAX_SAFE_INTEGER)));
}

function writeOperation(writer: ByteWriter, operation: Operation, depth: number): void {
  // Keep the type for the error message in the default branch. There, TypeScript narrows the operation to `never`.
  const type: string = operation.type;
  switch (operation.type) {
    case 'put':
      writer.u8(operationTypes.put);
      return writePut(writer, operation);
    case 'deleteRange':
      writer.u8(operationTypes.deleteRange);
      return writeDeleteRange(writer, operation);
    case 'range':
      writer.u8(operationTypes.range);
      return writeRange(writer, operation);
    case 'transaction':
      writer.u8(operationTypes.transaction);
      return writeTransaction(writer, operation, depth + 1);
    default:
      throw new InvalidArgumentError(
        `operation type is ${type}: it must be put, deleteRange, range or transaction`,
      );
  }
}

function writePut(writer: ByteWriter, request: PutRequest): void {
  const { value, lease = 0n, ignoreValue = false, ignoreLease = false } = request;
  if (ignoreValue && value !== undefined) {
    throw new InvalidArgumentError('a put has both a value and ignoreValue: omit one of them');
  }
  if (ignoreLease && lease !== 0n) {
    throw new InvalidArgumentError('a put has both a lease and ignoreLease: omit one of them');
  }
  writer.u8(
    flag(request.prevKv, putFlags.prevKv) |
      flag(ignoreValue, putFlags.ignoreValue) |
      flag(ignoreLease, putFlags.ignoreLease) |
      flag(lease !== 0n, putFlags.lease),
  );
  writeKey(writer, request.key);
  if (value !== undefined) writeSource(writer, value);
  else if (!ignoreValue) throw new InvalidArgumentError('a put has no value: pass one, or set ignoreValue');
  if (lease !== 0n) writeLease(writer, lease);
}

function writeDeleteRange(writer: ByteWriter, request: DeleteRangeRequest): void {
  writer.u8(
    flag(hasRangeEnd(request.rangeEnd), deleteRangeFlags.rangeEnd) |
      flag(request.prevKv, deleteRangeFlags.prevKv),
  );
  writeKey(writer, request.key);
  if (hasRangeEnd(request.rangeEnd)) writeSource(writer, request.rangeEnd);
}

function writeRange(writer: ByteWriter, request: RangeRequest): void {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  const isFiltered = filters.some((filter) => filter !== 0);
  const limit = parseInteger(request.limit ?? 0, 'limit', 0);
  const revision = parseInteger(request.revision ?? 0, 'revision', 0);
  writer.u8(
    flag(hasRangeEnd(request.rangeEnd), rangeFlags.rangeEnd) |
      flag(request.keysOnly, rangeFlags.keysOnly) |
      flag(request.countOnly, rangeFlags.countOnly) |
      flag(limit > 0, rangeFlags.limit) |
      flag(request.sort !== undefined, rangeFlags.sort) |
      flag(isFiltered, rangeFlags.filter) |
      flag(revision > 0, rangeFlags.revision),
  );
  writeKey(writer, request.key);
  if (hasRangeEnd(request.rangeEnd)) writeSource(writer, request.rangeEnd);
  if (limit > 0) writer.varint(limit);
  if (request.sort !== undefined) writeSort(writer, request.sort);
  if (isFiltered) for (const filter of filters) writer.varint(parseInteger(filter, 'revision filter', 0));
  if (revision > 0) writer.varint(revision);
}

function writeSort(writer: ByteWriter, sort: RangeSort): void {
  const { target, order } = resolveSort(sort);
  writer.u8(sortTargets.indexOf(target) | flag(order === 'descending', rangeSortFlags.descending));
}

function writeKey(writer: ByteWriter, key: ByteSource): void {
  writeSource(writer, checkKey(key));
}

function writeSource(writer: ByteWriter, source: ByteSource): void {
  const checked = checkSource(source);
  if (typeof checked === 'string') writer.string(checked);
  else writer.bytes(checked);
}

function hasRangeEnd(rangeEnd: ByteSource | undefined): rangeEnd is ByteSource {
  return rangeEnd !== undefined && rangeEnd.length > 0;
}

function flag(set: boolean | undefined, bit: number): number {
  return set === true ? bit : 0;
}

function numberOf<Name extends string>(names: readonly Name[], name: Name, subject: string): number {
  const number = names.indexOf(name);
  if (number >= 0) return number;
  throw new InvalidArgumentError(`${subject} is ${String(name)}: it must be one of ${names.join(', ')}`);
}
