/**
 * How the processes of `embedShared` find and recognize the node of their directory. The process that holds the directory
 * writes its port and a new secret to a private file there. On each connection, both ends prove that they know the
 * secret before any request is sent:
 *
 * ```text
 * client ---- nonce ---------> node
 * client <--- nonce, proof --- node
 * client ---- proof ---------> node    then HTTP/2
 * ```
 *
 * A proof is an HMAC-SHA-256 (RFC 2104) of the prover's role, the port, the directory's inode and both nonces. A copy of
 * the directory has the file too, but another inode, so its processes cannot reach the node of the original.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { constants } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { ownerOnly } from '@synod/node/internal';
import { typedSystemError } from '@synod/node/internal/tasks';

/** What both ends of a connection must agree on. */
export interface SharedAccess {
  readonly port: number;
  readonly secret: string;
  /** Device and inode of the directory, which do not depend on the path used. */
  readonly directoryId: string;
}

/** The address on which the node listens. */
export const sharedHost = '127.0.0.1';
const fileName = 'shared-port';
/** The content of the file. Its length is fixed, so that it can be overwritten in place. */
const fileFormat = /^(\d{5}) ([\da-f]{64})\n/;
/** Length of a secret, a nonce and a proof. */
const fieldBytes = 32;

/**
 * Writes a port and a new secret to the directory, which the caller must have locked. The file is overwritten in place,
 * which also works on a full disk. A process that reads half of it fails the proof, and tries again.
 */
export async function publishAccess(directory: string, port: number): Promise<SharedAccess> {
  const file = join(directory, fileName);
  const secret = randomBytes(fieldBytes).toString('hex');
  try {
    const handle = await open(file, constants.O_WRONLY | constants.O_CREAT, ownerOnly.file);
    try {
      // The file may be a copy with a wider mode. Some file systems have no modes.
      await handle.chmod(ownerOnly.file).catch(() => {});
      await handle.writeFile(`${String(port).padStart(5, '0')} ${secret}\n`);
    } finally {
      await handle.close();
    }
    return { port, secret, directoryId: await directoryIdOf(directory) };
  } catch (error) {
    throw typedSystemError(error, file);
  }
}

/**
 * Returns a connection to the node of a directory, on which both ends have proved the secret.
 *
 * @param signal - Destroys the connection, also after it was returned.
 * @throws Error when no such node answers.
 */
export async function connectToNode(directory: string, signal: AbortSignal): Promise<Socket> {
  const access = await readAccess(directory);
  signal.throwIfAborted();
  const socket = connect({ host: sharedHost, port: access.port, noDelay: true }).on('error', () => {});
  const destroy = (): void => void socket.destroy();
  signal.addEventListener('abort', destroy);
  socket.once('close', () => signal.removeEventListener('abort', destroy));
  const own = randomBytes(fieldBytes);
  socket.write(own);
  const answer = await readBytes(socket, 2 * fieldBytes);
  const nonces = answer && Buffer.concat([own, answer.subarray(0, fieldBytes)]);
  if (!answer || !nonces || !timingSafeEqual(answer.subarray(fieldBytes), proofOf('node', access, nonces))) {
    destroy();
    throw new Error('no process serves the node at the moment');
  }
  socket.write(proofOf('client', access, nonces));
  return socket;
}

/** Answers the handshake of {@link connectToNode}. Returns whether the client has proved the secret. */
export async function verifyClient(socket: Socket, access: SharedAccess): Promise<boolean> {
  const theirs = await readBytes(socket, fieldBytes);
  if (theirs === undefined) return false;
  const own = randomBytes(fieldBytes);
  const nonces = Buffer.concat([theirs, own]);
  socket.write(Buffer.concat([own, proofOf('node', access, nonces)]));
  const proof = await readBytes(socket, fieldBytes);
  return proof !== undefined && timingSafeEqual(proof, proofOf('client', access, nonces));
}

async function readAccess(directory: string): Promise<SharedAccess> {
  const file = join(directory, fileName);
  const [, port, secret] = fileFormat.exec(await readFile(file, 'latin1')) ?? [];
  if (secret === undefined) throw new Error(`${file} names no port yet`);
  return { port: Number(port), secret, directoryId: await directoryIdOf(directory) };
}

async function directoryIdOf(directory: string): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  return `${dev} ${ino}`;
}

function proofOf(
  prover: 'node' | 'client',
  { port, secret, directoryId }: SharedAccess,
  nonces: Buffer,
): Buffer {
  return createHmac('sha256', secret)
    .update(`synod shared 1 ${prover} ${port} ${directoryId}\0`)
    .update(nonces)
    .digest();
}

/** Takes bytes from a socket, and leaves it paused with the rest unread. Returns `undefined` if it closes first. */
function readBytes(socket: Socket, length: number): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    if (socket.destroyed) return resolve(undefined);
    let bytes = Buffer.alloc(0);
    const onClose = () => resolve(undefined);
    const onData = (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      if (bytes.length < length) return;
      socket.pause().off('data', onData).off('close', onClose);
      if (bytes.length > length) socket.unshift(bytes.subarray(length));
      resolve(bytes.subarray(0, length));
    };
    socket.on('data', onData).on('close', onClose).resume();
  });
}
