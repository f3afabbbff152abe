/** Sends invalid data to a server. */
import { createHash } from 'node:crypto';
import * as net from 'node:net';

/** Sends raw bytes and returns the response. Waits until the connection is closed or idle for 200 ms. */
export async function sendRaw(url: string, bytes: Uint8Array): Promise<string> {
  const { port } = new URL(url);
  return await new Promise((resolve) => {
    const socket = net.connect(Number(port), '127.0.0.1', () => socket.write(bytes));
    let response = '';
    socket.setTimeout(200, () => socket.destroy());
    socket.on('data', (chunk) => (response += chunk.toString('latin1')));
    socket.on('error', () => {});
    socket.on('close', () => resolve(response));
  });
}

/** Returns pseudorandom bytes, which depend only on the seed. */
export function pseudorandomBytes(seed: number, length: number): Buffer {
  const blocks = Array.from({ length: Math.ceil(length / 32) }, (_, block) =>
    createHash('sha256').update(`${seed} ${block}`).digest(),
  );
  return Buffer.concat(blocks).subarray(0, length);
}
