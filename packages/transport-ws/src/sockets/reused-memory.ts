/** Reuses the memory of long outgoing messages on Node.js, which saves page faults and garbage collections. */
import { type MessageMemory, shortBytesMax } from './message-memory.js';

/** The buffers of the last long messages, oldest first. They are weak, so that the garbage collector can free them. */
const spares: WeakRef<ArrayBufferLike>[] = [];
/** More than a stream's window of long items, or a frame and its pieces in transit. */
const sparesMax = 8;

/** The memory that all sockets of `ws` in this process share. */
export const reusedMemory: MessageMemory = {
  allocate(length) {
    if (length <= shortBytesMax) return Buffer.allocUnsafe(length);
    for (let position = spares.length - 1; position >= 0; position--) {
      const buffer = spares[position]?.deref();
      if (buffer === undefined || buffer.byteLength < length || buffer.byteLength >= 2 * length) continue;
      spares.splice(position, 1);
      return Buffer.from(buffer, 0, length);
    }
    // Never from the pool of `Buffer`, which an application may have made large enough for long messages.
    return Buffer.allocUnsafeSlow(length);
  },
  release(message) {
    if (message.length > shortBytesMax && spares.push(new WeakRef(message.buffer)) > sparesMax)
      spares.shift();
  },
};
