/** What the server and the client use of Node.js and `ws`. */
import type { LinkPlatform } from './batch-link.js';

const resolved = Promise.resolve();

/** Memory and scheduling on Node.js. */
export const nodeLinkPlatform: LinkPlatform = {
  allocate: (length) => Buffer.allocUnsafe(length),
  // A tick that a promise callback requests runs after all other promise callbacks.
  afterTurn: (callback) => void resolved.then(() => process.nextTick(callback)),
};

/**
 * Returns the settings of a WebSocket. Compression would let the other end control memory use. Browsers and proxies split
 * messages, but each fragment and each socket read costs extra memory, so their numbers are limited.
 */
export function linkSocketOptions(messageBytesMax: number) {
  return {
    perMessageDeflate: false,
    maxPayload: messageBytesMax,
    maxFragments: Math.ceil(messageBytesMax / 1024) + 16,
    maxBufferedChunks: Math.ceil(messageBytesMax / 256) + 256,
    closeTimeout: 500,
  };
}
