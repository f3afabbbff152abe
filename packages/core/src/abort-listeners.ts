/**
 * Lets any number of operations wait for one abort signal. Node.js warns of a memory leak when a signal has more than
 * ten listeners, although sharing a signal, for example for a shutdown, is its normal use.
 */

/** The part of an `AbortSignal` that is used here. */
export interface AbortSource {
  /** Adds a listener. */
  addEventListener(type: 'abort', listener: () => void): void;
  /** Removes a listener. */
  removeEventListener(type: 'abort', listener: () => void): void;
}

interface Followers {
  readonly callbacks: Set<() => void>;
  /** The one listener that this module adds to the signal. It calls all `callbacks`. */
  readonly listener: () => void;
}

const followersOf = new WeakMap<AbortSource, Followers>();

/**
 * Calls a function when a signal is aborted. Like `addEventListener`, it does nothing if the signal is aborted already.
 *
 * @param callback - Must not throw. Pass a separate function for each operation.
 * @returns A function that stops waiting. Call it when the operation ends.
 */
export function onAbort(signal: AbortSource | undefined, callback: () => void): () => void {
  if (signal === undefined) return doNothing;
  const { callbacks, listener } = followersOf.get(signal) ?? follow(signal);
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return;
    signal.removeEventListener('abort', listener);
    followersOf.delete(signal);
  };
}

function follow(signal: AbortSource): Followers {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of [...callbacks]) if (callbacks.has(callback)) callback();
  };
  signal.addEventListener('abort', listener);
  followersOf.set(signal, { callbacks, listener });
  return { callbacks, listener };
}

function doNothing(): void {}
