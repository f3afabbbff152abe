/**
 * Guards the listeners of the abort signals that handlers receive. Node.js turns an error in such a listener into an
 * uncaught exception, so without the guard a peer could end the process just by aborting a call.
 */
import type { CallbackGuard } from '@synod/core/toolkit';

type Listener = Parameters<AbortSignal['addEventListener']>[1];

/**
 * Creates a controller whose signal reports exceptions of its listeners.
 *
 * @param guard - Calls the listeners.
 */
export function createGuardedController(guard: CallbackGuard): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  /** Wrapper function of each listener, so that a listener can be removed and is not added twice. */
  const wrappers = new WeakMap<object, (event: Event) => void>();
  const wrapperOf = (listener: Listener): Listener => {
    if ((typeof listener !== 'function' && typeof listener !== 'object') || listener === null)
      return listener;
    const known = wrappers.get(listener);
    if (known !== undefined) return known;
    const wrapper = (event: Event): void =>
      void guard.run('abort listener', () =>
        typeof listener === 'function' ? listener.call(signal, event) : listener.handleEvent(event),
      );
    wrappers.set(listener, wrapper);
    return wrapper;
  };
  let onabort: AbortSignal['onabort'] = null;
  Object.defineProperties(signal, {
    addEventListener: {
      value: (type: string, listener: Listener, options?: Parameters<typeof add>[2]) =>
        add(type, wrapperOf(listener), options),
    },
    removeEventListener: {
      value: (type: string, listener: Listener, options?: Parameters<typeof remove>[2]) =>
        remove(type, wrapperOf(listener), options),
    },
    onabort: {
      get: () => onabort,
      set: (listener: AbortSignal['onabort']) => {
        if (typeof onabort === 'function') remove('abort', wrapperOf(onabort));
        onabort = typeof listener === 'function' ? listener : null;
        if (onabort !== null) add('abort', wrapperOf(onabort));
      },
    },
  });
  return controller;
}
