// A brute-force checker that tries every order. Tests compare the real checker with it.

import type { Operation } from '../src/history.js';
import type { Model } from '../src/model.js';

/** Result of the brute-force search for one partition. */
export interface BruteForceResult<Input, Output> {
  readonly isLinearizable: boolean;
  /** Maximum number of answers, in their order, that can be explained together. */
  readonly explained: number;
  /** The operation with the first answer that cannot be explained; `undefined` if there is none. */
  readonly fails: Operation<Input, Output> | undefined;
}

/** Tries every order of one partition, without caching. */
export function bruteForce<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): BruteForceResult<Input, Output> {
  const answered = operations.filter(({ returnedAt }) => returnedAt !== Number.POSITIVE_INFINITY);
  answered.sort((one, other) => one.returnedAt - other.returnedAt || one.calledAt - other.calledAt);
  const done = new Set<Operation<Input, Output>>();
  let explained = 0;

  function search(state: State): boolean {
    const next = answered.findIndex((operation) => !done.has(operation));
    const frontier = next < 0 ? answered.length : next;
    explained = Math.max(explained, frontier);
    const first = answered[frontier];
    if (first === undefined) return true;
    for (const operation of operations) {
      if (done.has(operation) || operation.calledAt > first.returnedAt) continue;
      const step = model.step(state, operation.input, operation.output);
      if (!step.ok) continue;
      done.add(operation);
      const found = search(step.state);
      done.delete(operation);
      if (found) return true;
    }
    return false;
  }

  const isLinearizable = search(model.init());
  return { isLinearizable, explained, fails: answered[explained] };
}

/** Checks whether an order explains the first answers of a partition. Returns the reason if it does not. */
export function errorIn<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  order: readonly Operation<Input, Output>[],
): string | undefined {
  if (new Set(order).size !== order.length) return 'an operation takes effect twice';
  let state = model.init();
  let latestCall = Number.NEGATIVE_INFINITY;
  for (const operation of order) {
    if (!operations.includes(operation)) return 'an operation is of another partition';
    if (operation.returnedAt < latestCall) return 'an operation takes effect after its answer';
    latestCall = Math.max(latestCall, operation.calledAt);
    const step = model.step(state, operation.input, operation.output);
    if (!step.ok) return `${JSON.stringify(operation)} does not fit ${JSON.stringify(state)}`;
    state = step.state;
  }
  return undefined;
}
