/** The socket of a client in a browser, or on another platform with the standard `WebSocket`. */
import { CallbackGuard } from '@synod/core/toolkit';
import type { IncomingCall } from '../../calls/call-handler.js';
import { webIteratorOf } from '../../calls/web-iterator.js';
import type { ClientPlatform } from './client-socket.js';

// This package is compiled without the type definitions of the DOM.
declare const WebSocket: new (
  url: string,
) => {
  binaryType: string;
  readonly bufferedAmount: number;
  onopen(): void;
  onmessage(event: { readonly data: ArrayBuffer }): void;
  onclose(event: { readonly code: number; readonly reason: string }): void;
  send(message: Uint8Array): void;
  close(code: number): void;
};

/**
 * A browser does not report when it has sent a message, and runs a hidden page's timers only once a minute. So above
 * this many unsent bytes, the client waits for the server's next message. The server sends one for half as many bytes.
 */
const unsentBytesMax = 1024 * 1024;

/** The platform of browsers. */
export const platform: ClientPlatform = {
  needsPieces: true,
  hasHeaders: false,
  allocate: (length) => new Uint8Array(length),
  // A timer would collect more items, but browsers delay the timers of hidden pages.
  afterTurn: (callback) => queueMicrotask(callback),
  // An exception cannot end a page, so it needs only to be shown, and the listeners of signals need no guard.
  callbacksOf(onEvent) {
    const guard = new CallbackGuard(({ error }) => console.error(error));
    const callbacks = {
      guard,
      createController: () => new AbortController(),
      iteratorOf: webIteratorOf,
      onEvent: (event: Parameters<NonNullable<typeof onEvent>>[0]) =>
        void guard.run('onEvent', () => onEvent?.(event)),
      handlerFailed({ from, method }: IncomingCall, error: unknown) {
        if (onEvent === undefined) console.error(error);
        else callbacks.onEvent({ type: 'handlerFailed', peer: from, method, error });
      },
    };
    return callbacks;
  },
  dial(url, { onOpen, onMessage, onBytes, onClose }) {
    const socket = new WebSocket(url);
    socket.binaryType = 'arraybuffer';
    socket.onopen = onOpen;
    const unwritten: (() => void)[] = [];
    const check = (): void => {
      if (socket.bufferedAmount < unsentBytesMax) for (const onWritten of unwritten.splice(0)) onWritten();
    };
    socket.onmessage = ({ data }) => {
      check();
      onBytes(data.byteLength);
      onMessage(new Uint8Array(data));
    };
    socket.onclose = ({ code, reason }) => onClose(reason, code);
    return {
      send(message, onWritten) {
        socket.send(message);
        unwritten.push(onWritten);
        queueMicrotask(check);
      },
      close: (code) => socket.close(code),
    };
  },
};
