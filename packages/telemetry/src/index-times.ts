/** Records the time at which an advancing log index, such as the commit index, reached each entry. */
import type { LogIndex } from '@synod/core';

/** Minimum number of index advances to keep. The history is trimmed when it reaches twice this number. */
const advancesKept = 1024;

/** The recent history of one index. */
export class IndexTimes {
  readonly #indexes: LogIndex[] = [];
  readonly #timesMs: number[] = [];

  /** The current value of the index. */
  get index(): LogIndex {
    return this.#indexes.at(-1) ?? 0;
  }

  /** Records the current value. The history is reset if this is the first value or if the index has decreased. */
  set(index: LogIndex, nowMs: number): void {
    const { length } = this.#indexes;
    if (length > 0 && index === this.index) return;
    if (index < this.index) this.#forget(length);
    else if (length >= 2 * advancesKept) this.#forget(advancesKept);
    this.#indexes.push(index);
    this.#timesMs.push(nowMs);
  }

  /**
   * Returns when the index reached an entry; `undefined` if the index has not reached the entry yet, or reached it
   * before the start of the history.
   */
  timeOf(index: LogIndex): number | undefined {
    let before = this.#indexes.length - 1;
    while (before >= 0 && (this.#indexes[before] ?? 0) >= index) before--;
    return before < 0 ? undefined : this.#timesMs[before + 1];
  }

  #forget(count: number): void {
    this.#indexes.splice(0, count);
    this.#timesMs.splice(0, count);
  }
}
