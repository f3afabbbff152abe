/** Runs garbage collection on demand, for tests of memory leaks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const gc: () => void = runInNewContext('gc');

/** Runs garbage collection. */
export function collectGarbage(): void {
  gc();
}

/**
 * Runs garbage collection repeatedly until a condition is true, because finalizers run with a delay.
 *
 * @param condition - Returns whether to stop.
 * @returns Whether the condition became true within about a second.
 */
export async function collectUntil(condition: () => boolean): Promise<boolean> {
  for (let round = 0; round < 50 && !condition(); round++) {
    // `WeakRef.deref` keeps its target alive until the current task has ended.
    await sleep(20);
    gc();
  }
  return condition();
}
