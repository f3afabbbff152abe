/**
 * The client of an embedded node. It tells the node how each call of the application ends, so that the diagnosis can
 * name an operation that never succeeds. The client's own calls, such as those of a schedule, are not counted.
 */
import { type Client, clientOf } from './client.js';
import { Connection } from './connection/connection.js';
import type { ClientOptions } from './connection/settings.js';
import { EtcdError, hasCode } from './errors.js';
import type { Changes, Keys } from './keys/keys.js';
import type { Transaction, Write } from './keys/transaction.js';
import type { Channel, ClientMonitor, WorkMonitor } from './wire/channel.js';

/** Returns a client that reports to `monitor`. It lists each method, so a new one does not compile without its line. */
export function createCountedClient(
  channel: Channel,
  monitor: ClientMonitor,
  options?: ClientOptions,
): Client {
  const connection = new Connection([{ ...channel, monitor }], options);
  const client = clientOf(connection);
  const counter = new Counter(connection, monitor);
  const keys = (...given: Parameters<Client['keys']>) =>
    counter.call('client.keys', given[0], () => countedKeys(client.keys(...given), given[0], counter));
  const control =
    <Result>(operation: string, call: (name: string, options?: never) => Result) =>
    (name: string, options?: object) =>
      counter.call(operation, name, () => call(name, options as never));
  const { schedules } = client;
  return {
    // The cast is safe: the overloads of `keys` differ only in the type of value that `format` produces.
    keys: keys as Client['keys'],
    txn: (...given) => counter.limited('client.txn', counter.prefixOf(given[0]), () => client.txn(...given)),
    session: (...given) => counter.call('client.session', undefined, () => client.session(...given)),
    withLock: (...given) =>
      counter.call('client.withLock', given[0], () => client.withLock(...given), isCancelled),
    lock: (...given) => counter.call('client.lock', given[0], () => client.lock(...given), isCancelled),
    tryLock: (...given) => counter.call('client.tryLock', given[0], () => client.tryLock(...given)),
    lead: (...given) => counter.call('client.lead', given[0], () => client.lead(...given), hasGivenUp),
    leader: (...given) => counter.items('client.leader', given[0], () => client.leader(...given), always),
    schedule: (...given) => counter.call('client.schedule', given[0], () => client.schedule(...given)),
    schedules: {
      status: control('schedules.status', schedules.status),
      trigger: control('schedules.trigger', schedules.trigger),
      pause: control('schedules.pause', schedules.pause),
      resume: control('schedules.resume', schedules.resume),
      remove: control('schedules.remove', schedules.remove),
    },
    share: (...given) => counter.call('client.share', given[0], () => client.share(...given)),
    register: (...given) => counter.call('client.register', given[0], () => client.register(...given)),
    discover: (...given) =>
      counter.items('client.discover', given[0], () => client.discover(...given), always),
    close: client.close,
    [Symbol.asyncDispose]: client[Symbol.asyncDispose],
  };
}

function countedKeys<Value>(keys: Keys<Value>, prefix: string, counter: Counter): Keys<Value> {
  return {
    get: (...given) => counter.limited('keys.get', prefix, () => keys.get(...given)),
    put: (...given) => counter.limited('keys.put', prefix, () => keys.put(...given)),
    delete: (...given) => counter.limited('keys.delete', prefix, () => keys.delete(...given)),
    update: (...given) => counter.limited('keys.update', prefix, () => keys.update(...given)),
    clear: (...given) => counter.call('keys.clear', prefix, () => keys.clear(...given)),
    revision: (...given) => counter.call('keys.revision', prefix, () => keys.revision(...given)),
    mirror: (...given) => counter.call('keys.mirror', prefix, () => keys.mirror(...given)),
    list: (...given) => counter.items('keys.list', prefix, () => keys.list(...given)),
    watch: (...given) => counter.items('keys.watch', prefix, () => keys.watch(...given), outcomeOfChanges),
    unchanged: (...given) => counter.call('keys.unchanged', prefix, () => keys.unchanged(...given)),
    putting: (...given) => counter.write('keys.putting', prefix, () => keys.putting(...given)),
    deleting: (...given) => counter.write('keys.deleting', prefix, () => keys.deleting(...given)),
  };
}

/** Counts the kinds of calls. */
class Counter {
  readonly #connection: Connection;
  readonly #monitor: ClientMonitor;
  readonly #work: WorkMonitor;
  readonly #prefixes = new WeakMap<Write, string>();

  constructor(connection: Connection, monitor: ClientMonitor) {
    this.#connection = connection;
    this.#monitor = monitor;
    this.#work = monitor.work;
  }

  /** @param isAnswer - Recognizes the errors that are a negative answer, and count as a success. */
  call<Result>(
    operation: string,
    subject: string | undefined,
    call: () => Result,
    isAnswer = isFalseCondition,
  ): Result {
    return this.#work.count(operation, subject, call, isAnswer);
  }

  /** Counts a call that prepares a write, and remembers its prefix. */
  write(operation: string, prefix: string, prepare: () => Write): Write {
    const write = this.call(operation, prefix, prepare);
    this.#prefixes.set(write, prefix);
    return write;
  }

  /** Returns the prefix of the first write, so that a working transaction does not hide a broken one. */
  prefixOf(unchecked: Partial<Transaction> | undefined): string | undefined {
    const first = unchecked?.write?.[0];
    return first ? this.#prefixes.get(first) : undefined;
  }

  /**
   * Counts a call that has a time limit, and is refused while too many are open. A flood of refused calls must not each
   * keep a callback.
   */
  limited<Value>(operation: string, subject: string | undefined, call: () => Promise<Value>): Promise<Value> {
    const overload = this.#connection.overload();
    if (overload !== undefined) {
      this.#work.failed(operation, subject, overload);
      return Promise.reject(overload);
    }
    const startMs = performance.now();
    return this.call(operation, subject, call, (error) => {
      // The connection does not see the time that passes between requests, as in an `update` that keeps conflicting.
      if (isTimeout(error)) this.#monitor.gaveUp(performance.now() - startMs, error);
      return isFalseCondition(error);
    });
  }

  /**
   * Counts an iteration. One that ends without an error has succeeded.
   *
   * @param outcomeOf - For an endless one, each of whose items counts as a call.
   */
  items<Item>(
    operation: string,
    subject: string,
    create: () => AsyncIterable<Item>,
    outcomeOf?: (item: Item) => EtcdError | 'succeeded',
  ): AsyncIterable<Item> {
    // The end that follows a failure is no success.
    let hasFailed = false;
    const record = (outcome: unknown) => {
      hasFailed = outcome !== 'succeeded';
      if (hasFailed) this.#work.failed(operation, subject, outcome);
      else this.#work.succeeded(operation, subject);
    };
    const failed = (error: unknown): never => {
      record(error);
      throw error;
    };
    const passed = (step: IteratorResult<Item>) => {
      if (step.done && !hasFailed) record('succeeded');
      else if (!step.done && outcomeOf !== undefined) record(outcomeOf(step.value));
      return step;
    };
    // Changes the iterator in place, so that a generator keeps its other methods.
    const counted = <Items extends AsyncIterator<Item>>(items: Items) => {
      const next = items.next.bind(items);
      const end = items.return?.bind(items);
      return Object.assign(items, {
        next: () => next().then(passed, failed),
        return: end && ((value?: unknown) => end(value).then(passed)),
      });
    };
    try {
      const source = create();
      return isIterator(source)
        ? counted(source)
        : { [Symbol.asyncIterator]: () => counted(source[Symbol.asyncIterator]()) };
    } catch (error) {
      return failed(error);
    }
  }
}

function isIterator<Item>(items: AsyncIterable<Item>): items is AsyncIterableIterator<Item> {
  return 'next' in items;
}

function always(): 'succeeded' {
  return 'succeeded';
}

/** A watch yields an invalid value instead of throwing, so it fails while it yields nothing else. */
function outcomeOfChanges({ changes }: Changes<unknown>): EtcdError | 'succeeded' {
  const [first] = changes;
  return first?.type === 'invalid' && changes.every(({ type }) => type === 'invalid')
    ? first.error
    : 'succeeded';
}

function isFalseCondition(error: unknown): boolean {
  return hasCode(error, 'CONDITION_FAILED');
}

/** Recognizes the end of a call's `timeoutMs`, and of a signal from `AbortSignal.timeout`. */
function isTimeout(error: unknown): error is EtcdError {
  if (!(error instanceof EtcdError)) return false;
  return (
    error.code === 'TIMED_OUT' || (error.code === 'ABORTED' && Object(error.cause).name === 'TimeoutError')
  );
}

/** A caller that no longer wants a lock has not failed, unlike one whose time is up. */
function isCancelled(error: unknown): boolean {
  if (!(error instanceof EtcdError) || error.code !== 'ABORTED') return isFalseCondition(error);
  return error.effect === 'none' && !isTimeout(error);
}

/** In an election, any wait is normal. An error of the work under a lock has the effect `unknown`. */
function hasGivenUp(error: unknown): boolean {
  return error instanceof EtcdError && error.effect === 'none' && /^(TIMED_OUT|ABORTED)$/.test(error.code);
}
