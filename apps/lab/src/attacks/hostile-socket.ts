/** Raw TCP connections that send given bytes from any address of the loopback network. */
import * as net from 'node:net';

/** Address of an attacked port. */
export interface Target {
  readonly host: string;
  readonly port: number;
}

/** Behaviour of a connection. */
export interface Behaviour {
  /** Bytes to send once the connection is open. */
  readonly send?: readonly Uint8Array[];
  /** Source address. Only Linux allows all addresses of 127.0.0.0/8. */
  readonly from?: string;
  /** Time to wait for the other end to close the connection, in milliseconds. */
  readonly timeoutMs: number;
}

/**
 * Opens a connection, sends bytes, and waits until the connection is closed.
 *
 * @returns The received bytes.
 */
export function sendAndWait(
  { host, port }: Target,
  { send = [], from, timeoutMs }: Behaviour,
): Promise<Buffer> {
  return new Promise((resolve) => {
    const received: Buffer[] = [];
    const local = from === undefined ? {} : { localAddress: from };
    const socket = net.connect({ host, port, ...local }, () => {
      for (const bytes of send) socket.write(bytes);
    });
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    socket.on('data', (chunk) => received.push(chunk));
    socket.on('error', () => {});
    socket.on('close', () => {
      clearTimeout(timer);
      resolve(Buffer.concat(received));
    });
  });
}

/**
 * Returns an address of the loopback network, or `undefined` where only 127.0.0.1 can be used.
 *
 * @param number - Number of the address, from 0. 127.0.0.1 is never returned.
 */
export function loopback(number: number): string | undefined {
  if (process.platform !== 'linux') return undefined;
  return `127.1.${(number >> 8) & 255}.${number & 255 || 1}`;
}

/** HTTP request for an upgrade to WebSocket. */
export const upgradeRequest = Buffer.from(
  'GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n',
);

/**
 * Returns a WebSocket frame of a client (RFC 6455 §5.2), masked with the key 0.
 *
 * @param payload - The payload.
 * @param first - First byte of the frame: the FIN bit and the opcode. Default: a complete binary message.
 * @param announced - The announced length. Default: the payload's length.
 */
export function webSocketFrame(payload: Uint8Array, first = 0x82, announced = payload.length): Buffer {
  const head = Buffer.alloc(14);
  head[0] = first;
  head[1] = 0xff;
  head.writeBigUInt64BE(BigInt(announced), 2);
  return Buffer.concat([head, payload]);
}

/** Runs an action many times with limited concurrency. */
export async function inParallel(
  times: number,
  width: number,
  act: (turn: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < times) await act(next++);
  };
  await Promise.all(Array.from({ length: Math.min(width, times) }, worker));
}
