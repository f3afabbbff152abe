/**
 * Messages between a node and its clients, as MessagePack lists. The first element is a client-chosen number that
 * identifies the call or subscription.
 */
import { DecodeError } from '@synod/core';
import { decode, encode } from '../state/codec.js';

/**
 * Longest allowed call timeout, in milliseconds. Results expire after ten minutes, and a retry must arrive before the
 * first attempt's result expires.
 */
export const callTimeoutMsMax = 5 * 60_000;

/** Calls a command. */
export type CallMessage = readonly [
  number: number,
  type: 'call',
  command: string,
  input: unknown,
  /** Idempotency key, so that a call can be repeated on another connection. */
  key: string,
  timeoutMs: number,
];

/** Watches a view. */
export type WatchMessage = readonly [number: number, type: 'watch', view: string];

/** A message from a client to a node. */
export type ClientMessage =
  | CallMessage
  | WatchMessage
  /** Ends a call or subscription. */
  | readonly [number: number, type: 'end']
  /** Asks whether the node can answer calls. The reply also shows that the connection works. */
  | readonly [number: number, type: 'ping'];

/** A message from a node to a client. */
export type ServerMessage =
  | readonly [number: number, type: 'value', value: unknown]
  | readonly [
      number: number,
      type: 'error',
      code: string,
      message: string,
      isEffectUnknown: boolean,
      isRetryable: boolean,
    ];

/** Encodes a message. */
export function encodeMessage(message: ClientMessage | ServerMessage): Uint8Array<ArrayBuffer> {
  return new Uint8Array(encode(message));
}

/**
 * Decodes a message. Only its number and type are checked.
 *
 * @throws DecodeError when it is malformed.
 */
export function decodeMessage<Message extends ClientMessage | ServerMessage>(bytes: Uint8Array): Message {
  const message = decode(bytes);
  if (Array.isArray(message) && typeof message[0] === 'number' && typeof message[1] === 'string')
    return message as unknown as Message;
  throw new DecodeError('a message is not an array that begins with a number and a type');
}
