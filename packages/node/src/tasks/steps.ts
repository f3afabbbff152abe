/**
 * Long work as a generator that pauses regularly, so that one thread can do it between heartbeats. The work reports
 * what it has done with {@link isStepFull}, and whoever runs it decides after each step whether to continue at once.
 */
import type { Steps } from '@synod/core';

/** Work is measured in bytes. Handling one item, such as a key, counts as this many in addition to its size. */
const itemBytes = 256;
/** Work of one step: at most 512 items, which take about a millisecond. */
const stepBytes = 128 * 1024;

/**
 * Bytes counted in the current step. All generators share this counter, so the points at which a generator yields can
 * vary, and must not affect its result.
 */
let work = 0;

/** Counts one item of `bytes` towards the current step. */
export function addWork(bytes = 0): void {
  work += itemBytes + bytes;
}

/** Counts one item of `bytes`, and returns whether the caller must now yield. */
export function isStepFull(bytes = 0): boolean {
  addWork(bytes);
  if (work < stepBytes) return false;
  work = 0;
  return true;
}

/** Runs one step. Resets the counter first, so that work smaller than `stepBytes` finishes without yielding. */
export function nextStep<Value>(steps: Steps<Value>): IteratorResult<void, Value> {
  work = 0;
  return steps.next();
}

/** Runs all steps without a pause, and returns the result. */
export function finishSteps<Value>(steps: Steps<Value>): Value {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
