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

/** Creates a {@link Deferred}. Unlike with `Promise.withResolvers`, its rejection does not have to be handled. */
export function deferred<Value = void>(): Deferred<Value> {
  const resolvers = Promise.withResolvers<Value>();
  resolvers.promise.catch(() => undefined);
  return resolvers;
}
