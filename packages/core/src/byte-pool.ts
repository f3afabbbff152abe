/** Allocates small byte arrays from shared blocks, because each `ArrayBuffer` is expensive to create and to collect. */

const blockBytes = 16 * 1024;

/**
 * A source of byte arrays that share their `ArrayBuffer`, like the pool of Node's `Buffer`. One array keeps a whole
 * block of 16 KiB alive, so use a pool only for arrays with similar lifetimes.
 */
export class BytePool {
  #block = new ArrayBuffer(0);
  #used = blockBytes;

  /** Returns an array of zeros that overlaps no other array. Arrays longer than 4 KiB get their own buffer. */
  allocate(length: number): Uint8Array {
    if (length === 0 || length > blockBytes / 4) return new Uint8Array(length);
    if (this.#used + length > blockBytes) {
      this.#block = new ArrayBuffer(blockBytes);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#block, this.#used, length);
    this.#used += length;
    return bytes;
  }

  /** Returns a copy of `bytes`. */
  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
