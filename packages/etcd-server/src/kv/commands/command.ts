/**
 * Encodes commands, to be passed to a node's `propose`. Format: the format version, the kind of the command, then the
 * body of a transaction. Integers are varints, and byte strings are preceded by their length. The lengths of a
 * transaction's three lists come first, then the lists. Unused flag bits must be 0; the decoder checks this.
 */

import { type Bytes, ByteWriter, InvalidArgumentError } from '@synod/core';
import { type BytePool, parseInteger } from '@synod/core/toolkit';
import { checkKey } from '../key-range.js';
import { type ByteSource, writeLease } from '../key-value.js';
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
  DeleteRangeOperation,
  Operation,
  PutOperation,
  RangeRequest,
  RangeSort,
  Transaction,
} from './transaction.js';

// Shared buffer for all commands. Each command is copied out at its exact length, because it stays in memory as a log
// entry.
const shared = new ByteWriter(1024);

/**
 * Encodes a command that runs a transaction. Decode its result with {@link readTransaction}.
 *
 * @param pool - Allocates the result. Pass one only for short-lived commands, because each keeps a shared block alive.
 * @throws InvalidArgumentError when a key is empty or a number is out of range. Does not check the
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
export function encodeTransaction(transaction: Transaction, pool?: BytePool): Bytes {
  shared.clear();
  shared.u8(commandFormat);
  shared.u8(commandKinds.transaction);
  writeTransaction(shared, transaction, 1);
  return pool?.copy(shared.view()) ?? shared.copy();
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
  writer.u8(compareTargets.indexOf(compare.target));
  writer.u8(
    compareResults.indexOf(compare.result) |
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
  writer.u8(operationTypes[operation.type]);
  if (operation.type === 'put') writePut(writer, operation);
  else if (operation.type === 'deleteRange') writeDeleteRange(writer, operation);
  else if (operation.type === 'range') writeRange(writer, operation);
  else writeTransaction(writer, operation, depth + 1);
}

function writePut(writer: ByteWriter, request: PutOperation): void {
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

function writeDeleteRange(writer: ByteWriter, request: DeleteRangeOperation): void {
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

function writeSort(writer: ByteWriter, { target = 'key', order }: RangeSort): void {
  writer.u8(sortTargets.indexOf(target) | flag(order === 'descending', rangeSortFlags.descending));
}

function writeKey(writer: ByteWriter, key: ByteSource): void {
  writeSource(writer, checkKey(key));
}

function writeSource(writer: ByteWriter, source: ByteSource): void {
  if (typeof source === 'string') writer.string(source);
  else writer.bytes(source);
}

function hasRangeEnd(rangeEnd: ByteSource | undefined): rangeEnd is ByteSource {
  return rangeEnd !== undefined && rangeEnd.length > 0;
}

function flag(set: boolean | undefined, bit: number): number {
  return set === true ? bit : 0;
}
