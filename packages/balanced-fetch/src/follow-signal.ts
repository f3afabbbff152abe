/**
 * Propagates an abort from the caller's signal to an attempt. `AbortSignal.any` is not used, because it has two
 * problems in Node 20. A signal from `AbortSignal.timeout` can be garbage-collected and then never aborts, and a
 * long-lived signal leaks one entry per request.
 */

/**
 * The attempts that one signal can abort. They share a listener, because Node.js warns about signals with many
 * listeners.
 */
interface Followers {
  readonly controllers: Set<AbortController>;
  readonly listener: () => void;
}

const followersOf = new WeakMap<AbortSignal, Followers>();
const bodies = new FinalizationRegistry<() => void>((release) => release());

/**
 * Aborts a controller when a signal aborts.
 *
 * @returns A function to call when the attempt has settled. Pass it the response body, if there is one. The signal can
 *   then still abort the controller until that body is garbage-collected.
 */
export function followSignal(
  signal: AbortSignal,
  controller: AbortController,
): (body: object | undefined) => void {
  if (signal.aborted) controller.abort(signal.reason);
  const { controllers, listener } = followersOf.get(signal) ?? listenTo(signal);
  controllers.add(controller);
  const release = () => {
    controllers.delete(controller);
    if (controllers.size > 0) return;
    signal.removeEventListener('abort', listener);
    followersOf.delete(signal);
  };
  return (body) => (typeof body === 'object' ? bodies.register(body, release) : release());
}

function listenTo(signal: AbortSignal): Followers {
  const controllers = new Set<AbortController>();
  const listener = () => {
    for (const controller of controllers) controller.abort(signal.reason);
  };
  signal.addEventListener('abort', listener);
  const followers = { controllers, listener };
  followersOf.set(signal, followers);
  return followers;
}
