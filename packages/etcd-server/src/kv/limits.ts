/** Limits for single commands. */

const mebibyte = 1024 * 1024;

/**
 * The limits of the store. They decide the results of commands, which are applied again after a restart, so they never
 * change. A server checks its own, lower limits before it proposes a command.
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
   * Maximum number of keys in all ranges that one transaction reads. Counts the ranges of compares, range operations and
   * deletions with `prevKv`. A range operation counts as at most `limit` keys, unless it has sorting, filters or a
   * `revision`. A key that the transaction writes is counted once for each range operation that follows the write.
   * Without this limit, one small command could exhaust the heap of every node. Does not apply to queries outside
   * transactions.
   */
  scannedKeysMax: 4_000_000,
  /**
   * A transaction may read the same data repeatedly. The total that it reads may exceed the size of the store by at most
   * this many bytes.
   */
  repeatedBytesMax: 256 * mebibyte,
} as const;
