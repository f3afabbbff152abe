/** A plain WebSocket client or server that acts as a peer, to send what a correct transport never sends. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type RawData, WebSocket, WebSocketServer } from 'ws';
import {
  type HandshakeFrame,
  type Hello,
  type LinkSettings,
  openHandshakeFrame,
  sealHello,
  sealWelcome,
} from '../src/mesh/handshake/handshake-frames.js';
import { incarnationOf } from './test-node.js';

/** What a raw peer announces in its welcome. The other side's own settings are stricter, and so they apply. */
export const linkSettings: LinkSettings = {
  heartbeatMs: 2 ** 31 - 1,
  frameBytesMax: 2 ** 30,
  callsOpenMax: 2 ** 20,
  callBytesMax: 2 ** 40,
};

/** One end of a connection, with all messages that it received. */
export class RawPeer {
  readonly socket: WebSocket;
  readonly messages: Uint8Array[] = [];
  readonly closed: Promise<{ code: number; reason: string }>;
  #wake: () => void = () => {};

  constructor(socket: WebSocket) {
    this.socket = socket;
    socket.on('error', () => {});
    socket.on('message', (data: RawData) => {
      if (data instanceof Uint8Array) this.messages.push(data);
      this.#wake();
    });
    this.closed = new Promise((resolve) => {
      socket.on('close', (code, reason) => {
        resolve({ code, reason: reason.toString() });
        this.#wake();
      });
    });
  }

  static async connect(url: string): Promise<RawPeer> {
    const rawPeer = new RawPeer(new WebSocket(url, { perMessageDeflate: false }));
    await once(rawPeer.socket, 'open');
    return rawPeer;
  }

  /** Returns the message at a position, decoded as a handshake frame. */
  async frame(position: number): Promise<HandshakeFrame> {
    for (;;) {
      const message = this.messages[position];
      if (message !== undefined) return openHandshakeFrame(message);
      if (this.socket.readyState === WebSocket.CLOSED)
        throw new Error(`closed before message ${position} was received`);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Completes the handshake as peer `a` of node `b`. */
  async completeHandshake(hello: Partial<Hello> = {}): Promise<void> {
    this.socket.send(sealHello(helloOfA(hello)));
    await this.frame(1);
    this.socket.send(sealWelcome(linkSettings));
  }
}

/** Returns the hello that node `a` sends to node `b`. */
export function helloOfA(other: Partial<Hello> = {}): Hello {
  return {
    versions: { least: 2, greatest: 2 },
    cluster: 'test',
    id: 'a',
    wantedId: 'b',
    incarnation: incarnationOf('a'),
    nonce: new Uint8Array(0),
    ...other,
  };
}

/** Starts a server that acts as a listening peer. */
export async function listenAsRawPeer(
  onConnection: (rawPeer: RawPeer) => void,
): Promise<{ url: string; close(): void }> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, perMessageDeflate: false });
  server.on('connection', (socket) => onConnection(new RawPeer(socket)));
  await once(server, 'listening');
  const address = server.address() as AddressInfo;
  return {
    url: `ws://127.0.0.1:${address.port}`,
    close() {
      for (const socket of server.clients) socket.terminate();
      server.close();
    },
  };
}

/** Returns the text of a WebSocket upgrade request. Each header in `extra` must end with CRLF. */
export function upgradeRequest(extra = '', path = '/'): string {
  return `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n${extra}\r\n`;
}
