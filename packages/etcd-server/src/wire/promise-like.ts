/** Recognizes the result of an asynchronous handler. */

/**
 * Returns whether a value can be awaited. `instanceof Promise` misses the result of an async function if the
 * application has replaced the global `Promise`.
 */
export function isPromiseLike(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}
