/**
 * Support for Bun, which replaces `ws` and `node:http` with its own implementations. As of Bun 1.3 they do not expose
 * the TCP connection, and they omit some events.
 */
import type { WebSocket } from 'ws';
import type { PeerSocket } from './peer-socket.js';

/** Makes a WebSocket of Bun behave as the transport expects. */
export function adaptBunSocket(socket: WebSocket): PeerSocket {
  const on = socket.on.bind(socket);
  const terminate = socket.terminate.bind(socket);
  const adapted = Object.assign(socket, {
    controlFrames: 0,
    // Ignore listeners of `upgrade`: Bun never emits this event, and prints a warning if a listener is added.
    on: (event: string, listener: () => void) => (event === 'upgrade' ? socket : on(event, listener)),
    terminate: () => {
      // Bun emits no `close` for a socket that was still connecting.
      if (socket.readyState === socket.CONNECTING) setImmediate(() => socket.emit('close', 1006, ''));
      terminate();
    },
  });
  for (const event of ['ping', 'pong']) on(event, () => adapted.controlFrames++);
  return adapted;
}
