/**
 * Waits until every promise that can settle has settled. Virtual time must not advance until then. This ensures that
 * all remaining work is in the event queue, so that the same seed gives the same run.
 */
import { InvalidArgumentError } from '@synod/core';

/**
 * Number of `process.nextTick` calls after which the event loop gets a turn, so that Node.js can report rejections.
 */
const settlesPerTurn = 1000;

/** Calls a function after all promises that can settle have settled. */
export type Settle = (callback: () => void) => void;

/**
 * Returns the platform's fastest way to run code after all promises: `process.nextTick` on Node.js, which runs after
 * all microtasks, otherwise `setImmediate` or `setTimeout`.
 *
 * @throws InvalidArgumentError when the platform has none of them.
 */
export function promiseSettler(): Settle {
  const turn = platformTurn();
  const nextTick = platformNextTick();
  if (nextTick === undefined) return turn;
  const settledAlready = Promise.resolve();
  let settled = 0;
  return (callback) => {
    // Call `nextTick` from a microtask, so that its callback runs after all microtasks. If `nextTick` were called
    // directly, the callback would run before them.
    if (++settled % settlesPerTurn === 0) turn(callback);
    else void settledAlready.then(() => nextTick(callback));
  };
}

function platformTurn(): Settle {
  for (const name of ['setImmediate', 'setTimeout']) {
    const plan: unknown = Reflect.get(globalThis, name);
    if (typeof plan === 'function') return (callback) => plan(callback, 0);
  }
  throw new InvalidArgumentError(
    'this platform has neither setImmediate nor setTimeout: set the option drain',
  );
}

function platformNextTick(): Settle | undefined {
  const process: unknown = Reflect.get(globalThis, 'process');
  if (typeof process !== 'object' || process === null) return undefined;
  const nextTick: unknown = Reflect.get(process, 'nextTick');
  return typeof nextTick === 'function' ? (callback) => nextTick(callback) : undefined;
}

/**
 * Whether promises may have settled since the runner last waited for them. If so, the runner waits again before it
 * advances virtual time.
 */
export interface AsyncActivity {
  /** Set to `true` when an asynchronous operation begins or ends. */
  occurred: boolean;
}
