/** Tells what is still referred to. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Returns whether the object survives a full garbage collection. */
export async function isRetained(reference: WeakRef<object>): Promise<boolean> {
  // A WeakRef keeps its object until the end of the turn in which it was last read.
  await setImmediate();
  collectGarbage();
  return reference.deref() !== undefined;
}

/** Returns the bytes of the heap that survive a full garbage collection. */
export function retainedBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
}
