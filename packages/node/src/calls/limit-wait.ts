/** Limits the wait for work that cannot be interrupted. */
import { type Clock, type Effect, SynodError } from '@synod/core';
import { afterCallTimeout, onAbort } from '@synod/core/toolkit';
import { type CallOptions, checkCall } from './call-table.js';

/** Time in which work can react to the signal itself, even if it waits for a batch, in milliseconds. */
const abortGraceMs = 10;

/** Checks the options of a call, and runs its work within their limits. `effect` is that of giving up. */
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
 * Settles like `work`, or rejects with `TIMED_OUT` or `ABORTED`. Work that follows the same signal reports its own error.
 *
 * @param error - What was waited for, the effect of giving up, and what to do after a timeout.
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
