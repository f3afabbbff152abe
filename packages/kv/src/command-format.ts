/**
 * Numeric codes of the command format, version 1. They are stored in logs: add new ones, but never change existing
 * ones.
 */
import type { CompareResult, CompareTarget, SortTarget } from './transaction.js';

/** First byte of every command. */
export const commandFormat = 1;

/** Second byte of every command. */
export const commandKinds = {
  openSession: 1,
  closeSession: 2,
  transaction: 3,
  sessionTransaction: 4,
  tagged: 5,
  compact: 6,
  setHistoryLimit: 7,
  grantLease: 8,
  revokeLease: 9,
  setAlarm: 10,
  setMetadata: 11,
} as const;

/** Alarm types in the order of their number. */
export const alarmTypes = ['NOSPACE', 'CORRUPT'] as const;

/** First byte of every operation. */
export const operationTypes = { range: 1, put: 2, deleteRange: 3, transaction: 4 } as const;

/** Compare targets in the order of their number. */
export const compareTargets: readonly CompareTarget[] = [
  'version',
  'createRevision',
  'modRevision',
  'value',
  'lease',
];

/** Compare results in the order of their number, which is stored in the low two bits of a byte. */
export const compareResults: readonly CompareResult[] = ['equal', 'greater', 'less', 'not-equal'];

/** Flags in the upper bits of a compare's result byte. */
export const compareFlags = { rangeEnd: 4, negative: 8 } as const;

/** Flags of a put. */
export const putFlags = { prevKv: 1, ignoreValue: 2, ignoreLease: 4, lease: 8 } as const;

/** Flags of a delete operation. */
export const deleteRangeFlags = { rangeEnd: 1, prevKv: 2 } as const;

/** Flags of a range operation. */
export const rangeFlags = {
  rangeEnd: 1,
  keysOnly: 2,
  countOnly: 4,
  limit: 8,
  sort: 16,
  filter: 32,
  revision: 64,
} as const;

/** Sort targets in the order of their number, which is stored in the low three bits of a byte. */
export const sortTargets: readonly SortTarget[] = [
  'key',
  'version',
  'createRevision',
  'modRevision',
  'value',
];

/** Flags in the upper bits of a sort byte. */
export const rangeSortFlags = { descending: 8 } as const;

/**
 * Maximum nesting depth of transactions, including the outermost. Limits the recursion when decoding a malicious
 * command.
 */
export const nestingDepthMax = 32;

/**
 * The total number of compares and operations in a command, including nested ones, is at most `operationsMax` times
 * this factor.
 */
export const operationsTotalFactor = 4;
