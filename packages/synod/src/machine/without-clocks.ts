/** Detects handlers that use the platform's clock or random numbers. These values differ between the nodes. */
import { NotDeterministicError } from '../errors.js';

const realDate = globalThis.Date;

/** A `Date` that can only be created from a given time. */
const fixedDate = new Proxy(realDate, {
  apply: () => refuse('Date()', 'now'),
  construct: (target, args: unknown[], self) =>
    args.length === 0 ? refuse('new Date()', 'new Date(now)') : Reflect.construct(target, args, self),
  get: (target, name) => (name === 'now' ? () => refuse('Date.now()', 'now') : Reflect.get(target, name)),
});

const refusedEffects = {
  setTimeout: () => refuse('setTimeout()', 'after()'),
  setInterval: () => refuse('setInterval()', 'after()'),
  fetch: () => {
    throw new NotDeterministicError(
      'a handler used fetch(), which would run on every node and again after a restart: fetch before the call, or after node.watch',
    );
  },
};

/**
 * Runs a function. While it runs, any use of the clock, `Math.random`, timers or `fetch` throws an error.
 *
 * @param run - A synchronous function.
 */
export function withoutClocks<Value>(run: () => Value): Value {
  const { Date: date, setTimeout, setInterval, fetch } = globalThis;
  const { random } = Math;
  const { now } = performance;
  globalThis.Date = fixedDate;
  Math.random = () => refuse('Math.random()', 'random()');
  performance.now = () => refuse('performance.now()', 'now');
  Object.assign(globalThis, refusedEffects);
  try {
    return run();
  } finally {
    globalThis.Date = date;
    Object.assign(globalThis, { setTimeout, setInterval, fetch });
    Math.random = random;
    performance.now = now;
  }
}

function refuse(used: string, instead: string): never {
  throw new NotDeterministicError(
    `a handler used ${used}, which differs between the nodes: use ${instead} from the context, the handler's third argument`,
  );
}
