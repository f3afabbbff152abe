/** What the server and the client use of Node.js and `ws`. */
import { socketOptions } from '../../sockets/socket-options.js';
import { batchBytesMax, type LinkPlatform } from './batch-link.js';

const resolved = Promise.resolve();
/** The memory of the last long messages. Reusing it saves page faults and garbage collections. */
const spares: WeakRef<ArrayBufferLike>[] = [];
/** More than a stream's window of long items. */
const sparesMax = 8;

/** Memory and scheduling on Node.js. */
export const nodeLinkPlatform: LinkPlatform = {
  allocate(length) {
    const buffer = length > batchBytesMax ? spares.pop()?.deref() : undefined;
    const fits = buffer !== undefined && length <= buffer.byteLength && buffer.byteLength < 2 * length;
    return fits ? Buffer.from(buffer, 0, length) : Buffer.allocUnsafe(length);
  },
  release(message) {
    // An application may have made the pool of `Buffer` so large that it holds long messages too.
    if (message.length > Math.max(batchBytesMax, Buffer.poolSize) && spares.length < sparesMax)
      spares.push(new WeakRef(message.buffer));
  },
  // A tick that a promise callback requests runs after all other promise callbacks.
  afterTurn: (callback) => void resolved.then(() => process.nextTick(callback)),
};

/** Returns the settings of a WebSocket. A closed one waits half a second for the other end's close frame. */
export function linkSocketOptions(messageBytesMax: number) {
  return { closeTimeout: 500, ...socketOptions({ frameBytesMax: messageBytesMax }) };
}

/** Returns a received message as a plain array, whose views are cheaper to create than those of a `Buffer`. */
export function plainView({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
