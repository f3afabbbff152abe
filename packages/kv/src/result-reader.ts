/** Converts results of `apply` to the response of a single operation, and refusals to errors. */
import { InvalidArgumentError, SynodError } from '@synod/core';
import type { KeyValue } from './key-value.js';
import type { RefusalCode } from './refusal.js';
import type {
  DeleteRangeResponse,
  KvResult,
  OperationResponse,
  PutResponse,
  TransactionResult,
} from './result.js';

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
