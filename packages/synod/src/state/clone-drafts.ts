/** Lets command handlers and queries pass the state to `structuredClone`, although they see it through proxies. */
import { CopyBudget } from './copy-budget.js';
import { copyPlain } from './plain-data.js';

let isCloning = false;

/**
 * Runs `work` with the global `structuredClone` replaced by a version that also copies proxies. If the global is
 * read-only, `work` runs with the native version. Nested calls reuse the replacement of the outer call.
 */
export function cloningDrafts<Value>(work: () => Value): Value {
  if (isCloning) return work();
  const native = globalThis.structuredClone;
  const clone: typeof native = (value, options) => {
    try {
      return native(value, options);
    } catch (error) {
      // A library may have kept this wrapper and called it after `work` ended. Behave like the native function then.
      if (!isCloning) throw error;
      const subject = 'the argument of structuredClone';
      return copyPlain(value, subject, 0, new CopyBudget(subject)) as typeof value;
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
