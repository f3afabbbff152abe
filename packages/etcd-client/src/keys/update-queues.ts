/**
 * The updates that wait in the process. Of several concurrent attempts to update a key, only one can succeed, so a client
 * runs its updates of each key one at a time.
 */
import { waitAtMost } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { abortError, EtcdError } from '../errors.js';
import { Semaphore } from '../semaphore.js';

/** An update is late if it gets its turn only after this share of its time limit. */
const lateShare = 0.9;

interface Queue {
  readonly turn: Semaphore;
  /**
   * Whether a late update has timed out or was aborted during its turn. From then on, late updates skip their turn.
   * Without this rule, under a lasting overload each update would start just before its time limit, and none would complete.
   */
  isOverloaded: boolean;
}

const byConnection = new WeakMap<Connection, UpdateQueues>();

/** The queues of one client, which all of its prefixes share. */
export class UpdateQueues {
  readonly #byKey = new Map<string, Queue>();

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
   * @param timeoutMs - The time limit of the update. The caller aborts `signal` when it has passed.
   */
  async enter(key: string, signal: AbortSignal, timeoutMs: number): Promise<() => void> {
    const lateFromMs = performance.now() + lateShare * timeoutMs;
    const queue = this.#byKey.get(key) ?? { turn: new Semaphore(1), isOverloaded: false };
    this.#byKey.set(key, queue);
    const { turn } = queue;
    if (!turn.tryTake() && !(await turn.wait(Number.POSITIVE_INFINITY, signal))) throw waitError(signal);
    const isLate = performance.now() > lateFromMs;
    const leave = () => {
      if (isLate && signal.aborted) queue.isOverloaded = true;
      turn.release();
      if (turn.isUnused) this.#byKey.delete(key);
    };
    if (!isLate || !queue.isOverloaded) return leave;
    leave();
    await waitAtMost(Number.POSITIVE_INFINITY, signal);
    throw waitError(signal);
  }
}

function waitError(signal: AbortSignal): EtcdError {
  const error = abortError(signal);
  if (error.code !== 'TIMED_OUT') return error;
  const reason = "this client's earlier updates of the key have not completed";
  const advice = 'check the store, and that no change function is slow or waits for another update';
  return new EtcdError('TIMED_OUT', `${error.message}, because ${reason}: ${advice}`);
}
