/** The socket of a client on Node.js, based on the package `ws`. */
import { emitWarning, sharedLookup } from '@synod/core/toolkit';
import { WebSocket } from 'ws';
import { type CallbackEvent, Callbacks } from '../callbacks.js';
import { linkSocketOptions, nodeLinkPlatform } from '../link/node-link.js';
import type { ClientPlatform } from './client-socket.js';

/** The platform of Node.js. */
export const platform: ClientPlatform = {
  ...nodeLinkPlatform,
  callbacksOf: <Event>(onEvent: ((event: Event | CallbackEvent) => void) | undefined) =>
    new Callbacks<Event>(onEvent),
  warn: (message) => emitWarning(message, { type: 'SynodTransportWarning' }),
  dial(url, { onOpen, onMessage, onClose }, messageBytesMax) {
    return new WebSocket(url, { ...linkSocketOptions(messageBytesMax), autoPong: true, lookup: sharedLookup })
      .on('open', onOpen)
      .on('message', onMessage)
      .on('error', (error) => onClose(error.message || String(Reflect.get(error, 'code'))))
      .on('close', (code, reason) => onClose(String(reason), code));
  },
};
