/**
 * The updates that wait in the process. Of several concurrent attempts to update a key, only one can succeed, so a client
 * runs its updates of each key one at a time.
 */
import type { Connection } from '../connection/connection.js';
import { abortError, EtcdError } from '../errors.js';
import { Semaphore } from '../semaphore.js';

const byConnection = new WeakMap<Connection, UpdateQueues>();

/** The queues of one client, which all of its prefixes share. */
export class UpdateQueues {
  readonly #byKey = new Map<string, Semaphore>();

  static of(connection: Connection): UpdateQueues {
    const queues = byConnection.get(connection) ?? new UpdateQueues();
    byConnection.set(connection, queues);
    return queues;
  }

  /** The number of keys that have an update in progress. */
  get size(): number {
    return this.#byKey.size;
  }

  /**
   * Waits until the earlier updates of a key have ended. Returns a function that must be called once, when this one has ended.
   *
   * @param key - The key with its prefix.
   * @param signal - Ends the wait, which then rejects with the effect `none`.
   */
  async enter(key: string, signal: AbortSignal): Promise<() => void> {
    const queue = this.#byKey.get(key) ?? new Semaphore(1);
    this.#byKey.set(key, queue);
    if (!queue.tryTake() && !(await queue.wait(Number.POSITIVE_INFINITY, signal))) throw waitError(signal);
    return () => {
      queue.release();
      if (queue.isUnused) this.#byKey.delete(key);
    };
  }
}

function waitError(signal: AbortSignal): EtcdError {
  const error = abortError(signal);
  if (error.code !== 'TIMED_OUT') return error;
  const reason = "this client's earlier updates of the key have not completed";
  const advice = 'check the store, and that no change function is slow or waits for another update';
  return new EtcdError('TIMED_OUT', `${error.message}, because ${reason}: ${advice}`);
}
