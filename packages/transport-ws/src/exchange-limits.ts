/** Limits on calls, for each peer. */
import { parseInteger } from '@synod/core';

/** Limits on calls. Each applies to one peer. */
export interface ExchangeLimits {
  /** Maximum number of open calls between this node and a peer, in each direction. 1 to 2^20. Default 1024. */
  readonly callsOpenMax: number;
  /** Maximum total size of the payloads of a peer's open calls, in bytes; at least `frameBytesMax`. Default 16 MiB. */
  readonly callBytesMax: number;
  /** Default timeout of a call, in milliseconds. 1 to 2^31 - 1. Default 10000. */
  readonly callTimeoutMs: number;
  /** Maximum size of the send queue for calls and answers, in bytes; at least `frameBytesMax`. Default 8 MiB. */
  readonly callLaneBytesMax: number;
}

/** Default limits. */
export const defaultExchangeLimits: ExchangeLimits = {
  callsOpenMax: 1024,
  callBytesMax: 16 * 1024 * 1024,
  callTimeoutMs: 10_000,
  callLaneBytesMax: 8 * 1024 * 1024,
};

/**
 * Checks the limits on calls.
 *
 * @param limits - The limits.
 * @param frameBytesMax - Maximum size of a frame, in bytes.
 * @throws InvalidArgumentError that names the first invalid one.
 */
export function checkExchangeLimits(limits: ExchangeLimits, frameBytesMax: number): void {
  parseInteger(limits.callsOpenMax, 'limits.callsOpenMax', 1, 2 ** 20);
  parseInteger(limits.callBytesMax, 'limits.callBytesMax', frameBytesMax, 2 ** 40);
  parseInteger(limits.callTimeoutMs, 'limits.callTimeoutMs', 1, 2 ** 31 - 1);
  parseInteger(limits.callLaneBytesMax, 'limits.callLaneBytesMax', frameBytesMax, 2 ** 30);
}
