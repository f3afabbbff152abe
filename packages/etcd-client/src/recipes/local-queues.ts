/**
 * The attempts at locks that wait in the process. They need no lease, renewals or watches, so a burst of thousands does not
 * overload the store, and does not make its search for the oldest key slower.
 */
import type { Connection } from '../connection/connection.js';
import { abortError, hasCode } from '../errors.js';
import { Semaphore } from '../semaphore.js';
import type { Lease } from './session.js';

/** The wait of one caller. Its signal is also aborted when its time limit has passed. */
export interface Waiting {
  readonly signal: AbortSignal;
  readonly timeoutMs: number | undefined;
}

/** A waiter that has a key in the store. Its token is the create revision of that key. */
interface Waiter {
  readonly lease: Lease;
  readonly token: number;
}

interface Queue {
  readonly places: Semaphore;
  /** The waiter with the greatest token so far. */
  last?: Waiter;
  /** The error of the latest attempt that has given up because the store was unreachable. */
  outage?: unknown;
}

/** Numbers of waiters for one name that have a key in the store, and of attempts that create their lease and key at a time. */
const placesMax = { forName: 8, forEntry: 32 };
const byConnection = new WeakMap<Connection, LocalQueues>();

/** The queues of one client. */
export class LocalQueues {
  readonly #byName = new Map<string, Queue>();
  readonly #entry: Queue = { places: new Semaphore(placesMax.forEntry) };

  static of(connection: Connection): LocalQueues {
    const queues = byConnection.get(connection) ?? new LocalQueues();
    byConnection.set(connection, queues);
    return queues;
  }

  /** Runs a wait in the store, once the waiters for a name that came earlier have made room. */
  async forName<Value>(name: string, waiting: Waiting, wait: () => Promise<Value>): Promise<Value> {
    const queue = this.#byName.get(name) ?? { places: new Semaphore(placesMax.forName) };
    this.#byName.set(name, queue);
    try {
      return await runIn(queue, waiting, wait);
    } finally {
      if (this.#byName.get(name)?.places.isUnused) this.#byName.delete(name);
    }
  }

  /**
   * Waits until the previous waiter of this client for an exclusive lock has released or lost its place. Before that,
   * `waiter` cannot be first, so it needs neither a read nor a watch. Afterwards, only the store can say whether it is.
   */
  async afterPrevious(name: string, waiter: Waiter, signal: AbortSignal): Promise<void> {
    const queue = this.#byName.get(name);
    const previous = queue?.last;
    if (queue === undefined || (previous?.token ?? 0) > waiter.token) return;
    queue.last = waiter;
    await previous?.lease.untilEnded(signal);
  }

  /** Runs the creation of a lease and its key, once few others do. */
  forEntry<Value>(waiting: Waiting, enter: () => Promise<Value>): Promise<Value> {
    return runIn(this.#entry, waiting, enter);
  }
}

async function runIn<Value>(
  queue: Queue,
  { signal, timeoutMs }: Waiting,
  run: () => Promise<Value>,
): Promise<Value> {
  const { places, outage } = queue;
  while (!places.tryTake() && !(await places.wait(Number.POSITIVE_INFINITY, signal)))
    if (signal.aborted) throw abortError(signal);
  try {
    // Otherwise a long queue would find out a few attempts at a time, each after the client's whole time limit.
    if (queue.outage !== outage && timeoutMs === undefined) throw queue.outage;
    return await run();
  } catch (error) {
    if (hasCode(error, 'TIMED_OUT') && !signal.aborted && timeoutMs === undefined) queue.outage = error;
    throw error;
  } finally {
    places.release();
  }
}
