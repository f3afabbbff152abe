/**
 * Reasons for refusing a command. The text depends only on the code and the limits, so a stored refusal has the same
 * text on every node and after every restart.
 */
import { unreachable } from '@synod/core/internal';
import { type KvLimits, repeatedBytesMax } from '../limits.js';

/** Reason for refusing a command. */
export type RefusalCode =
  /** The bytes are not a valid command of this format version. */
  | 'MALFORMED_COMMAND'
  /** The command is longer than {@link KvLimits.requestBytesMax}. */
  | 'REQUEST_TOO_LARGE'
  /** A key is empty. */
  | 'KEY_EMPTY'
  /** A key is longer than {@link KvLimits.keyBytesMax}. */
  | 'KEY_TOO_LARGE'
  /** A value is longer than {@link KvLimits.valueBytesMax}. */
  | 'VALUE_TOO_LARGE'
  /** There are more compares or operations than {@link KvLimits.operationsMax} permits. */
  | 'TOO_MANY_OPERATIONS'
  /**
   * The ranges of a transaction contain more keys than {@link KvLimits.scannedKeysMax}, or their total size exceeds the
   * size of the store by more than 256 MiB.
   */
  | 'TOO_MANY_KEYS'
  /** A transaction puts a key twice, or puts and deletes it. */
  | 'DUPLICATE_KEY'
  /** A put uses `ignoreValue` or `ignoreLease` on a key that does not exist. */
  | 'KEY_NOT_FOUND'
  /** A put or a revocation names a lease that does not exist. */
  | 'LEASE_NOT_FOUND'
  /**
   * The session was never opened, or it was closed or evicted. If this is a retry, the first attempt may have been
   * applied.
   */
  | 'SESSION_EXPIRED'
  /**
   * A later command of the session was already applied. It is unknown whether this command was applied earlier, but it
   * will not be applied from now on.
   */
  | 'SEQUENCE_STALE'
  /** The revision is no longer in the history. */
  | 'COMPACTED'
  /** The store has not reached the revision. */
  | 'FUTURE_REVISION'
  /** A lease with this id is already granted. */
  | 'LEASE_EXISTS'
  /** A `NOSPACE` alarm is active, or the store exceeds {@link CommandTag.quotaBytes}. */
  | 'NO_SPACE'
  /** A `CORRUPT` alarm is active. */
  | 'CORRUPT'
  /** The metadata does not have the version that the tag requires. */
  | 'METADATA_CHANGED';

/** All refusal codes, in the order of their numbers in snapshots. Only append to this list. */
export const refusalCodes = [
  'MALFORMED_COMMAND',
  'REQUEST_TOO_LARGE',
  'KEY_EMPTY',
  'KEY_TOO_LARGE',
  'VALUE_TOO_LARGE',
  'TOO_MANY_OPERATIONS',
  'TOO_MANY_KEYS',
  'DUPLICATE_KEY',
  'KEY_NOT_FOUND',
  'LEASE_NOT_FOUND',
  'SESSION_EXPIRED',
  'SEQUENCE_STALE',
  'COMPACTED',
  'FUTURE_REVISION',
  'LEASE_EXISTS',
  'NO_SPACE',
  'CORRUPT',
  'METADATA_CHANGED',
] as const satisfies readonly RefusalCode[];

/** Returns the explanation of a code. */
export function refusalReason(code: RefusalCode, limits: KvLimits): string {
  switch (code) {
    case 'MALFORMED_COMMAND':
      return 'the command cannot be decoded: create it with the encoders of the same version of @synod/kv';
    case 'REQUEST_TOO_LARGE':
      return `the command is too large: at most ${limits.requestBytesMax} bytes are allowed`;
    case 'KEY_EMPTY':
      return 'a key is empty: it must have at least 1 byte';
    case 'KEY_TOO_LARGE':
      return `a key is too large: at most ${limits.keyBytesMax} bytes are allowed`;
    case 'VALUE_TOO_LARGE':
      return `a value is too large: at most ${limits.valueBytesMax} bytes are allowed`;
    case 'TOO_MANY_OPERATIONS':
      return `the transaction has too many compares or operations: at most ${limits.operationsMax} are allowed in each list`;
    case 'TOO_MANY_KEYS':
      return `the transaction would scan too many keys: its ranges may contain at most ${limits.scannedKeysMax} in total, and may repeat at most ${repeatedBytesMax} bytes, so use smaller ranges or read outside a transaction`;
    case 'DUPLICATE_KEY':
      return 'the transaction puts a key twice, or puts and deletes it: each key may be changed only once';
    case 'KEY_NOT_FOUND':
      return 'a put uses ignoreValue or ignoreLease, but the key does not exist: put it with a value first';
    case 'LEASE_NOT_FOUND':
      return 'the lease was never granted, or has been revoked: grant a new one';
    case 'SESSION_EXPIRED':
      return 'the session does not exist, was closed or has expired: open a new one; if this is a retry, the first attempt may have been applied';
    case 'SEQUENCE_STALE':
      return 'a later command of the session was already applied: send each command only after the previous one has returned';
    case 'COMPACTED':
      return 'the revision has been compacted: use a later one';
    case 'FUTURE_REVISION':
      return 'the revision is in the future: use the current or an earlier one';
    case 'LEASE_EXISTS':
      return 'a lease with this id exists: use another id';
    case 'NO_SPACE':
      return 'the quota is exceeded or the NOSPACE alarm is active: delete keys, compact, and clear the alarm';
    case 'CORRUPT':
      return 'the CORRUPT alarm is active: replace the member whose state differs, and clear the alarm';
    case 'METADATA_CHANGED':
      return 'the metadata has changed since the command was created: create the command again';
    default:
      return unreachable(code);
  }
}
