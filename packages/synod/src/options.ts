/**
 * Validates options at run time, for callers that do not use TypeScript. Each check throws an InvalidArgumentError that
 * names the option.
 */
import { InvalidArgumentError } from '@synod/core';
import {
  checkSignal,
  describeValue,
  type Optional,
  parseInteger,
  parseKnown,
  parseText,
  parseTimeout,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import type { EventCursor } from './machine/event-log.js';

/** Default time limit of a call, in milliseconds. */
export const callTimeoutMs = 10_000;
/** Maximum length of an idempotency key. Keys are part of the replicated state. */
const keyLengthMax = 256;
const callOptionNames = ['timeoutMs', 'signal', 'key'];

/** Checks an idempotency key. */
function parseKey(key: unknown): string {
  if (typeof key === 'string' && key !== '' && key.length <= keyLengthMax) return parseText(key, 'key');
  throw new InvalidArgumentError(
    `key is ${describeValue(key)}: it must be a string of 1 to ${keyLengthMax} characters`,
  );
}

/** Options of a call, with their defaults. */
export interface CallSettings {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly key: string | undefined;
}

/** Checks the options of a call. */
export function parseCallOptions(options: Optional<CallSettings> = {}): CallSettings {
  const { timeoutMs = callTimeoutMs, signal, key } = parseKnown(options, 'options', callOptionNames);
  checkSignal(signal);
  if (key !== undefined) parseKey(key);
  return { timeoutMs: parseTimeout(timeoutMs, 'timeoutMs'), signal, key };
}

/** Options of a watch, with their defaults. */
export interface WatchSettings {
  readonly signal: AbortSignal | undefined;
  readonly staleMs: number;
}

/**
 * Checks the options of a watch.
 *
 * @param others - Names of further options, which the caller checks.
 */
export function parseWatchOptions(
  options: Optional<WatchSettings>,
  others: readonly string[] = [],
): WatchSettings {
  const { signal, staleMs = callTimeoutMs } = parseKnown(options, 'options', [
    'signal',
    'staleMs',
    ...others,
  ]);
  if (staleMs !== Number.POSITIVE_INFINITY) parseInteger(staleMs, 'staleMs', 1, timerDelayMsMax);
  checkSignal(signal);
  return { signal, staleMs };
}

/** Checks the position at which a consumer of events begins. */
export function parseCursor({ from, epoch }: EventCursor): EventCursor {
  return {
    from: parseInteger(from, 'from', 0),
    epoch: epoch === undefined ? epoch : parseInteger(epoch, 'epoch', 0),
  };
}
