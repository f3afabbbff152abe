/** Runs long work in the time that each turn of the event loop has for clients, so that heartbeats are not delayed. */
import type { Steps } from '@synod/core';
import { nextStep } from '@synod/core/internal';
import { runLater, turnHasTime } from '@synod/transport-ws/internal';

/** Options of {@link inSlices}. */
export interface SliceOptions {
  /** Abandons the work. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Set for work that builds a large result. Only a few such results are built at once, and responses have priority,
   * because the results of reads stay in memory until they are encoded.
   */
  readonly builds?: 'read' | 'response';
}

/** Number of steps after which a result counts as large. */
const smallStepsMax = 16;
/** Number of large results that may still be started, and the work that waits for that. */
const builders = { free: 4, waiting: [] as (() => void)[] };

/** Runs steps, starting at once if the current turn has time, and resolves with their result. */
export async function inSlices<Value>(steps: Steps<Value>, options: SliceOptions = {}): Promise<Value> {
  const { signal, builds } = options;
  let isBuilder = false;
  try {
    for (let count = 0; ; count++) {
      if (count === smallStepsMax && builds !== undefined) {
        isBuilder = true;
        if (builders.free > 0) builders.free--;
        else
          await new Promise<void>((start) => builders.waiting[builds === 'read' ? 'push' : 'unshift'](start));
      }
      if (!turnHasTime()) await new Promise<void>((resume) => runLater(resume));
      signal?.throwIfAborted();
      const step = nextStep(steps);
      if (step.done === true) return step.value;
    }
  } finally {
    (steps as Steps<unknown>).return(undefined);
    if (isBuilder && builders.waiting.length === 0) builders.free++;
    else if (isBuilder) builders.waiting.shift()?.();
  }
}

/** Runs the first step now, and any others in slices. The steps must not throw. */
export function startSteps(steps: Steps<void>): void {
  if (nextStep(steps).done !== true) void inSlices(steps);
}

/** Returns short work as steps. */
// biome-ignore lint/correctness/useYield: a single step has no pause
export function* oneStep<Value>(work: () => Value): Steps<Value> {
  return work();
}
