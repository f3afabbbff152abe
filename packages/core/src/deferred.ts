/** Promises that are settled from outside. */

/** A promise with the functions that settle it. */
export interface Deferred<Value> {
  /** The promise. A rejection that nobody awaits does not count as unhandled. */
  readonly promise: Promise<Value>;
  /** Resolves the promise. */
  readonly resolve: (value: Value) => void;
  /** Rejects the promise. */
  readonly reject: (error: unknown) => void;
}

/** Creates a {@link Deferred}, like `Promise.withResolvers`, which Node.js 20 lacks. */
export function deferred<Value = void>(): Deferred<Value> {
  let settle: Omit<Deferred<Value>, 'promise'> = { resolve: () => undefined, reject: () => undefined };
  const promise = new Promise<Value>((resolve, reject) => {
    settle = { resolve, reject };
  });
  promise.catch(() => undefined);
  return { promise, resolve: settle.resolve, reject: settle.reject };
}
