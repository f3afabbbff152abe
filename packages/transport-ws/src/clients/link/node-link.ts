/** What the server and the client use of Node.js and `ws`. */
import { reusedMessages } from '../../sockets/reused-memory.js';
import { socketOptions } from '../../sockets/socket-options.js';
import type { LinkPlatform } from './batch-link.js';

const resolved = Promise.resolve();

/** Memory and scheduling on Node.js. */
export const nodeLinkPlatform: LinkPlatform = {
  ...reusedMessages,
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
