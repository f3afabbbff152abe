/**
 * Results of applied commands, the same on every node. Refusals are results too, not exceptions. The `read` functions
 * convert a result to the response of a single operation, and a refusal to an error.
 */

import { InvalidArgumentError, SynodError } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import type { KeyValue } from '../key-value.js';
import type { RefusalCode } from './refusal.js';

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

/** Result of a nested transaction. */
export interface TransactionResponse {
  /** Discriminant. */
  readonly type: 'transaction';
  /** Revision of the store after the nested transaction's last operation. */
  readonly revision: number;
  /** Whether all compares were true, so that the `success` operations were executed instead of `failure`. */
  readonly succeeded: boolean;
  /** Results of the executed operations, in their order. */
  readonly responses: readonly OperationResponse[];
}

/** Result of one operation in a transaction. */
export type OperationResponse = PutResponse | DeleteRangeResponse | RangeResponse | TransactionResponse;

/** Result of a transaction, a put or a deletion. */
export interface TransactionResult {
  /** Discriminant. */
  readonly type: 'transaction';
  /** Whether all compares were true. `true` when there are none. */
  readonly succeeded: boolean;
  /** Revision of the store afterwards: one higher if any key changed, otherwise unchanged. */
  readonly revision: number;
  /** Results of the executed operations, in their order. */
  readonly responses: readonly OperationResponse[];
  /**
   * `true` only for a retry whose first result was larger than {@link KvLimits.sessionResultBytesMax}. The command was
   * applied once, with this `succeeded` and `revision`, but its responses were not stored.
   */
  readonly responsesOmitted: boolean;
}

/** Result of opening or closing a session. */
export interface SessionResult {
  /** Discriminant. */
  readonly type: 'session';
  /** The session id: the log index of the command that opened it. */
  readonly id: number;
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
  /** Human-readable reason: what was wrong and what would be right. Depends only on the code and the limits. */
  readonly reason: string;
}

/** Result of {@link KvStateMachine.apply}. */
export type KvResult = TransactionResult | SessionResult | DoneResult | RefusedResult;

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
  /** Reason for the refusal. */
  readonly refusal: RefusalCode;

  /**
   * @param refusal - Machine-readable reason; also used as the `code` of the error.
   * @param reason - Human-readable reason.
   */
  constructor(refusal: RefusalCode, reason: string) {
    // With these two refusals, the command may be a retry whose first attempt was applied.
    const isOfSession = refusal === 'SESSION_EXPIRED' || refusal === 'SEQUENCE_STALE';
    super({ code: refusal, message: reason, effect: isOfSession ? 'unknown' : 'none' });
    this.refusal = refusal;
  }
}

/**
 * A retried command was applied only once, but its first result was too large to be stored. Code `RESPONSES_OMITTED`.
 */
export class ResponsesOmittedError extends SynodError {
  /** Whether all compares of the command were true. */
  readonly succeeded: boolean;
  /** Revision of the store immediately after the command. */
  readonly revision: number;

  /** @param result - The result without responses. */
  constructor(result: TransactionResult) {
    super({
      code: 'RESPONSES_OMITTED',
      message: `the command was applied once, at revision ${result.revision}, but its result was too large to be stored for a retry: read the keys to see their current values`,
      effect: 'unknown',
    });
    this.succeeded = result.succeeded;
    this.revision = result.revision;
  }
}

/**
 * Decodes the result of {@link encodePut}.
 *
 * @param result - Result of the replica's `propose`.
 * @throws {@link CommandRefusedError} when the command was refused, {@link ResponsesOmittedError} when its result was
 * not stored.
 */
export function readPut(result: KvResult): PutResponse {
  const response = onlyResponse(readTransaction(result));
  if (response.type === 'put') return response;
  throw mismatch('put', response.type);
}

/**
 * Decodes the result of {@link encodeDeleteRange}.
 *
 * @param result - Result of the replica's `propose`.
 * @throws {@link CommandRefusedError} when the command was refused, {@link ResponsesOmittedError} when its result was
 * not stored.
 */
export function readDeleteRange(result: KvResult): DeleteRangeResponse {
  const response = onlyResponse(readTransaction(result));
  if (response.type === 'deleteRange') return response;
  throw mismatch('deleteRange', response.type);
}

/**
 * Decodes the result of {@link encodeCompareAndSet}.
 *
 * @param result - Result of the replica's `propose`.
 * @throws {@link CommandRefusedError} when the command was refused, {@link ResponsesOmittedError} when its result was
 * not stored.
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
 * @param result - Result of the replica's `propose`.
 * @returns The same result. If the command may have been a retry, check `responsesOmitted`.
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readTransaction(result: KvResult): TransactionResult {
  parseObject(result, 'result');
  if (result.type === 'transaction') return result;
  throw result.type === 'refused'
    ? new CommandRefusedError(result.code, result.reason)
    : mismatch('transaction', result.type);
}

/**
 * Decodes the result of {@link encodeOpenSession} or {@link encodeCloseSession}.
 *
 * @param result - Result of the replica's `propose`.
 * @returns The session id.
 * @throws {@link CommandRefusedError} when the command was refused.
 */
export function readSession(result: KvResult): number {
  parseObject(result, 'result');
  if (result.type === 'session') return result.id;
  throw result.type === 'refused'
    ? new CommandRefusedError(result.code, result.reason)
    : mismatch('session', result.type);
}

function onlyResponse(result: TransactionResult): OperationResponse {
  if (result.responsesOmitted) throw new ResponsesOmittedError(result);
  const [response] = result.responses;
  if (response !== undefined && result.responses.length === 1) return response;
  throw new InvalidArgumentError(`the result has ${result.responses.length} responses, but 1 is expected`);
}

function mismatch(expected: string, actual: string): InvalidArgumentError {
  return new InvalidArgumentError(`the result belongs to a ${actual}, but a ${expected} is expected`);
}
