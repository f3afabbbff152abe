/** Listens on TCP ports and Unix domain sockets, and detects whether a connection uses TLS. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import { connect, Server, type Socket } from 'node:net';
import type { ListenAddress } from '../addresses.js';
import { ListenError } from './listen-error.js';

/** First byte of a TLS handshake (RFC 8446 §5.1). */
const tlsHandshakeType = 22;

/**
 * Starts listening.
 *
 * @param address - The address.
 * @param option - Option of the command line that sets the address, for errors.
 * @param accept - Called with each connection.
 * @throws {@link ListenError} when the address cannot be bound.
 */
export async function listenOn(
  { host, port, path }: ListenAddress,
  option: string | undefined,
  accept: (socket: Socket) => void,
): Promise<Server> {
  // Keep-alive probes detect that a client's machine has disappeared, so that the client's watches are closed.
  const server = new Server({ noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 }, accept);
  try {
    if (path !== undefined) await removeStaleSocket(path);
    await once(server.listen(path === undefined ? { host, port } : { path }), 'listening');
    return server;
  } catch (error) {
    throw error instanceof Error ? new ListenError(path ?? host, port, error, option) : error;
  }
}

/** Removes the socket file of a killed process. */
async function removeStaleSocket(path: string): Promise<void> {
  const stats = await fs.lstat(path).catch(() => undefined);
  if (stats?.isSocket() !== true) return;
  const probe = connect({ path });
  await once(probe, 'connect').catch(() => fs.rm(path));
  probe.destroy();
}

/**
 * Detects whether a client starts a TLS handshake. No bytes are consumed.
 *
 * @param socket - A new connection.
 * @param timeoutMs - Time after which a silent connection is closed.
 * @param onDetected - Called with the result, unless the connection ends first.
 */
export function detectTls(socket: Socket, timeoutMs: number, onDetected: (isTls: boolean) => void): void {
  const destroy = (): void => void socket.destroy();
  socket.on('error', destroy).setTimeout(timeoutMs, destroy);
  socket.once('data', (bytes: Buffer) => {
    socket.setTimeout(0, destroy).pause().unshift(bytes);
    const isTls = bytes[0] === tlsHandshakeType;
    onDetected(isTls);
    if (!isTls) socket.resume();
  });
}
