/**
 * Messages between a node and its clients, as MessagePack lists. The first element is a client-chosen number that
 * identifies the call or subscription.
 */
import { DecodeError } from '@synod/core';
import { decode, encode } from '../state/codec.js';

/**
 * Longest allowed call timeout, in milliseconds. The session of a client expires after ten minutes, and a retry
 * must arrive before that.
 */
export const callTimeoutMsMax = 5 * 60_000;

/** WebSocket close code of a node whose epoch is earlier than one that the client has seen. */
export const earlierEpochCode = 4000;

/**
 * The latest epoch that the sender knows, unless it is 0. A client sends it before its requests, and a node before its
 * first answer from that epoch.
 */
export type EpochMessage = readonly [number: 0, type: 'epoch', epoch: number];

/** Calls a command. */
export type CallMessage = readonly [
  number: number,
  type: 'call',
  command: string,
  input: unknown,
  /** Idempotency key, if the caller has chosen one. */
  key: string | undefined,
  timeoutMs: number,
  /** Identifies the client, so that a call can be repeated on another connection. */
  token: string,
  /** Number of the oldest open call. The results of earlier calls can be deleted. */
  lowest: number,
  /** Whether the call was sent on an earlier connection. */
  isResent?: boolean,
];

/** Reads a view once. */
export type ReadMessage = readonly [
  number: number,
  type: 'read',
  view: string,
  input: unknown,
  staleMs: number,
  timeoutMs: number,
];

/**
 * Watches a view. With a position, the view must be an event log, and the node sends the events from there on as one
 * page. If there are none yet, it first sends an empty page.
 */
export type WatchMessage = readonly [
  number: number,
  type: 'watch',
  view: string,
  input: unknown,
  from?: number,
  epoch?: number | undefined,
];

/** A message from a client to a node. */
export type ClientMessage =
  | CallMessage
  | ReadMessage
  | WatchMessage
  | EpochMessage
  /** Ends a call, read or subscription. */
  | readonly [number: number, type: 'end']
  /** Asks whether the node is up to date. The reply also shows that the connection works. */
  | readonly [number: number, type: 'ping'];

/** A message from a node to a client. */
export type ServerMessage =
  | EpochMessage
  /** The answer to a ping also says for each watch how many milliseconds it is behind the node. */
  | readonly [number: number, type: 'value', value: unknown, lags?: ReadonlyMap<number, number>]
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
  // From a Buffer, the byte arrays of a browser would be decoded as Buffers.
  const message = decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  if (Array.isArray(message) && typeof message[0] === 'number' && typeof message[1] === 'string')
    return message as unknown as Message;
  throw new DecodeError('a message is not an array that begins with a number and a type');
}
