/**
 * Calls the user's code. Every handler and listener of the user is called through this guard, so that an exception in it
 * neither reaches the transport nor ends the process. A failure is reported as an event `callbackFailed` or
 * `handlerFailed`, or as a process warning if there is no `onEvent` or `onEvent` itself failed.
 */
import {
  type CallbackFailure,
  CallbackGuard,
  describeStack,
  describeValue,
  emitWarning,
  parseFunction,
} from '@synod/core/toolkit';
import type { IncomingCall } from '../calls/call-handler.js';
import { createGuardedController } from '../calls/guarded-signal.js';
import { printable } from '../calls/printable.js';
import { iteratorOf } from '../calls/source-iterator.js';
import { type CallbackEvent, ThrottledCounts } from './events.js';

/** The user's callbacks of one transport, server or client. */
export class Callbacks<Event> {
  /** Calls the user's functions. */
  readonly guard = new CallbackGuard((failure) => this.#onFailure(failure));
  /** Passes an event to the user's listener. Never throws. */
  readonly onEvent: (event: Event | CallbackEvent) => void;
  /** Returns the iterator of a stream's source. */
  readonly iteratorOf = iteratorOf;
  /** Number of failures so far. */
  failures = 0;
  readonly #hasListener: boolean;
  readonly #reports = new ThrottledCounts<string>();

  /** @throws InvalidArgumentError when `onEvent` is given but is not a function. */
  constructor(onEvent: ((event: Event | CallbackEvent) => void) | undefined) {
    if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
    this.#hasListener = onEvent !== undefined;
    this.onEvent =
      onEvent === undefined ? () => {} : (event) => void this.guard.run('onEvent', () => onEvent(event));
  }

  /** Creates a controller whose signal reports the exceptions of its listeners. */
  createController(): AbortController {
    return createGuardedController(this.guard);
  }

  /** Reports the error of a handler. The events are not throttled, so that frequent errors cannot hide a rare one. */
  handlerFailed({ from, method }: IncomingCall, error: unknown): void {
    if (this.#hasListener) {
      this.failures++;
      this.onEvent({ type: 'handlerFailed', peer: from, method, error });
    } else this.guard.report(`the handler ${describeValue(method)}`, error);
  }

  #onFailure({ callback, reason, error }: CallbackFailure): void {
    this.failures++;
    const times = this.#reports.add(callback, performance.now());
    if (times === 0) return;
    const stack = describeStack(error);
    if (this.#hasListener && callback !== 'onEvent')
      this.onEvent({ type: 'callbackFailed', callback, reason: printable(reason), stack, times });
    else
      emitWarning(`${callback} of a WebSocket transport failed: ${printable(reason)}`, {
        type: 'SynodTransportWarning',
        detail: stack,
      });
  }
}
