/** Hashes and verifies the passwords of users. */
import { addressKey, onAbort } from '@synod/core/toolkit';
import { type Call, RpcError, status } from '@synod/etcd-client/internal/wire';
import { loadCode } from '@synod/node/internal/tasks';
import { etcdError } from '../errors.js';
import type { User } from './accounts.js';

type Bcrypt = typeof import('@node-rs/bcrypt');
type Caller = Pick<Call, 'address' | 'signal'>;

/** The queue of changes of passwords. Only `root` can request them. */
const changes = 'changes';

/**
 * Hashes passwords with bcrypt, as etcd does, so that users can be migrated to and from etcd. Computes one hash at a
 * time, because bcrypt shares Node's thread pool with snapshots and name lookups. Client addresses take turns, so a flood of
 * wrong passwords delays other machines by one hash. The queues need no limit: the port limits the calls that wait.
 */
export class Passwords {
  readonly #cost: number;
  /** The functions that start the waiting hashes, by address. The address whose turn is next comes first. */
  readonly #queues = new Map<string | undefined, Set<() => void>>();
  #isBusy = false;

  constructor(cost: number) {
    this.#cost = cost;
  }

  hash(password: string, signal: AbortSignal): Promise<string> {
    return this.#enqueue((bcrypt) => bcrypt.hash(password, this.#cost), { address: changes, signal });
  }

  /** Rejects with etcd's error unless the user exists and has this password. */
  async check(user: User | undefined, password: string, caller: Caller): Promise<void> {
    const hash = user?.password;
    if (hash === '')
      throw new RpcError(
        status.unknown,
        'auth: authentication failed, password was given for no password user',
      );
    if (hash === undefined || !(await this.#enqueue((bcrypt) => bcrypt.verify(password, hash), caller)))
      throw etcdError('authFailed');
  }

  async #enqueue<Value>(compute: (bcrypt: Bcrypt) => Promise<Value>, caller: Caller): Promise<Value> {
    caller.signal.throwIfAborted();
    if (this.#isBusy) await this.#awaitTurn(caller);
    this.#isBusy = true;
    try {
      return await compute(await loadCode('bcrypt', () => import('@node-rs/bcrypt'), 4));
    } finally {
      this.#startNext();
    }
  }

  /** A canceled call leaves its queue at once, so that it holds no memory. */
  #awaitTurn(caller: Caller): Promise<void> {
    const address = addressKey(caller.address);
    const { signal } = caller;
    return new Promise((resolve, reject) => {
      const queue = this.#queues.get(address) ?? new Set();
      const start = (): void => {
        ignoreSignal();
        resolve();
      };
      const ignoreSignal = onAbort(signal, () => {
        if (queue.delete(start) && queue.size === 0) this.#queues.delete(address);
        reject(signal.reason);
      });
      this.#queues.set(address, queue.add(start));
    });
  }

  #startNext(): void {
    const [[address, queue] = []] = this.#queues;
    const [start] = queue ?? [];
    this.#isBusy = start !== undefined;
    if (queue === undefined || start === undefined) return;
    queue.delete(start);
    this.#queues.delete(address);
    if (queue.size > 0) this.#queues.set(address, queue);
    start();
  }
}
