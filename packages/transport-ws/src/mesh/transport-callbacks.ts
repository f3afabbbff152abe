/** The callbacks that a transport's `start` takes. */
import type { NodeId, TransportHandler } from '@synod/core';
import {
  type CallbackGuard,
  guardHandler,
  type Optional,
  parseFunction,
  parseKnown,
  parseObject,
} from '@synod/core/toolkit';

/** Callbacks of a transport. All are optional. Without `admit`, every peer that passes the handshake is accepted. */
export interface TransportCallbacks extends Optional<TransportHandler> {
  /** Called for each message, with a copy of its bytes that may be kept. To avoid the copy, use `onPayload`. */
  readonly onMessage?: ((from: NodeId, payload: Uint8Array<ArrayBuffer>) => void) | undefined;
}

const callbackNames = [
  'onMessage',
  'admit',
  'onPeerUp',
  'onPeerDown',
  'onRefused',
  'onPayload',
  'helloDetails',
] as const;

/**
 * Guards the callbacks given to `start`, and adds defaults for those that are missing.
 *
 * @throws InvalidArgumentError when a callback is not a function, or an object literal has an unknown key.
 */
export function completeHandler(given: TransportCallbacks, guard: CallbackGuard): TransportHandler {
  // Reject unknown keys only in plain objects, because an instance of a class may have fields of its own.
  const prototype: unknown = Object.getPrototypeOf(parseObject(given, 'handler'));
  if (prototype === null || Object.getPrototypeOf(prototype) === null)
    parseKnown(given, 'handler', callbackNames);
  for (const name of callbackNames)
    if (given[name] !== undefined) parseFunction(given[name], `handler.${name}`);
  const guarded = guardHandler(given, guard, []);
  if (given.onMessage === undefined) return guarded;
  return {
    ...guarded,
    onPayload(from, payload) {
      guard.run('onMessage', () => given.onMessage?.(from, new Uint8Array(payload)));
      guarded.onPayload(from, payload);
    },
  };
}
