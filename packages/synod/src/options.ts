/**
 * Validates options at run time, for callers that do not use TypeScript. Each check throws an InvalidArgumentError that
 * names the option.
 */
import { InvalidArgumentError } from '@synod/core';
import {
  checkSignal,
  describeValue,
  type Optional,
  parseFunction,
  parseInteger,
  parseKnown,
  parseText,
  parseTimeout,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import type { EventCursor } from './machine/event-log.js';
import { isPlainPrototype } from './state/plain-data.js';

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
  /** How long the first value may wait for a migration, in milliseconds. */
  readonly migrationMsMax: number;
}

/**
 * Checks the options of a watch.
 *
 * @param others - Names of further options. The caller checks them, and also `previous`.
 */
export function parseWatchOptions(
  options: Optional<Pick<WatchSettings, 'signal' | 'staleMs'>>,
  others: readonly string[] = [],
): WatchSettings {
  const { signal, staleMs = callTimeoutMs } = parseKnown(options, 'options', [
    'signal',
    'staleMs',
    'previous',
    ...others,
  ]);
  if (staleMs !== Number.POSITIVE_INFINITY) parseInteger(staleMs, 'staleMs', 1, timerDelayMsMax);
  checkSignal(signal);
  // By default a watch waits, because a loop without a `try` would otherwise end each upgraded process during a deploy.
  return { signal, staleMs, migrationMsMax: options.staleMs ?? Number.POSITIVE_INFINITY };
}

/** Checks the option `previous` of a query. */
export function parsePrevious<Select>(
  previous: Readonly<Record<number, Select>> | undefined,
): ReadonlyMap<number, Select> | undefined {
  if (previous === undefined) return undefined;
  const isPlain =
    typeof previous === 'object' && previous !== null && isPlainPrototype(Object.getPrototypeOf(previous));
  if (!isPlain)
    throw new InvalidArgumentError(
      `previous is ${describeValue(previous)}: it must be a plain object with a function for each version, as in previous: { 1: (old) => old.total }`,
    );
  const queries = new Map<number, Select>();
  for (const [version, select] of Object.entries(previous)) {
    if (!/^[1-9]\d*$/.test(version))
      throw new InvalidArgumentError(
        `previous has the key ${describeValue(version)}: each key must be the number of a version of the machine`,
      );
    queries.set(Number(version), parseFunction(select, `previous[${version}]`));
  }
  return queries;
}

/** Checks the position at which a consumer of events begins. */
export function parseCursor({ from, epoch }: EventCursor): EventCursor {
  return {
    from: parseInteger(from, 'from', 0),
    epoch: epoch === undefined ? epoch : parseInteger(epoch, 'epoch', 0),
  };
}
