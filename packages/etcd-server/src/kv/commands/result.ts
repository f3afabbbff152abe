/**
 * Results of applied commands, the same on every node. Refusals are results too, not exceptions. The `read` functions
 * convert a result to the response of a single operation, and a refusal to an error.
 */

import { SynodError } from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import type { KeyValue } from '../key-value.js';
import { type RefusalCode, refusalReasons } from './refusal.js';

/** Result of a put. */
export interface PutResponse {
  readonly type: 'put';
  /** Revision that the put created. */
  readonly revision: number;
  /** The key before the put; `undefined` if it did not exist or `prevKv` was not requested. */
  readonly prevKv: KeyValue | undefined;
}

/** Result of a deletion. */
export interface DeleteRangeResponse {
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

/** Result of a top-level or nested transaction. A single put or deletion is executed as a transaction too. */
export interface TransactionResult {
  readonly type: 'transaction';
  /** Whether all compares were true. `true` when there are none. */
  readonly succeeded: boolean;
  /** Revision of the store after this transaction. A command that changes any keys raises the revision by 1. */
  readonly revision: number;
  /** Results of the executed operations, in their order. */
  readonly responses: readonly OperationResponse[];
}

/** Result of a command for compaction, leases, alarms or metadata. */
export interface DoneResult {
  readonly type: 'done';
  /** Revision of the store afterwards. */
  readonly revision: number;
}

/** Result of a refused command, which changed nothing. */
export interface RefusedResult {
  readonly type: 'refused';
  readonly code: RefusalCode;
}

/** Result of {@link KvStateMachine.apply}. */
export type KvResult = TransactionResult | DoneResult | RefusedResult;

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
 * Returns the result of a transaction.
 *
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readTransaction(result: KvResult): TransactionResult {
  if (result.type === 'refused') throw new CommandRefusedError(result.code);
  invariant(result.type === 'transaction', 'the result must be that of a transaction');
  return result;
}

/** Returns the response of a transaction that has executed one operation. Throws like {@link readTransaction}. */
export function readResponse<Type extends OperationResponse['type']>(result: KvResult, type: Type) {
  const { responses } = readTransaction(result);
  invariant(
    responses.length === 1 && responses[0]?.type === type,
    'the result must have one response of this type',
  );
  return responses[0] as Extract<OperationResponse, { type: Type }>;
}
