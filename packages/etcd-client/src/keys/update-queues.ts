/**
 * In-process queues for `keys.update`. Of several concurrent compare-and-set attempts on a key, only one can succeed,
 * so a client runs its updates of each key one at a time.
 */
import { waitAtMost } from '../cancellation.js';
import { perConnection } from '../connection/per-connection.js';
import { abortError, EtcdError, hasCode } from '../errors.js';
import { Semaphore } from '../semaphore.js';

interface Queue {
  readonly turn: Semaphore;
  /**
   * The time that a late update must have left to take its turn. An update is late if it has waited for more than half
   * of its time limit. When a late update times out during its turn, this becomes twice the time that it had.
   *
   * Without this minimum, a lasting overload would start each update just before its time limit, so none would complete.
   */
  leftMsMin: number;
}

/** The queues of one client, which all of its prefixes share. */
export class UpdateQueues {
  readonly #byKey: Map<string, Queue>;

  static readonly of = perConnection(() => new UpdateQueues(new Map()));

  /** @param byKey - Holds a queue for each key that has an update in progress. */
  constructor(byKey: Map<string, Queue>) {
    this.#byKey = byKey;
  }

  /**
   * Waits until the earlier updates of a key have ended. Returns a function to call once, after the caller's update.
   *
   * @param key - The key with its prefix.
   * @param signal - Cancels the wait. The call then rejects with an error whose `effect` is `none`.
   * @param timeoutMs - The time limit of the update. The caller aborts `signal` when it has passed.
   */
  async enter(key: string, signal: AbortSignal, timeoutMs: number): Promise<() => void> {
    const endMs = performance.now() + timeoutMs;
    const queue = this.#byKey.get(key) ?? { turn: new Semaphore(1), leftMsMin: 0 };
    this.#byKey.set(key, queue);
    const { turn } = queue;
    if (!turn.tryTake() && !(await turn.wait(Number.POSITIVE_INFINITY, signal))) throw waitError(signal);
    const leftMs = endMs - performance.now();
    const isLate = leftMs < timeoutMs / 2;
    const leave = () => {
      const hasTimedOut = hasCode(signal.reason, 'TIMED_OUT');
      if (isLate && hasTimedOut) queue.leftMsMin = Math.max(queue.leftMsMin, 2 * leftMs);
      turn.release();
      if (turn.isUnused) this.#byKey.delete(key);
    };
    if (!isLate || leftMs >= queue.leftMsMin) return leave;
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
