/** Limits for single commands and for sessions. */
import { SynodError } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';

/**
 * Limits of a store.
 *
 * @remarks Limits influence the result of a command, and commands in the log are applied again after a restart.
 * Therefore all nodes of a group must have the same limits, and these must never change. A snapshot contains the limits
 * of its store, and a store with other limits refuses the snapshot.
 */
export interface KvLimits {
  /** Maximum length of a key in bytes: 1 to 1 MiB. Default 4096. */
  readonly keyBytesMax: number;
  /** Maximum length of a value in bytes: 0 to 1 GiB. Default 1 MiB. */
  readonly valueBytesMax: number;
  /** Maximum length of an encoded command in bytes: 64 to 1 GiB. Default 1.5 MiB, like etcd. */
  readonly requestBytesMax: number;
  /**
   * Maximum length of each of a transaction's three lists (compares, success and failure): 1 to 4096. Default 128, like
   * etcd. For a nested transaction, the maximum is reduced by the length of the outer transaction's longest list. The
   * total number of compares and operations in a command is at most four times this limit.
   */
  readonly operationsMax: number;
  /**
   * Maximum number of keys in all ranges that one transaction reads: 1 to 2^32. Default 100 000. Counts the ranges of
   * compares, range operations and deletions with `prevKv`. A range operation counts as at most `limit` keys, unless it
   * has sorting, filters or a `revision`. A key that the transaction writes is counted once for each range operation
   * that follows the write. This limit bounds the work that a small command can cause on every node. Does not apply to
   * queries outside transactions.
   */
  readonly scannedKeysMax: number;
  /**
   * Maximum number of open sessions: 1 to 1 000 000. Default 10 000. Opening one more closes the least recently used
   * one.
   */
  readonly sessionsMax: number;
  /** Largest result that a session stores in full, measured in bytes of keys and values: 0 to 1 MiB. Default 4096. */
  readonly sessionResultBytesMax: number;
}

/** The limits, in the order in which snapshots store them. Only append to this list. */
export const limitNames = [
  'keyBytesMax',
  'valueBytesMax',
  'requestBytesMax',
  'operationsMax',
  'scannedKeysMax',
  'sessionsMax',
  'sessionResultBytesMax',
] as const;

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const gibibyte = 1024 * mebibyte;

/**
 * A transaction may read the same data repeatedly. The total that it reads may exceed the size of the store by at most
 * this many bytes.
 */
export const repeatedBytesMax = 256 * mebibyte;

/** Default limits. The same in every version of this package. */
export const defaultKvLimits: KvLimits = {
  keyBytesMax: 4 * kibibyte,
  valueBytesMax: mebibyte,
  requestBytesMax: 1.5 * mebibyte,
  operationsMax: 128,
  scannedKeysMax: 100_000,
  sessionsMax: 10_000,
  sessionResultBytesMax: 4 * kibibyte,
};

/**
 * The most permissive limits, for a store whose servers enforce their own limits with {@link KvStateMachine.check}
 * before they propose. The servers' limits can then change at a restart. These values never change between releases.
 */
export const widestKvLimits: KvLimits = {
  ...defaultKvLimits,
  keyBytesMax: mebibyte,
  valueBytesMax: gibibyte,
  requestBytesMax: gibibyte,
  operationsMax: 4096,
  // This limit depends on the state, so servers cannot check it before proposing. With a higher limit, one result could
  // exhaust the heap of every node.
  scannedKeysMax: 4_000_000,
};

/** Applies the defaults and checks all ranges. */
export function resolveLimits(given: Partial<KvLimits>, defaults = defaultKvLimits): KvLimits {
  const limits = { ...defaults, ...given };
  return {
    keyBytesMax: parseInteger(limits.keyBytesMax, 'keyBytesMax', 1, mebibyte),
    valueBytesMax: parseInteger(limits.valueBytesMax, 'valueBytesMax', 0, gibibyte),
    requestBytesMax: parseInteger(limits.requestBytesMax, 'requestBytesMax', 64, gibibyte),
    operationsMax: parseInteger(limits.operationsMax, 'operationsMax', 1, 4096),
    scannedKeysMax: parseInteger(limits.scannedKeysMax, 'scannedKeysMax', 1, 2 ** 32),
    sessionsMax: parseInteger(limits.sessionsMax, 'sessionsMax', 1, 1_000_000),
    sessionResultBytesMax: parseInteger(limits.sessionResultBytesMax, 'sessionResultBytesMax', 0, mebibyte),
  };
}

/** A snapshot was created by a store with other limits. Nothing was restored. Code `LIMITS_DIFFER`. */
export class LimitsDifferError extends SynodError {
  /**
   * @param own - Limits of this store, in the order in which snapshots store them.
   * @param stored - Limits in the snapshot.
   */
  constructor(own: readonly number[], stored: readonly number[]) {
    super({
      code: 'LIMITS_DIFFER',
      message: `the snapshot was created with the limits ${stored.join(', ')}, but this store has ${own.join(', ')} (${limitNames.join(', ')}): configure the same limits on every node of a group`,
    });
  }
}

/** Returns the limits as numbers, in the order in which snapshots store them. */
export function limitNumbers(limits: KvLimits): readonly number[] {
  return limitNames.map((name) => limits[name]);
}
