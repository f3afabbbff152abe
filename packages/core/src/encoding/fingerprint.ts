/**
 * Digests of states, for trace hashes, recordings and the detection of diverged replicas. A digest combines two 32-bit
 * hashes, based on FNV-1a, of numbers, strings and bytes.
 */
import { isBytes } from '../checks/arguments.js';

/** Digest of the protocol state: 16 lower-case hexadecimal digits, equal for equal states. */
export type Fingerprint = string;

/**
 * Computes a {@link Fingerprint} from a sequence of values. Equal sequences give equal digests, and order matters.
 * Only `plain` includes a value's type: `number(1)` and `boolean(true)` give the same digest. If a field's type can
 * vary, use `plain` or add a type tag before the value. Not cryptographic.
 *
 * @example
 * ```ts
 * const digest = new FingerprintBuilder().number(3).text('leader').digest();
 * ```
 */
export class FingerprintBuilder {
  #low = 0x811c9dc5;
  #high = 0x9e3779b9;

  /**
   * Adds a number.
   *
   * @param value - Any safe integer.
   */
  number(value: number): this {
    this.#word(value | 0);
    this.#word(Math.floor(value / 0x100000000) | 0);
    return this;
  }

  /**
   * Adds a string.
   *
   * @param value - Any string, or `undefined` (which differs from every string).
   */
  text(value: string | undefined): this {
    if (value === undefined) return this.number(-1);
    this.number(value.length);
    for (let position = 0; position < value.length; position++) this.#word(value.charCodeAt(position));
    return this;
  }

  /** Adds bytes. */
  bytes(value: Uint8Array): this {
    this.number(value.length);
    for (let position = 0; position < value.length; position++) this.#word(value[position] ?? 0);
    return this;
  }

  /** Adds a boolean. */
  boolean(value: boolean): this {
    return this.number(value ? 1 : 0);
  }

  /**
   * Adds any plain value including its type: numbers, strings, booleans, `undefined`, `null`, bytes, and arrays and
   * objects of them. The order of an object's fields does not matter, and `undefined` fields count as absent. Slower
   * than the other methods, but covers the value completely without knowing its type.
   *
   * @param value - Any plain value. Values of other types count as `undefined`.
   */
  plain(value: unknown): this {
    if (typeof value === 'number') {
      if (Number.isSafeInteger(value)) return this.number(1).number(value);
      return this.number(2).text(String(value));
    }
    if (typeof value === 'string') return this.number(3).text(value);
    if (typeof value === 'boolean') return this.number(4).boolean(value);
    if (isBytes(value)) return this.number(5).bytes(value);
    if (Array.isArray(value)) {
      this.number(6).number(value.length);
      for (const item of value) this.plain(item);
      return this;
    }
    if (typeof value !== 'object') return this.number(0);
    if (value === null) return this.number(8);
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    fields.sort(([left], [right]) => (left < right ? -1 : 1));
    this.number(7).number(fields.length);
    for (const [name, field] of fields) this.text(name).plain(field);
    return this;
  }

  /** Returns the digest of all values added so far. */
  digest(): Fingerprint {
    return hex(mix(this.#high)) + hex(mix(this.#low ^ this.#high));
  }

  #word(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x01000193);
    this.#high = Math.imul(this.#high ^ (word + (this.#low >>> 15)), 0x85ebca6b);
    this.#high ^= this.#high >>> 13;
  }
}

function mix(word: number): number {
  const mixed = Math.imul(word ^ (word >>> 16), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
