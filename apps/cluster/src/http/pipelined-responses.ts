/**
 * The response to a pipelined request (RFC 9112 §9.3.2) waits until the earlier responses are complete. If the connection
 * closes before that, Node.js does not emit `close` on the response, so a stream would never release its resources.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

const waitingBySocket = new WeakMap<Socket, Set<ServerResponse>>();

/** Ensures that a new response emits `close` when its connection closes. */
export function closeWithConnection(outgoing: ServerResponse): void {
  if (outgoing.socket !== null) return;
  const { socket } = outgoing.req;
  const waiting = waitingBySocket.get(socket) ?? watch(socket);
  const remove = () => waiting.delete(outgoing);
  waiting.add(outgoing.once('socket', remove).once('close', remove));
}

function watch(socket: Socket): Set<ServerResponse> {
  const waiting = new Set<ServerResponse>();
  waitingBySocket.set(socket, waiting);
  socket.once('close', () => {
    for (const outgoing of waiting) outgoing.destroy().emit('close');
  });
  return waiting;
}
