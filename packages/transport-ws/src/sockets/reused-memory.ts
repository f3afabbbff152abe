/** Reuses the memory of messages on Node.js, which saves page faults and garbage collections. */
import { type MessageMemory, shortBytesMax } from './message-memory.js';

/** Only the latest spare buffers are tried. That is more than a stream's window of long items, or a frame and its pieces. */
const triesMax = 8;

/** The memory of the mesh's frames. Its short frames share blocks, which must not be reused. */
export const reusedFrames = createReusedMemory(shortBytesMax, triesMax);

/** Messages between servers and clients of up to this length share the blocks of `Buffer`. */
export const pooledBytesMax = 4096;

/** The memory of the messages between servers and clients. A change of a topic needs one buffer for each subscriber. */
export const reusedMessages = createReusedMemory(pooledBytesMax, 1024);

/**
 * @param cheapBytesMax - The memory of a message up to this length is not reused.
 * @param sparesMax - How many buffers are kept for reuse.
 */
function createReusedMemory(cheapBytesMax: number, sparesMax: number): MessageMemory {
  // Oldest first. They are weak, so that the garbage collector can free them.
  const spares: WeakRef<ArrayBufferLike>[] = [];
  return {
    allocate(length) {
      if (length <= cheapBytesMax) return Buffer.allocUnsafe(length);
      for (let position = spares.length - 1; position >= Math.max(0, spares.length - triesMax); position--) {
        const buffer = spares[position]?.deref();
        if (buffer === undefined || buffer.byteLength < length || buffer.byteLength >= 2 * length) continue;
        spares.splice(position, 1);
        return Buffer.from(buffer, 0, length);
      }
      // Never from the pool of `Buffer`, whose blocks other messages share.
      return Buffer.allocUnsafeSlow(length);
    },
    release(message) {
      if (message.length > cheapBytesMax && spares.push(new WeakRef(message.buffer)) > sparesMax)
        spares.shift();
    },
  };
}
