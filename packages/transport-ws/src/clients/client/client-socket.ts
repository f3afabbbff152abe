/** The WebSocket of a client. `#client-platform` in package.json selects the implementation for Node.js or browsers. */

import type { ExchangeSettings } from '../../calls/exchange-settings.js';
import type { CallbackEvent } from '../../sockets/events.js';
import type { LinkPlatform, LinkSocket } from '../link/batch-link.js';

/** Headers of an HTTP request, by name. */
export type HeaderFields = Readonly<Record<string, string>>;

/** Receives the events of a socket. */
export interface SocketListener {
  onOpen(): void;
  onMessage(message: Uint8Array): void;
  /** Bytes have arrived, which may be part of a message. */
  onBytes(length: number): void;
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
  /** Whether its sockets show nothing of an unfinished message, so that a long one must come in pieces. */
  readonly needsPieces: boolean;
  callbacksOf<Event extends { readonly type: string; readonly reason?: string }>(
    onEvent: ((event: Event | CallbackEvent) => void) | undefined,
  ): ClientCallbacks<Event>;
  /** Whether `dial` can send headers. A browser cannot. */
  readonly hasHeaders: boolean;
  dial(url: string, listener: SocketListener, messageBytesMax: number, headers?: HeaderFields): ClientSocket;
}
