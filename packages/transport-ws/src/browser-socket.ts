/**
 * Adapts the WebSocket of a browser to the interface that connections use. A browser page is not notified when the
 * operating system has accepted its data, does not see pings, cannot terminate a connection without a close handshake,
 * and does not learn why a connection could not be opened.
 */
import type { PeerSocket, PeerSocketEvents } from './peer-socket.js';

/** The part of the platform's WebSocket that is used here (WHATWG, WebSockets standard). */
interface PlatformSocket {
  binaryType: string;
  readonly bufferedAmount: number;
  readonly readyState: number;
  onopen: (() => void) | null;
  onmessage: ((event: { readonly data: unknown }) => void) | null;
  onerror: (() => void) | null;
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  send(data: Uint8Array): void;
  close(code?: number, reason?: string): void;
}

declare const WebSocket: new (url: string) => PlatformSocket;

/** Interval at which `bufferedAmount` is polled while the socket has unsent data, in milliseconds. */
const checkIntervalMs = 2;
const closedState = 3;
/** Code for a connection that ended without a close frame (RFC 6455 §7.1.5). */
const abnormalCloseCode = 1006;
/**
 * Offset that is added to the close codes of RFC 6455, because browsers do not let a page send codes from 1001 to 2999.
 */
const browserCodeOffset = 3000;

/** A page's connection to a node. */
export class BrowserSocket implements PeerSocket {
  readonly CONNECTING = 0;
  readonly OPEN = 1;
  /** A page cannot send pings. */
  readonly ping = undefined;
  readonly #listeners: Partial<PeerSocketEvents> = {};
  #socket: PlatformSocket | undefined;
  #onAccepted: () => void = () => {};
  #isCheckScheduled = false;
  #isClosed = false;

  /**
   * @param address - The address to connect to. An invalid one is reported later as an `error` event, like any other
   * failure.
   */
  constructor(address: string) {
    try {
      this.#socket = new WebSocket(address);
    } catch (error) {
      queueMicrotask(() => this.#fail(error instanceof Error ? error : new Error(String(error))));
      return;
    }
    this.#socket.binaryType = 'arraybuffer';
    this.#socket.onopen = () => this.#listeners.open?.();
    this.#socket.onmessage = ({ data }) => {
      const binary = data instanceof ArrayBuffer;
      this.#listeners.message?.(binary ? new Uint8Array(data) : data, binary);
    };
    this.#socket.onerror = () =>
      this.#listeners.error?.(new Error('the connection failed; browsers do not report the reason'));
    this.#socket.onclose = ({ code, reason }) => this.#emitClose(code, reason);
  }

  get bufferedAmount(): number {
    return this.#socket?.bufferedAmount ?? 0;
  }

  get readyState(): number {
    return this.#socket?.readyState ?? closedState;
  }

  on<Event extends keyof PeerSocketEvents>(event: Event, listener: PeerSocketEvents[Event]): void {
    this.#listeners[event] = listener;
  }

  send(data: Uint8Array, onAccepted: () => void): void {
    this.#socket?.send(data);
    // Only the latest callback is kept, because each one just makes the sender check `bufferedAmount`.
    this.#onAccepted = onAccepted;
    this.#scheduleCheck();
  }

  close(code: number, reason: string): void {
    this.#socket?.close(code < browserCodeOffset ? code + browserCodeOffset : code, reason);
  }

  terminate(): void {
    this.#socket?.close();
    queueMicrotask(() => this.#emitClose(abnormalCloseCode, ''));
  }

  /** Repeatedly prompts the sender to check `bufferedAmount`, until the socket's buffer is empty. */
  #checkBuffered(): void {
    this.#isCheckScheduled = false;
    this.#onAccepted();
    if (!this.#isCheckScheduled && !this.#isClosed && this.bufferedAmount > 0) this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    setTimeout(() => this.#checkBuffered(), checkIntervalMs);
  }

  #fail(error: Error): void {
    this.#listeners.error?.(error);
    this.#emitClose(abnormalCloseCode, '');
  }

  #emitClose(code: number, reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#listeners.close?.(code, new TextEncoder().encode(reason));
  }
}
