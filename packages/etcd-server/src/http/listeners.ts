/** Listens on TCP ports and Unix domain sockets, and detects whether a connection uses TLS. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import { connect, Server, type Socket } from 'node:net';
import { SynodError } from '@synod/core';

/** An address on which an HTTP server listens. */
export interface ListenAddress {
  /** Host name or IP address, without brackets. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
  /** Path of a Unix domain socket that is used instead of host and port. */
  readonly path?: string;
  /** Option that sets the address, for errors. Default `--port`. */
  readonly option?: string | undefined;
  /** Accepted schemes. Default: `https` if the server has a certificate, otherwise `http`. */
  readonly schemes?: readonly ('http' | 'https')[];
}

/** Length of the accept queue. With Node's default of 511, a burst of connections makes clients wait for seconds. */
const backlog = 4096;
/** First byte of a TLS handshake (RFC 8446 §5.1). */
const tlsHandshakeType = 22;

/**
 * Starts listening. New connections are paused.
 *
 * @throws {@link ListenError} when the address cannot be bound.
 */
export async function listenOn(
  { host, port, path, option }: ListenAddress,
  accept: (socket: Socket) => void,
): Promise<Server> {
  // Keep-alive probes detect that a client's machine has disappeared, so that the client's watches are closed.
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: 60_000 };
  // `pauseOnConnect` avoids a problem in Node.js: if the first read of an unpaused connection is refused, Node.js
  // counts the connection as open for ever, and `server.close` never completes.
  const server = new Server({ noDelay: true, pauseOnConnect: true, ...keepAlive }, (socket) => {
    // Drop a connection that was reset in the accept queue. Its requests are still readable, but it has no address.
    if (path === undefined && socket.remoteAddress === undefined) socket.destroy();
    else accept(socket);
  });
  try {
    if (path !== undefined) await removeStaleSocket(path);
    // Without `exclusive`, the workers of `node:cluster` would share the port.
    await once(
      server.listen({ backlog, exclusive: true, ...(path === undefined ? { host, port } : { path }) }),
      'listening',
    );
    // A failed `accept`, for example without a free file descriptor, must not end the process.
    return server.on('error', () => {});
  } catch (error) {
    throw error instanceof Error ? new ListenError(path ?? host, port, error, option) : error;
  }
}

/** Removes the socket file of a killed process. */
async function removeStaleSocket(path: string): Promise<void> {
  const stats = await fs.lstat(path).catch(() => undefined);
  if (stats?.isSocket() !== true) return;
  const probe = connect({ path });
  const failure: unknown = await once(probe, 'connect').catch((error: unknown) => error);
  probe.destroy();
  // Other errors, such as a full backlog or a missing permission, do not show that nobody listens.
  if (Object(failure).code !== 'ECONNREFUSED') return;
  // `rm` would leave the socket's stats in a buffer of Node.js, after which an import stops following symbolic links.
  await fs.unlink(path);
}

/**
 * Detects whether a client starts a TLS handshake. No bytes are consumed, and the socket is left paused.
 *
 * @param timeoutMs - Time after which a silent connection is closed.
 * @param onDetected - Called with the result, unless the connection ends first.
 */
export function detectTls(socket: Socket, timeoutMs: number, onDetected: (isTls: boolean) => void): void {
  const destroy = (): void => void socket.destroy();
  socket.on('error', destroy).setTimeout(timeoutMs, destroy);
  socket.resume().once('data', (bytes: Buffer) => {
    socket.setTimeout(0, destroy).pause().unshift(bytes);
    onDetected(bytes[0] === tlsHandshakeType);
  });
}

/** The error for an address that cannot be bound. Its message names the option that sets the address. */
export class ListenError extends SynodError {
  /** Returns the message for a caller that has another name for the option. */
  readonly messageFor: (option: string) => string;

  constructor(host: string, port: number, cause: Error, option = '--port') {
    const retryable = Object(cause).code === 'EADDRINUSE';
    super({ code: 'LISTEN_FAILED', message: listenMessage(host, port, cause, option), retryable, cause });
    this.messageFor = (name) => listenMessage(host, port, cause, name);
  }
}

function listenMessage(host: string, port: number, cause: Error, option: string): string {
  const code = 'code' in cause ? cause.code : undefined;
  if (code === 'EADDRINUSE') {
    return `port ${port} on ${host} is in use: stop the program that uses it, or choose another port with ${option}`;
  }
  if (code === 'EACCES')
    return `port ${port} on ${host} is not allowed for this user: choose a port above 1023 with ${option}`;
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND')
    return `${host} is not an address of this machine: use 127.0.0.1, 0.0.0.0 or another address of this machine with ${option.replace(/port$/, 'host')}`;
  return `cannot listen at ${host}:${port}: ${cause.message}`;
}

/**
 * Formats a host and port as a base URL.
 *
 * @param host - Host name or IP address, without brackets.
 */
export function urlOf(scheme: string, host: string, port: number): string {
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/**
 * Returns the host under which other processes reach a server that is bound to `host`. A wildcard address is replaced
 * by the loopback address, because clients cannot connect to a wildcard.
 */
export function reachableHost(host: string): string {
  return host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
}
