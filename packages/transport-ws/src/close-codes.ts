/** Close codes and close reasons of connections. */
import { describeThrown } from '@synod/core';
import { printable } from './handshake-frames.js';

/** Close codes. Codes below 4000 come from RFC 6455 §7.4.1; the others are private. */
export const closeCode = {
  closing: 1001,
  goingAway: 1001,
  protocolError: 1002,
  binaryOnly: 1003,
  refused: 4001,
  replaced: 4002,
} as const;

/** Code that the WebSocket reports when a connection ended without a close frame (RFC 6455 §7.1.5). */
const abnormalCloseCode = 1006;

/** How a connection is closed: with a close frame of the given code, or by terminating it (`cut`). */
export type CloseMode = keyof typeof closeCode | 'cut';

/**
 * Describes why the other end closed the connection, for logs.
 *
 * @param code - The close code.
 * @param reason - The close reason.
 */
export function describeClose(code: number, reason: Uint8Array): string {
  if (code === abnormalCloseCode) return 'the connection broke';
  return `the peer closed the connection (${code}${reason.length > 0 ? `: ${printable(new TextDecoder().decode(reason))}` : ''})`;
}

/**
 * Describes an error in one line, for logs.
 *
 * @param error - Anything that was thrown.
 */
export function describe(error: unknown): string {
  // If a host name has several addresses and all fail, Node.js reports an `AggregateError` without a message.
  const hasMessage = !(error instanceof Error) || error.message !== '';
  return printable(hasMessage ? describeThrown(error) : 'code' in error ? String(error.code) : error.name);
}

const closeReasonUnitsMax = 40;

/**
 * Returns the close reason that is sent to the peer, truncated to what a close frame can hold (RFC 6455 §5.5).
 *
 * @param reason - Why.
 */
export function closeReason(reason: string): string {
  return printable(reason).slice(0, closeReasonUnitsMax);
}
