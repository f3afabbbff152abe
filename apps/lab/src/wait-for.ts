/** Polls until another process has reached an expected state. */
import { setTimeout as sleep } from 'node:timers/promises';

const timeoutMs = 60_000;

/**
 * Calls a function until it returns a value, for at most one minute.
 *
 * @param what - What is awaited, for the error message.
 * @param ask - Returns `undefined` while the condition is false.
 */
export async function waitFor<Value>(what: string, ask: () => Promise<Value | undefined>): Promise<Value> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const value = await ask();
    if (value !== undefined) return value;
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
    await sleep(20);
  }
}
