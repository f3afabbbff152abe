/** The WebSocket of a client. `#client-platform` in package.json selects the implementation for Node.js or browsers. */
import type { LinkPlatform, LinkSocket } from '../link/batch-link.js';

/** Receives the events of a socket. */
export interface SocketListener {
  onOpen(): void;
  onMessage(message: Uint8Array): void;
  /** The connection has ended or could not be opened. May be called more than once. */
  onClose(reason: string, code?: number): void;
}

/** A socket that may still be connecting. */
export interface ClientSocket extends LinkSocket {
  close(code: number): void;
}

/** What a client needs from its platform. */
export interface ClientPlatform extends LinkPlatform {
  dial(url: string, listener: SocketListener, messageBytesMax: number): ClientSocket;
}
