/**
 * Reads a client's socket into reused memory. By default, Node.js allocates a buffer for each read, and `ws` copies the
 * reads of a long message into another one. That doubles the garbage of a download, whose collection is its largest cost.
 */
import type { OnReadOpts, Socket } from 'node:net';
import { viewBytesMin } from '../../calls/payload.js';
import { pooledBytesMax, reusedMessages } from '../../sockets/reused-memory.js';

/** Earlier reads of a message are left to the garbage collector, so that a server cannot make the list grow without end. */
const keptReadsMax = 128;

/**
 * All sockets read into this buffer, and each read is copied at once. A message that lies within one read is a view of
 * reused memory. With this size, such a message is too short for `ownBytes` to pass a view of it to the user.
 */
const readBuffer = Buffer.allocUnsafeSlow(viewBytesMin);

/** The reads of one socket. */
export interface ReusedReads {
  /** Options that `ws` passes on to `net.connect` or `tls.connect`. The socket emits `data` as usual. */
  readonly socketOptions: { readonly onread: OnReadOpts };
  /** Call this whenever `ws` emits a message. */
  onMessage(): void;
}

/** Returns the reads of a new socket. */
export function reusedReads(): ReusedReads {
  /** The reusable reads that `ws` may still hold. */
  const held: Uint8Array[] = [];
  let hasMessage = false;
  function callback(this: Socket, length: number): boolean {
    const read = reusedMessages.allocate(length);
    readBuffer.copy(read, 0, 0, length);
    hasMessage = false;
    const hasRoom = this.push(read);
    // If this read has completed a message, `ws` is done with all earlier ones.
    if (hasMessage) for (const earlier of held.splice(0)) reusedMessages.release?.(earlier);
    if (length > pooledBytesMax && held.push(read) > keptReadsMax) held.shift();
    return hasRoom;
  }
  return {
    socketOptions: { onread: { buffer: readBuffer, callback } },
    onMessage() {
      hasMessage = true;
    },
  };
}
