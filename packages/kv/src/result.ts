/** Results of applied commands, the same on every node. Refusals are results too, not exceptions. */
import type { KeyValue } from './key-value.js';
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
