/** Runs long work in the time that each turn of the event loop has for clients, so that heartbeats are not delayed. */
import type { Steps } from '@synod/core';
import { isStepFull, nextStep } from '@synod/core/toolkit';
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

/** Limits how much work of one kind is in progress. */
export class Slots {
  readonly waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  /** Takes a slot. If none is free, returns a promise that resolves when the caller has one. */
  take(position: 'first' | 'last' = 'last'): Promise<void> | undefined {
    if (this.#free-- > 0) return undefined;
    return new Promise((start) => this.waiting[position === 'last' ? 'push' : 'unshift'](start));
  }

  release(): void {
    this.#free++;
    this.waiting.shift()?.();
  }
}

/** Number of steps after which a result counts as large. */
const smallStepsMax = 16;
const builders = new Slots(4);

/** Runs steps, starting at once if the current turn has time, and resolves with their result. */
export async function inSlices<Value>(steps: Steps<Value>, options: SliceOptions = {}): Promise<Value> {
  const { signal, builds } = options;
  let isBuilder = false;
  try {
    for (let count = 0; ; count++) {
      if (count === smallStepsMax && builds !== undefined) {
        isBuilder = true;
        await builders.take(builds === 'read' ? 'last' : 'first');
      }
      if (!turnHasTime()) await new Promise<void>((resume) => runLater(resume));
      signal?.throwIfAborted();
      const step = nextStep(steps);
      if (step.done === true) return step.value;
    }
  } finally {
    (steps as Steps<unknown>).return(undefined);
    if (isBuilder) builders.release();
  }
}

/** Runs the first step now, and any others in slices. The steps must not throw. */
export function startSteps(steps: Steps<void>): void {
  if (nextStep(steps).done !== true) void inSlices(steps);
}

/** Visits the items that a collection has now: the first few hundred at once, and the others in slices. */
export function visitInSlices<Item>(items: Iterable<Item>, visit: (item: Item) => void): void {
  startSteps(visitInSteps([...items], visit));
}

/** Visits items in steps. `bytes` is the work of each visit. */
export function* visitInSteps<Item>(
  items: Iterable<Item>,
  visit: (item: Item) => void,
  bytes = 0,
): Steps<void> {
  for (const item of items) {
    visit(item);
    if (isStepFull(bytes)) yield;
  }
}

/** Returns short work as steps. */
// biome-ignore lint/correctness/useYield: a single step has no pause
export function* oneStep<Value>(work: () => Value): Steps<Value> {
  return work();
}
