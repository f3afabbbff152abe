/**
 * A 64-bit hash of a state, as two words of 32 bits. Uses the mixing functions of MurmurHash3 (Appleby, public
 * domain), one lane for each word.
 */

import { mixBits } from '@synod/core/toolkit';
/** Computes the hash of a sequence of words. */
export class StateHash {
  /** Lower half; final after {@link StateHash.finish}. */
  low = 0;
  /** Upper half; final after {@link StateHash.finish}. */
  high = 0;
  #words = 0;

  /** Resets the hash. */
  clear(): this {
    this.low = 0x2545f491;
    this.high = 0x9e3779b9 | 0;
    this.#words = 0;
    return this;
  }

  /**
   * Adds a word.
   *
   * @param value - An integer, of which only the lower 32 bits are used.
   */
  word(value: number): this {
    const first = Math.imul(value, 0xcc9e2d51);
    let low = this.low ^ Math.imul((first << 15) | (first >>> 17), 0x1b873593);
    low = (low << 13) | (low >>> 19);
    this.low = (Math.imul(low, 5) + 0xe6546b64) | 0;
    const second = Math.imul(value ^ 0x5bd1e995, 0x239b961b);
    let high = this.high ^ Math.imul((second << 17) | (second >>> 15), 0xab0e9789);
    high = ((high << 15) | (high >>> 17)) + low;
    this.high = (Math.imul(high, 5) + 0x561ccd1b) | 0;
    this.#words++;
    return this;
  }

  /** Adds a string. */
  text(value: string): this {
    this.word(value.length);
    for (let position = 0; position < value.length; position++) this.word(value.charCodeAt(position));
    return this;
  }

  /** Completes the hash: `low` and `high` are then final. */
  finish(): this {
    let low = this.low ^ this.#words;
    let high = this.high ^ this.#words;
    low = (low + high) | 0;
    high = (high + low) | 0;
    low = mixBits(low);
    high = mixBits(high);
    low = (low + high) | 0;
    this.low = low;
    this.high = (high + low) | 0;
    return this;
  }
}
