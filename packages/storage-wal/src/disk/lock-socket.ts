/**
 * The socket on which the owner of a directory's lock listens. The kernel accepts connections even while the owner is
 * blocked or paused, and none after it has ended.
 */
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { sep } from 'node:path';
import { hasCode } from '../errors.js';

/**
 * Returns the path of an owner's socket outside Linux. It cannot be in the locked directory: Windows has only named
 * pipes, and macOS limits the path to 103 bytes.
 *
 * @param token - The random id that the owner wrote to the lock file.
 */
export function socketOutsideLinux(token = ''): string {
  const name = `synod-lock-${encodeURIComponent(token)}`;
  return sep === '\\' ? `\\\\.\\pipe\\${name}` : `/tmp/${name}`;
}

/** Listens on a path. Returns `undefined` if the file system has no sockets, or the process may not create one. */
export async function listen(path: string): Promise<Server | undefined> {
  const server = createServer({ pauseOnConnect: true }, (each) => each.destroy());
  server.on('error', () => undefined);
  try {
    await once(server.listen({ path, exclusive: true }).unref(), 'listening');
    return server;
  } catch {
    return undefined;
  }
}

/** Returns whether a process listens on a path. */
export async function isListening(path: string): Promise<boolean> {
  const connection = connect(path);
  try {
    await once(connection, 'connect');
    return true;
  } catch (error) {
    // These errors also mean that a process listens. Either it is paused and its connection backlog is full (EAGAIN, or
    // ETIMEDOUT on Windows), or the pipe belongs to an administrator (EPERM).
    return hasCode(error, 'EAGAIN', 'ETIMEDOUT', 'EPERM');
  } finally {
    connection.destroy();
  }
}
