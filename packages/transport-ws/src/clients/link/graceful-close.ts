/** The graceful end of the connections of a server or a client. */
import { deferred, parseInteger, parseKnown, timerDelayMsMax } from '@synod/core/toolkit';
import type { BatchLink } from './batch-link.js';

/** Options for closing a server or a client. */
export interface DrainOptions {
  /**
   * How long to wait until open calls have ended and their answers have arrived, in milliseconds. No new calls start
   * meanwhile. 0 to 2^31 - 1. Default 10000.
   */
  readonly drainMs?: number | undefined;
}

/** As long as the default timeout of a call, so that open calls can end by themselves. */
export const defaultDrainMs = 10_000;

/** @throws InvalidArgumentError when the options are not valid. */
export function parseDrainMs(options: DrainOptions): number {
  const { drainMs = defaultDrainMs } = parseKnown(options, 'options', ['drainMs']);
  return parseInteger(drainMs, 'drainMs', 0, timerDelayMsMax);
}

/** Resolves when the other end has all answers, the connection has ended, or `drainMs` have passed. */
export async function drain(link: BatchLink, drainMs: number): Promise<void> {
  if (drainMs === 0) return;
  const { exchange } = link;
  const timeout = deferred();
  const timer = setTimeout(timeout.resolve, drainMs);
  await Promise.race([timeout.promise, exchange.drain().then(() => exchange.finish())]);
  clearTimeout(timer);
  // The refusals of the last calls, without which their callers could not know that they had no effect.
  link.flush();
}
