/** Lets `structuredClone`, which refuses proxies, copy the state while a handler or query runs. */
import { copyPlain } from './plain-data.js';

let isCloning = false;

/** Wraps `structuredClone` while some work runs, unless it is read-only. Several handlers can share one call. */
export function cloningDrafts<Value>(work: () => Value): Value {
  if (isCloning) return work();
  const native = globalThis.structuredClone;
  const clone: typeof native = (value, options) => {
    try {
      return native(value, options);
    } catch (error) {
      // A library may have kept a reference to this function.
      if (!isCloning) throw error;
      return copyPlain(value, 'the argument of structuredClone') as typeof value;
    }
  };
  try {
    globalThis.structuredClone = clone;
  } catch {
    return work();
  }
  isCloning = true;
  try {
    return work();
  } finally {
    isCloning = false;
    if (globalThis.structuredClone === clone) globalThis.structuredClone = native;
  }
}
