/** The bytes of a stream that have arrived but have not been decoded. */

const empty = Buffer.alloc(0);

/** A queue of bytes that copies nothing as long as each chunk consists of whole messages. */
export class ByteQueue {
  /** The queued bytes. */
  bytes: Buffer = empty;
  /** Buffer in which chunks are joined; `bytes` ends at offset `#end` in it. Empty unless `bytes` is a copy. */
  #storage = empty;
  #end = 0;

  /** Appends a chunk. */
  append(chunk: Buffer): void {
    if (this.bytes.length === 0) {
      this.bytes = chunk;
      return;
    }
    const length = this.bytes.length + chunk.length;
    if (this.#end + chunk.length > this.#storage.length) this.#move(Math.ceil(length * 1.5));
    this.#end += chunk.copy(this.#storage, this.#end);
    this.bytes = this.#storage.subarray(this.#end - length, this.#end);
  }

  /** Removes and returns the first `length` bytes. Default: all bytes. */
  take(length = this.bytes.length): Buffer {
    const { bytes } = this;
    if (length < bytes.length) {
      this.bytes = bytes.subarray(length);
      return bytes.subarray(0, length);
    }
    this.bytes = empty;
    this.#storage = empty;
    return bytes;
  }

  /**
   * Copies the queued bytes, so that they do not keep the socket's read buffer alive. Returns the size of the queue's
   * own buffer.
   */
  retain(): number {
    if (this.#storage === empty && this.bytes.length > 0) this.#move(this.bytes.length);
    return this.#storage.length;
  }

  #move(capacity: number): void {
    // Not from the pool, because the rest of a message may never arrive.
    this.#storage = Buffer.allocUnsafeSlow(capacity);
    this.#end = this.bytes.copy(this.#storage);
    this.bytes = this.#storage.subarray(0, this.#end);
  }
}
