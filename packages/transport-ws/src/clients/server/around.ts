/** Runs the handlers of a server inside its option `around`. */
import { AsyncResource } from 'node:async_hooks';
import { InvalidArgumentError } from '@synod/core';
import { failureOf } from '../../calls/exchange-error.js';
import type { AnswerItem } from '../../calls/exchange-items.js';
import type { Handler } from '../../calls/exchange-settings.js';
import { copyPayload, type Payload } from '../../calls/payload.js';
import type { ServedCall } from '../../calls/served-call.js';

/** Returns a handler that calls `around`. The caller learns of a success only after `around` has returned. */
export function wrapHandler(
  around: (call: never, next: () => Promise<void>) => unknown,
  { hasStreams, serve }: Handler,
): Handler {
  const serveInside = async (call: ServedCall): Promise<void> => {
    let running: Promise<void> | undefined;
    let isRunning = false;
    let hasReturned = false;
    let held: AnswerItem<Payload> | undefined;
    const next = (): Promise<void> => {
      // The call has already failed, and an error in a callback would end the process.
      if (hasReturned) return Promise.resolve();
      if (running !== undefined) throw new InvalidArgumentError('around must call next() only once');
      isRunning = true;
      call.context = new AsyncResource('SynodCall');
      running = call.startHere(serve).finally(() => (isRunning = false));
      // `around` need not await it.
      running.catch(() => {});
      return running;
    };
    call.holdPlace();
    call.holdAnswer = (answer) => {
      // The handler may reuse its buffer while `around` still runs.
      held = answer.type === 'reply' ? { ...answer, payload: copyPayload(answer.payload) } : answer;
    };
    try {
      await around(call as never, next);
    } catch (error) {
      if (isRunning) call.cut(failureOf(error, true));
      throw error;
    } finally {
      hasReturned = true;
      if (running === undefined) call.leavePlace();
      // The call stays open while its handler runs, even if `around` has not waited for it.
      await running?.catch(() => {});
      call.holdAnswer = undefined;
    }
    if (running === undefined)
      throw new InvalidArgumentError(
        'around has not called next(): to refuse a call, throw a CallRefusedError',
      );
    // The handler's error reaches the caller, even if `around` has caught it.
    await running;
    if (held !== undefined) await call.send(held);
  };
  return { hasStreams, serve: serveInside };
}
