/**
 * Results of applied commands, the same on every node. Refusals are results too, not exceptions. The `read` functions
 * convert a result to the response of a single operation, and a refusal to an error.
 */

import { InvalidArgumentError, SynodError } from '@synod/core';
import type { KeyValue } from '../key-value.js';
import { type RefusalCode, refusalReasons } from './refusal.js';

/** Result of a put. */
export interface PutResponse {
  /** Discriminant. */
  readonly type: 'put';
  /** Revision that the put created. */
  readonly revision: number;
  /** The key before the put; `undefined` if it did not exist or `prevKv` was not requested. */
  readonly prevKv: KeyValue | undefined;
}

/** Result of a deletion. */
export interface DeleteRangeResponse {
  /** Discriminant. */
  readonly type: 'deleteRange';
  /** Revision that the deletion created, or the current one if nothing was deleted. */
  readonly revision: number;
  /** Number of deleted keys. */
  readonly deleted: number;
  /** The deleted keys with their last values, in ascending order; empty if not requested. */
  readonly prevKvs: readonly KeyValue[];
}

/** Result of a range operation. */
export interface RangeResponse {
  /** Discriminant. */
  readonly type: 'range';
  /** Current revision of the store, even if a past one was read. */
  readonly revision: number;
  /** The keys, in the requested order. */
  readonly kvs: readonly KeyValue[];
  /** Whether the limit excluded some keys. */
  readonly more: boolean;
  /** Number of keys in the range, before filters and limit. */
  readonly count: number;
}

/** Result of one operation in a transaction. */
export type OperationResponse = PutResponse | DeleteRangeResponse | RangeResponse | TransactionResult;

/** Result of a transaction, which may be nested in another, or of a command for a put or a deletion. */
export interface TransactionResult {
  /** Discriminant. */
  readonly type: 'transaction';
  /** Whether all compares were true. `true` when there are none. */
  readonly succeeded: boolean;
  /** Revision of the store after its last operation: one higher than before the command if any key has changed. */
  readonly revision: number;
  /** Results of the executed operations, in their order. */
  readonly responses: readonly OperationResponse[];
}

/** Result of a command for compaction, leases, alarms or metadata. */
export interface DoneResult {
  /** Discriminant. */
  readonly type: 'done';
  /** Revision of the store afterwards. */
  readonly revision: number;
}

/** Result of a refused command, which changed nothing. */
export interface RefusedResult {
  /** Discriminant. */
  readonly type: 'refused';
  /** Machine-readable reason. */
  readonly code: RefusalCode;
  /** Human-readable reason: what was wrong and what would be right. Depends only on the code. */
  readonly reason: string;
}

/** Result of {@link KvStateMachine.apply}. */
export type KvResult = TransactionResult | DoneResult | RefusedResult;

/** Result of a compare-and-set. */
export interface CompareAndSetOutcome {
  /** Whether the key was as expected and has been set. */
  readonly succeeded: boolean;
  /** Revision of the store afterwards. If the key was set, this is its new `modRevision`. */
  readonly revision: number;
  /** If the compare failed, the key's current state; `undefined` if the key does not exist. */
  readonly current: KeyValue | undefined;
}

/** A command or query was refused and changed nothing. */
export class CommandRefusedError extends SynodError {
  /**
   * @param code - Machine-readable reason.
   * @param message - Human-readable reason. Default: the general explanation of the code.
   */
  constructor(code: RefusalCode, message = refusalReasons[code]) {
    super({ code, message, effect: 'none' });
  }
}

/**
 * Decodes the result of {@link encodePut}.
 *
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readPut(result: KvResult): PutResponse {
  const response = onlyResponse(readTransaction(result));
  if (response.type === 'put') return response;
  throw mismatch('put', response.type);
}

/**
 * Decodes the result of {@link encodeDeleteRange}.
 *
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readDeleteRange(result: KvResult): DeleteRangeResponse {
  const response = onlyResponse(readTransaction(result));
  if (response.type === 'deleteRange') return response;
  throw mismatch('deleteRange', response.type);
}

/**
 * Decodes the result of a transaction that puts a key if its compares are true, and otherwise reads the key.
 *
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readCompareAndSet(result: KvResult): CompareAndSetOutcome {
  const transaction = readTransaction(result);
  const { succeeded, revision } = transaction;
  if (succeeded) return { succeeded, revision, current: undefined };
  const response = onlyResponse(transaction);
  if (response.type === 'range') return { succeeded, revision, current: response.kvs[0] };
  throw mismatch('range', response.type);
}

/**
 * Decodes the result of {@link encodeTransaction}, or of any command that writes.
 *
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readTransaction(result: KvResult): TransactionResult {
  if (result.type === 'transaction') return result;
  throw result.type === 'refused'
    ? new CommandRefusedError(result.code, result.reason)
    : mismatch('transaction', result.type);
}

function onlyResponse(result: TransactionResult): OperationResponse {
  const [response] = result.responses;
  if (response !== undefined && result.responses.length === 1) return response;
  throw new InvalidArgumentError(`the result has ${result.responses.length} responses, but 1 is expected`);
}

function mismatch(expected: string, actual: string): InvalidArgumentError {
  return new InvalidArgumentError(`the result belongs to a ${actual}, but a ${expected} is expected`);
}
