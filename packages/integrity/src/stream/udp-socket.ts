/** Helpers for sockets of `node:dgram`, shared by `udpStream` and `udpServer`. */
import type { Socket } from 'node:dgram';
import { parseFunctions } from '@synod/core/toolkit';

/** Holds the datagrams that arrive while the process is busy. The operating system may grant less. */
const receiveBufferBytes = 4 * 2 ** 20;

/** @throws InvalidArgumentError when the argument is not a socket. */
export function parseSocket(socket: Socket): void {
  parseFunctions(socket, 'socket', ['send', 'on', 'close', 'remoteAddress']);
}

/** Asks for a large receive buffer, as soon as the socket is bound. */
export function enlargeReceiveBuffer(socket: Socket): void {
  const enlarge = () => succeeds(() => socket.setRecvBufferSize(receiveBufferBytes));
  if (!enlarge()) socket.once('listening', enlarge);
}

/** Returns `false` if `call` throws. A socket reveals whether it is bound, connected or closed only by throwing. */
export function succeeds(call: () => unknown): boolean {
  try {
    call();
    return true;
  } catch {
    return false;
  }
}
