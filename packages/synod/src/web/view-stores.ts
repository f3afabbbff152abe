/** The views of a client, as stores for user interfaces. This file knows no sockets. */
import { CallRefusedError, type Clock, SynodError } from '@synod/core';
import { guarded, onAbort, parseFunction } from '@synod/core/toolkit';
import type { Offline, Update } from '@synod/transport-ws/client';
import { createPauses } from './pauses.js';
import { fromText, toText, type ViewState } from './view-encoding.js';

/** What a client knows of a view. Do not change it, because all listeners get the same object. */
export type ViewSnapshot<Value> =
  /** The first value has not arrived yet. */
  | { readonly status: 'loading'; readonly value?: undefined; readonly error?: undefined }
  /** The server sends each change of the value. */
  | { readonly status: 'live'; readonly value: Value; readonly error?: undefined }
  /** The last value, if there was one, may be out of date. The view becomes live again by itself. */
  | { readonly status: 'stale'; readonly value: Value | undefined; readonly error: SynodError }
  /** The view was refused, or the client has ended. After a refusal by `allow` or `select`, it can become live again. */
  | { readonly status: 'failed'; readonly value?: undefined; readonly error: SynodError };

/** A store for React's `useSyncExternalStore`, Svelte's `$store`, or a `shallowRef` of Vue. Its functions need no `this`. */
export interface View<Value> {
  /** Returns the same object until the view changes. Without a listener, the status is `loading`. */
  readonly get: () => ViewSnapshot<Value>;
  /**
   * Calls `listener` at once and after each change. The view is followed while it has a listener.
   *
   * @returns A function that removes the listener.
   */
  readonly subscribe: (listener: (snapshot: ViewSnapshot<Value>) => void) => () => void;
}

/** What the stores work with. */
export interface StoreParts {
  /** Aborted, with a SynodError, when the client ends. */
  readonly ended: AbortSignal;
  readonly clock: Clock;
  /** Follows the stream of a view through reconnections. */
  follow(name: string, input: unknown, signal: AbortSignal): AsyncIterable<Update<Uint8Array> | Offline>;
}

type Show = (snapshot: ViewSnapshot<unknown>) => void;

const loading = Object.freeze({ status: 'loading' } as const);
/** A new page can reach an old server, and a value that is too large for the client can shrink again. */
const retriedCodes = ['NO_SUCH_METHOD', 'TOO_LARGE'];
const pauseLimits = { baseMs: 250, delayMsMax: 5000 };

/** The stores of one client. */
export class ViewStores {
  readonly #parts: StoreParts;
  readonly #stores = new Map<string, WeakRef<View<unknown>>>();
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (this.#stores.get(key)?.deref() === undefined) this.#stores.delete(key);
  });

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  /**
   * Returns the same store for equal inputs, so that a component can ask for it each time it renders.
   *
   * @param input - It must not change afterwards.
   */
  get(name: string, input: unknown): View<unknown> {
    const key = keyOf(name, input);
    const known = key === undefined ? undefined : this.#stores.get(key)?.deref();
    if (known !== undefined) return known;
    const store = createStore((signal, show) => this.#follow(name, input, signal, show));
    if (key !== undefined) {
      this.#stores.set(key, new WeakRef(store));
      this.#collected.register(store, key);
    }
    return store;
  }

  async #follow(name: string, input: unknown, signal: AbortSignal, show: Show): Promise<void> {
    const { ended, clock, follow } = this.#parts;
    let value: unknown;
    const update = (snapshot: ViewSnapshot<unknown>) => {
      value = snapshot.value;
      // What arrives after the end may belong to another user.
      if (!ended.aborted) show(snapshot);
    };
    const fail = () => show({ status: 'failed', error: ended.reason });
    if (ended.aborted) return fail();
    const ignoreEnd = onAbort(ended, fail);
    onAbort(signal, ignoreEnd);
    const pause = createPauses(pauseLimits, clock, Math.random, [signal, ended]);
    while (!signal.aborted && !ended.aborted) {
      try {
        for await (const item of follow(name, input, signal)) {
          if (item.type === 'offline') update({ status: 'stale', value, error: item.error });
          else if (item.type === 'snapshot') update(snapshotOf(name, item.state, value));
        }
      } catch (thrown) {
        const error = thrown as SynodError & { readonly remote?: boolean };
        const isRetried = error.remote === true && retriedCodes.includes(error.code);
        update(isRetried ? { status: 'stale', value, error } : { status: 'failed', error });
        if (!isRetried) break;
      }
      await pause();
    }
  }
}

/** Returns `undefined` for an input that is not plain data, such as a value of `Temporal`. */
function keyOf(name: string, input: unknown): string | undefined {
  try {
    return toText([name, input]);
  } catch {
    return undefined;
  }
}

function createStore(follow: (signal: AbortSignal, show: Show) => Promise<void>): View<unknown> {
  const listeners = new Set<Show>();
  let snapshot: ViewSnapshot<unknown> = loading;
  let following: AbortController | undefined;
  function start(): void {
    following = new AbortController();
    const { signal } = following;
    void follow(signal, (next) => {
      if (signal.aborted) return;
      snapshot = next;
      for (const listener of [...listeners]) if (listeners.has(listener)) listener(next);
    });
  }
  /** Runs in a microtask, so that a component that replaces another one keeps the stream and its value. */
  function startOrStop(): void {
    if (listeners.size > 0 && following === undefined) start();
    if (listeners.size > 0) return;
    following?.abort();
    following = undefined;
    snapshot = loading;
  }
  const store: View<unknown> = {
    get: () => snapshot,
    subscribe(given) {
      const listener = guarded('the listener of a view', parseFunction(given, 'the listener'));
      listeners.add(listener);
      queueMicrotask(startOrStop);
      // The use of `store` also keeps it in the weak map of stores while only its functions are held.
      listener(store.get());
      return () => {
        listeners.delete(listener);
        queueMicrotask(startOrStop);
      };
    },
  };
  return store;
}

function snapshotOf(name: string, bytes: Uint8Array, last: unknown): ViewSnapshot<unknown> {
  const state = fromText(new TextDecoder().decode(bytes)) as ViewState;
  if ('value' in state) return { status: 'live', value: state.value };
  if ('refusal' in state) return { status: 'failed', error: new CallRefusedError(state.refusal) };
  const message = `the view ${name} waits until a deploy has finished`;
  return {
    status: 'stale',
    value: last,
    error: new SynodError({ code: 'MIGRATING', message, retryable: true }),
  };
}
