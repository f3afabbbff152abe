/**
 * Calls the user's code. Every function that the user supplies is called through this guard, so that an exception in it
 * neither reaches the transport nor ends the process. A failure is reported as an event `callbackFailed`, or as a
 * process warning if there is no `onEvent` or `onEvent` itself failed.
 */
import { type CallbackFailure, CallbackGuard, parseFunction } from '@synod/core';
import type { TransportEvent } from './events.js';
import { printable } from './handshake-frames.js';

/**
 * Minimum time between two failure reports for the same callback. Without it, a callback could cause a report for every
 * payload.
 */
const reportIntervalMs = 1000;

interface LastReport {
  readonly atMs: number;
  readonly failures: number;
}

/** The user's callbacks of one transport. */
export class Callbacks {
  /** Calls the user's functions. */
  readonly guard = new CallbackGuard((failure) => this.#onFailure(failure));
  /** Passes an event to the user's listener. Never throws. */
  readonly onEvent: (event: TransportEvent) => void;
  /** Number of failures so far. */
  failures = 0;
  readonly #hasListener: boolean;
  readonly #failuresOf = new Map<string, number>();
  readonly #lastReports = new Map<string, LastReport>();

  /**
   * @param onEvent - The user's listener.
   * @throws InvalidArgumentError when it is not a function.
   */
  constructor(onEvent: ((event: TransportEvent) => void) | undefined) {
    if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
    this.#hasListener = onEvent !== undefined;
    this.onEvent =
      onEvent === undefined ? () => {} : (event) => void this.guard.run('onEvent', () => onEvent(event));
  }

  #onFailure({ callback, reason }: CallbackFailure): void {
    this.failures++;
    const failures = (this.#failuresOf.get(callback) ?? 0) + 1;
    this.#failuresOf.set(callback, failures);
    const last = this.#lastReports.get(callback);
    const atMs = performance.now();
    if (last !== undefined && atMs - last.atMs < reportIntervalMs) return;
    this.#lastReports.set(callback, { atMs, failures });
    const times = failures - (last?.failures ?? 0);
    if (this.#hasListener && callback !== 'onEvent')
      this.onEvent({ type: 'callbackFailed', callback, reason: printable(reason), times });
    else warn(`${callback} of a WebSocket transport failed: ${printable(reason)}`);
  }
}

/** Declares only the part that is used. Undefined outside of Node.js. */
declare const process:
  | { readonly emitWarning?: (message: string, options: { readonly type: string }) => void }
  | undefined;

function warn(message: string): void {
  if (typeof process === 'object' && typeof process.emitWarning === 'function')
    process.emitWarning(message, { type: 'SynodTransportWarning' });
  else console.warn(message);
}
