/**
 * Spreads long work over turns of the event loop, so that heartbeats are not delayed. The work is a generator (`Steps`)
 * that yields after each short step. A slice consists of the steps that fit into the scheduler's time budget for one
 * turn.
 */
import type { Steps } from '@synod/core';
import type { Scheduler } from '@synod/node';
import { isStepFull, nextStep } from '@synod/node/internal/tasks';

/** Options of {@link inSlices}. */
export interface SliceOptions {
  /** Abandons the work. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Set for work that can build a large result: a `read` of the store, or the encoding of a `response`. Only a few
   * large results are built at once. Encoding has priority, because the result of a read stays in memory until it is
   * encoded.
   */
  readonly builds?: 'read' | 'response' | undefined;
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
/** The slots for building large results, by scheduler. Nodes that share a scheduler also share memory. */
const buildersOf = new WeakMap<Scheduler, Slots>();

/** Runs steps, starting at once if the current turn has time, and resolves with their result. */
export async function inSlices<Value>(
  scheduler: Scheduler,
  steps: Steps<Value>,
  options: SliceOptions = {},
): Promise<Value> {
  const { signal, builds } = options;
  let builders: Slots | undefined;
  try {
    for (let count = 0; ; count++) {
      if (count === smallStepsMax && builds !== undefined) {
        builders = buildersOf.get(scheduler) ?? new Slots(4);
        buildersOf.set(scheduler, builders);
        await builders.take(builds === 'read' ? 'last' : 'first');
      }
      if (!scheduler.hasTime()) await scheduler.wait();
      signal?.throwIfAborted();
      const step = nextStep(steps);
      if (step.done === true) return step.value;
    }
  } finally {
    (steps as Steps<unknown>).return(undefined);
    builders?.release();
  }
}

/** Runs the first step now, and any others in slices. The steps must not throw. */
export function startSteps(scheduler: Scheduler, steps: Steps<void>): void {
  if (nextStep(steps).done !== true) void inSlices(scheduler, steps);
}

/** Visits a copy of `items`: the first few hundred synchronously, and the rest in slices. */
export function visitInSlices<Item>(
  scheduler: Scheduler,
  items: Iterable<Item>,
  visit: (item: Item) => void,
): void {
  startSteps(scheduler, visitInSteps([...items], visit));
}

/** Visits items in steps. `bytes` is the amount of data that one visit processes; it determines when a step ends. */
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

/** Wraps a short function as `Steps` with a single step. */
// biome-ignore lint/correctness/useYield: a single step has no pause
export function* oneStep<Value>(work: () => Value): Steps<Value> {
  return work();
}
