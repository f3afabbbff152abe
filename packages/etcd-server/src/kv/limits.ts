/** Limits for single commands. */

const mebibyte = 1024 * 1024;

/**
 * The limits of the store. They must never change, because a command that is replayed after a restart must have the
 * same result as before. A server checks its own, lower limits before it proposes a command.
 */
export const kvLimits = {
  /** Maximum length of a key in bytes. */
  keyBytesMax: mebibyte,
  /** Maximum length of an encoded command in bytes. */
  requestBytesMax: 1024 * mebibyte,
  /**
   * Maximum length of each of a transaction's three lists (compares, success and failure). For a nested transaction, the
   * maximum is reduced by the length of the outer transaction's longest list. The total number of compares and
   * operations in a command is at most four times this limit.
   */
  operationsMax: 4096,
  /**
   * Maximum number of keys in all ranges that one transaction reads. Without this limit, one small command could
   * exhaust the heap of every node. It does not apply to queries outside transactions.
   * - The ranges of compares, range operations and deletions with `prevKv` are counted. Single keys are not, nor are
   *   `countOnly` ranges without a `revision`.
   * - A range operation counts as at most `limit` keys plus those that the transaction has deleted before it. This cap
   *   does not apply if it has sorting, filters or a `revision`.
   * - A key that the transaction puts can count once for each range operation that follows the put.
   */
  scannedKeysMax: 4_000_000,
  /**
   * A transaction may read the same data repeatedly. The total that it reads may exceed the size of the store by at most
   * this many bytes.
   */
  repeatedBytesMax: 256 * mebibyte,
} as const;
