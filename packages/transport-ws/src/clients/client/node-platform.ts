/** The socket of a client on Node.js, based on the package `ws`. */
import { emitWarning } from '@synod/core/toolkit';
import { WebSocket } from 'ws';
import { Callbacks } from '../../sockets/callbacks.js';
import type { CallbackEvent } from '../../sockets/events.js';
import { isBun } from '../../sockets/is-bun.js';
import { linkSocketOptions, nodeLinkPlatform, plainView } from '../link/node-link.js';
import type { ClientPlatform } from './client-socket.js';
import { ReusingSocket } from './reusing-socket.js';

/** Without `onEvent`, this many failures in a row cause a warning. */
const silentFailuresMax = 5;

/** The platform of Node.js. */
export const platform: ClientPlatform = {
  ...nodeLinkPlatform,
  // On Bun, `ws` has no TCP socket.
  needsPieces: isBun,
  callbacksOf<Event extends { readonly type: string; readonly reason?: string }>(
    onEvent: ((event: Event | CallbackEvent) => void) | undefined,
  ) {
    const callbacks = new Callbacks<Event>(onEvent);
    if (onEvent !== undefined) return callbacks;
    // A browser shows failed connections in its console, but a process would wait in silence.
    let failures = 0;
    const warn = ({ type, reason }: Event): void => {
      if (type === 'up') failures = 0;
      if (type === 'refused' || (type === 'retrying' && ++failures === silentFailuresMax))
        emitWarning(`a WebSocket client cannot connect: ${reason}`, { type: 'SynodTransportWarning' });
    };
    return {
      guard: callbacks.guard,
      createController: () => callbacks.createController(),
      iteratorOf: callbacks.iteratorOf,
      handlerFailed: callbacks.handlerFailed.bind(callbacks),
      onEvent: warn,
    };
  },
  hasHeaders: true,
  dial(url, { onOpen, onMessage, onBytes, onClose }, messageBytesMax, headers) {
    let connection: ReusingSocket | undefined;
    const socket = new WebSocket(url, {
      ...linkSocketOptions(messageBytesMax),
      autoPong: true,
      createConnection: () => (connection = new ReusingSocket(new URL(url))),
      headers: { ...headers },
    });
    const count = ({ length }: Buffer): void => onBytes(length);
    if (isBun) socket.on('message', count);
    // After the server's end of the stream, `ws` would wait for ever for writes that the server does not read.
    else socket.once('open', () => connection?.on('data', count).on('end', () => socket.terminate()));
    return socket
      .on('open', onOpen)
      .on('message', (message: Buffer) => {
        connection?.onMessage();
        onMessage(plainView(message));
      })
      .on('error', (error) => onClose(error.message || String(Reflect.get(error, 'code'))))
      .on('close', (code, reason) => onClose(String(reason), code));
  },
};
