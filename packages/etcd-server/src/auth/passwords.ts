/** Hashes passwords with bcrypt, as etcd does, so that users can be migrated to and from etcd. */
import { etcdError } from '../errors.js';

type Bcrypt = typeof import('@node-rs/bcrypt');

const waitingMax = 256;

/** Computes one hash at a time, because bcrypt shares Node's thread pool with the write-ahead log. */
export class Passwords {
  readonly #cost: number;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(cost: number) {
    this.#cost = cost;
  }

  hash(password: string, signal: AbortSignal): Promise<string> {
    return this.#enqueue((bcrypt) => bcrypt.hash(password, this.#cost), signal);
  }

  matches(password: string, hash: string, signal: AbortSignal): Promise<boolean> {
    return this.#enqueue((bcrypt) => bcrypt.verify(password, hash), signal);
  }

  async #enqueue<Value>(compute: (bcrypt: Bcrypt) => Promise<Value>, signal: AbortSignal): Promise<Value> {
    if (this.#waiting >= waitingMax) throw etcdError('requestTooManyRequests');
    this.#waiting++;
    const result = this.#last.then(async () => {
      this.#waiting--;
      signal.throwIfAborted();
      return await compute(await import('@node-rs/bcrypt'));
    });
    this.#last = result.catch(() => {});
    return await result;
  }
}
