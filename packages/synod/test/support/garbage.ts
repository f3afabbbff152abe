/** Tells whether anything still refers to an object. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Returns whether the object survives a full garbage collection. */
export async function isRetained(reference: WeakRef<object>): Promise<boolean> {
  // A WeakRef keeps its object until the end of the turn in which it was last read.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return reference.deref() !== undefined;
}
