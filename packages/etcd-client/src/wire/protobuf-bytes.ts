/**
 * The primitives of protobuf's wire format (protobuf.dev/programming-guides/encoding): varints of 64 bits, handled as two
 * halves of 32 bits, and values that are preceded by their length.
 */

/** The lowest three bits of a tag. */
export const wireTypes = { varint: 0, fixed64: 1, delimited: 2, startGroup: 3, endGroup: 4, fixed32: 5 };

/** Writes from the end to the start, so that the length of a nested message is known when its prefix is written. */
export class BackwardWriter {
  buffer = Buffer.allocUnsafeSlow(4096);
  /** Number of bytes written. They are at the end of `buffer`. */
  length = 0;

  varint(low: number, high = 0): void {
    const bits = high === 0 ? 32 - Math.clz32(low | 1) : 64 - Math.clz32(high);
    const size = ((bits + 6) / 7) | 0;
    let at = this.reserve(size);
    const { buffer } = this;
    let restLow = low;
    let restHigh = high;
    for (let left = size; left > 1; left--) {
      buffer[at++] = restLow | 0x80;
      restLow = (restLow >>> 7) | (restHigh << 25);
      restHigh >>>= 7;
    }
    buffer[at] = restLow;
  }

  bytes(value: Uint8Array): void {
    const at = this.reserve(value.length);
    this.buffer.set(value, at);
    this.varint(value.length);
  }

  /** Prepends `count` uninitialized bytes, and returns their offset in `buffer`. May reallocate `buffer`. */
  reserve(count: number): number {
    const { buffer, length } = this;
    this.length += count;
    if (this.length > buffer.length) {
      this.buffer = Buffer.allocUnsafeSlow(Math.max(2 * buffer.length, this.length + 256));
      buffer.copy(this.buffer, this.buffer.length - length, buffer.length - length);
    }
    return this.buffer.length - this.length;
  }
}

/** Reads untrusted bytes. Each method throws an `Error` if they are malformed. */
export class Reader {
  position: number;
  /** The end of the message that is being read. */
  end: number;
  /** The upper half of the latest varint, as a signed integer. */
  high = 0;
  readonly #bytes: Uint8Array;
  readonly #copies: boolean;

  constructor(bytes: Uint8Array, start: number, copies = true) {
    this.#bytes = bytes;
    this.#copies = copies;
    this.position = start;
    this.end = bytes.length;
  }

  /** Reads a varint, and returns its lower half as a signed integer. */
  varint(): number {
    let low = 0;
    this.high = 0;
    for (let shift = 0; shift < 64; shift += 7) {
      const byte = this.#bytes[this.#skip(1)] ?? 0;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift >= 28) this.high |= shift === 28 ? bits >>> 4 : bits << (shift - 32);
      if (byte < 0x80) return low;
    }
    throw new Error('proto: integer overflow');
  }

  tag(): number {
    const tag = this.varint() >>> 0;
    if (tag < 8 || this.high !== 0) throw new Error(`proto: illegal tag ${tag}`);
    return tag;
  }

  /** Reads the length of a delimited value, and returns the position of its end. */
  endOfDelimited(): number {
    const end = (this.varint() >>> 0) + this.position;
    if (this.high !== 0 || end > this.end) throw new Error('unexpected EOF');
    return end;
  }

  /** Returns a delimited value: a copy, or else a view. */
  bytes(): Buffer {
    const end = this.endOfDelimited();
    const view = this.#bytes.subarray(this.#skip(end - this.position), end);
    return this.#copies ? Buffer.from(view) : Buffer.from(view.buffer, view.byteOffset, view.length);
  }

  /** Skips the value that follows a tag. */
  skipValue(tag: number): void {
    let groups = 0;
    for (let type = tag & 7; ; type = this.tag() & 7) {
      if (type === wireTypes.varint) this.varint();
      else if (type === wireTypes.delimited) this.position = this.endOfDelimited();
      else if (type === wireTypes.fixed64) this.#skip(8);
      else if (type === wireTypes.fixed32) this.#skip(4);
      else if (type === wireTypes.startGroup) groups++;
      else if (type !== wireTypes.endGroup || groups-- === 0)
        throw new Error(`proto: illegal wireType ${type}`);
      if (groups === 0) return;
    }
  }

  /** Advances by `count` bytes, and returns the previous position. */
  #skip(count: number): number {
    const { position } = this;
    if (position + count > this.end) throw new Error('unexpected EOF');
    this.position += count;
    return position;
  }
}
