/**
 * Reuses the buffers of large responses. Allocating them costs more than filling them: new memory causes page faults,
 * and V8 starts a full garbage collection for every 64 MiB of it.
 */

/** Node's own pool serves shorter buffers. */
export const borrowedBytesMin = 4096;
const borrowedBytesMax = 512 * 1024;
const spareBytesMax = 16 * 1024 * 1024;

/** The unused buffers by their size, which is a power of two. */
const spares = new Map<number, ArrayBufferLike[]>();
let spareBytes = 0;
const borrowed = new WeakSet<ArrayBufferLike>();

/** Returns an uninitialized buffer. If it is never passed to {@link recycle}, it is garbage-collected. */
export function borrow(length: number): Buffer {
  if (length < borrowedBytesMin || length > borrowedBytesMax) return Buffer.allocUnsafe(length);
  const size = 1 << (32 - Math.clz32(length - 1));
  let buffer = spares.get(size)?.pop();
  if (buffer !== undefined) spareBytes -= size;
  else if (spareBytes + size > spareBytesMax) {
    // Makes room for the sizes that are needed now.
    spares.clear();
    spareBytes = 0;
  }
  buffer ??= Buffer.allocUnsafeSlow(size).buffer;
  borrowed.add(buffer);
  return Buffer.from(buffer, 0, length);
}

/** Copies bytes into a borrowed buffer. Write the copy to only one HTTP/2 stream, which then recycles it. */
export function borrowCopy(bytes: Uint8Array): Buffer {
  const copy = borrow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Takes back the whole buffer of a view, if it was borrowed. No part of it may be used afterwards. */
export function recycle({ buffer }: Uint8Array): void {
  if (!borrowed.delete(buffer) || spareBytes + buffer.byteLength > spareBytesMax) return;
  const unused = spares.get(buffer.byteLength) ?? [];
  unused.push(buffer);
  spares.set(buffer.byteLength, unused);
  spareBytes += buffer.byteLength;
}
