/** Limits the wait for work that cannot be interrupted. */
import { type Clock, type Effect, SynodError } from '@synod/core';
import { afterCallTimeout, onAbort } from '@synod/core/toolkit';
import { type CallOptions, checkCall } from './call-table.js';

/**
 * Delay between an abort and the rejection with `ABORTED`, in milliseconds. The work may listen to the same signal. The
 * delay lets the work reject first with its own error, even if it is still waiting in a batch of requests
 * (`BatchWindow`).
 */
const abortGraceMs = 10;

/**
 * Checks `options`, starts `work`, and waits for it until the time limit passes or the signal is aborted.
 *
 * @param effect - The `effect` of the timeout or abort error: `unknown` if the work may change something.
 */
export async function limitCall<Value>(
  { platform }: { readonly platform: { readonly clock: Clock } },
  what: string,
  options: CallOptions = {},
  work: () => Promise<Value>,
  effect: Effect = 'none',
): Promise<Value> {
  checkCall(what, options);
  const advice = 'use a longer timeout, or look for the reason in the status of the node';
  return await limitWait(platform.clock, work(), options, { what, effect, advice });
}

/**
 * Settles like `work`, or rejects with `TIMED_OUT` or `ABORTED`. The work itself is not stopped.
 *
 * @param error - Parts of those errors: the name of the operation, the error's `effect`, and advice for a timeout.
 */
export function limitWait<Value>(
  clock: Clock,
  work: Promise<Value>,
  { timeoutMs = Number.POSITIVE_INFINITY, signal }: CallOptions,
  { what, effect, advice }: { readonly what: string; readonly effect: Effect; readonly advice: string },
): Promise<Value> {
  if (signal === undefined && !Number.isFinite(timeoutMs)) return work;
  const cancels: (() => void)[] = [];
  return new Promise<Value>((resolve, reject) => {
    const endAfter = (delayMs: number, code: string, message: string) =>
      cancels.push(
        afterCallTimeout(clock, delayMs, () =>
          reject(new SynodError({ code, message, effect, cause: signal?.reason })),
        ),
      );
    const abort = () => endAfter(abortGraceMs, 'ABORTED', `${what} was aborted by its caller`);
    if (Number.isFinite(timeoutMs)) endAfter(timeoutMs, 'TIMED_OUT', `${what} timed out: ${advice}`);
    if (signal?.aborted === true) abort();
    else cancels.push(onAbort(signal, abort));
    work.then(resolve, reject);
  }).finally(() => {
    for (const cancel of cancels) cancel();
  });
}
