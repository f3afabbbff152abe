/** The WebSocket of a client. `#client-platform` in package.json selects the implementation for Node.js or browsers. */
import type { CallbackEvent } from '../callbacks.js';
import type { ExchangeSettings } from '../calls/exchange-settings.js';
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

/** Calls the user's code, so that its exceptions cannot reach the client. */
export type ClientCallbacks<Event> = ExchangeSettings['callbacks'] & { onEvent(event: Event): void };

/** What a client needs from its platform. */
export interface ClientPlatform extends LinkPlatform {
  callbacksOf<Event extends { readonly type: string; readonly reason?: string }>(
    onEvent: ((event: Event | CallbackEvent) => void) | undefined,
  ): ClientCallbacks<Event>;
  dial(url: string, listener: SocketListener, messageBytesMax: number): ClientSocket;
}
