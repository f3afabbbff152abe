/**
 * Limits what one transaction reads. Every node applies a command, and applies it again after a restart, so a small
 * command that reads the same data thousands of times could otherwise stop a group permanently.
 */
import { intervalOf, isOneKey } from './key-range.js';
import { type KeyText, textOf } from './key-text.js';
import { repeatedBytesMax } from './limits.js';
import { sortsOrFilters } from './range-query.js';
import type { DeleteRangeOperation, KeyRange, PutOperation, RangeOperation } from './transaction.js';
import type { KeyView, VersionedKeys } from './versions/versioned-keys.js';

/**
 * The limit on history lookups per transaction, as a multiple of `scannedKeysMax`. Lookups have a higher limit than
 * scanned keys because they need no memory.
 */
const lookupsPerKey = 4;

/** Adds up upper bounds for the reads of a transaction before it is executed. The same on every node. */
export class ReadBudget {
  readonly #keys: VersionedKeys;
  #keysLeft: number;
  #lookupsLeft: number;
  #bytesLeft: number;
  /**
   * Write operations since the last range operation. Their size is computed only if another range operation follows,
   * which is rare.
   */
  readonly #writes: (PutOperation<Uint8Array> | DeleteRangeOperation<Uint8Array>)[] = [];
  #putSizes: Map<KeyText, number> | undefined;
  #putBytes = 0;
  #deletedKeys = 0;

  constructor(keys: VersionedKeys, scannedKeysMax: number) {
    this.#keys = keys;
    this.#keysLeft = scannedKeysMax;
    this.#lookupsLeft = lookupsPerKey * scannedKeysMax;
    this.#bytesLeft = keys.log.bytes + repeatedBytesMax;
  }

  get isExceeded(): boolean {
    return this.#keysLeft < 0 || this.#lookupsLeft < 0 || this.#bytesLeft < 0;
  }

  /** Counts all keys of a range as they were before the transaction. */
  scan(range: KeyRange<Uint8Array>, view: KeyView = this.#keys): void {
    if (this.isExceeded) return;
    const interval = intervalOf(range);
    if (!isOneKey(range)) this.#keysLeft -= view.count(interval);
    if (!this.isExceeded) this.#bytesLeft -= view.bytesIn(interval, Number.POSITIVE_INFINITY);
  }

  /** Counts a write, because later range operations can read the written data. */
  write(operation: PutOperation<Uint8Array> | DeleteRangeOperation<Uint8Array>): void {
    this.#writes.push(operation);
    if (operation.type === 'deleteRange' && operation.prevKv === true) this.scan(operation);
  }

  /** Counts a range operation, whose revision must be readable. */
  read(range: RangeOperation<Uint8Array>): void {
    const { revision = 0, limit = 0 } = range;
    const interval = intervalOf(range);
    const putSizes = this.#measureWrites();
    if (revision > 0) {
      // At a past revision, even a request for only the count has to visit every key, including those that were created
      // later.
      if (!isOneKey(range)) this.#lookupsLeft -= this.#keys.countWithDeleted(interval) + putSizes.size;
      this.scan(range, this.#keys.at(revision));
    } else if (isOneKey(range)) {
      this.#bytesLeft -= putSizes.get(interval.first) ?? this.#keys.bytesIn(interval, 1);
    } else if (range.countOnly !== true) {
      const keysMax =
        limit > 0 && !sortsOrFilters(range) ? limit + this.#deletedKeys : Number.POSITIVE_INFINITY;
      this.#keysLeft -= Math.min(keysMax, this.#keys.count(interval) + putSizes.size);
      if (!this.isExceeded) this.#bytesLeft -= this.#keys.bytesIn(interval, keysMax + 1) + this.#putBytes;
    }
  }

  #measureWrites(): ReadonlyMap<KeyText, number> {
    this.#putSizes ??= new Map();
    for (const write of this.#writes.splice(0)) {
      if (write.type === 'deleteRange') this.#deletedKeys += this.#keys.count(intervalOf(write));
      else {
        const bytes = write.key.length + (write.value?.length ?? this.#keys.bytesIn(intervalOf(write), 1));
        this.#putSizes.set(textOf(write.key), bytes);
        this.#putBytes += bytes;
      }
    }
    return this.#putSizes;
  }
}
