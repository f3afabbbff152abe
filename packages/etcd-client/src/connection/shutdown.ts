/**
 * Closes a client without giving away a lock that the application is still using. "Work" is a callback that the
 * application has passed to a method such as `withLock` or `lead`. A "run" is one execution of a schedule (a cron job).
 * Both receive an abort signal that tells them to stop. The steps are:
 *
 * 1. Service registrations are removed, and the work of `lead` and `share` is told to stop. No new runs start. Current
 *    runs can still read and write. This step lasts until they finish, or the time limit of `close` is near.
 * 2. The signals of locks, sessions and unfinished runs are aborted. Watches end. Leases are still renewed.
 * 3. The work ends, and releases its locks. Then new writes are refused, and those in flight finish. Last, sessions are
 *    revoked, because the work and the writes may have used them.
 * 4. All calls are cancelled, and the renewals end. A lock that is still held expires.
 */
import { type Deferred, deferred, onAbort } from '@synod/core/toolkit';
import { type CallOptions, parseOptions, Scope, waitAtMost } from '../cancellation.js';
import { abortError, EtcdError } from '../errors.js';
import type { ClientSettings } from './settings.js';

/** Options of `close`. A lock whose work has not ended by the limit is not released, but expires after its `ttlMs`. */
export interface CloseOptions {
  /**
   * Maximum time to wait for the runs of schedules, the holders of locks and the writes in flight, in milliseconds.
   * Runs are told to stop ahead of this limit, by a fifth of it (at least 0.5 and at most 5 seconds). After the limit,
   * the store gets another half second to confirm releases.
   *
   * Default: no limit for runs and for the work of `lead` and `withLock`. Without a `signal`, the client's `timeoutMs`
   * limits the wait for writes, and for the application to release the locks from `lock` and `tryLock`.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait when aborted. Unfinished runs are told to stop at that moment, and get half a second to do so. */
  readonly signal?: AbortSignal | undefined;
}

/** Something that `close` waits for. */
interface Holder {
  /** The name of the lock or job, for warnings. */
  readonly subject: string;
  /** Whether the holder's work is known to be running. If false, the application may just have forgotten `release`. */
  readonly isRunning: boolean;
  readonly ended: Deferred<void>;
}

/** How long `close` waits for the store to confirm releases: `most` in total, `afterLimit` past the caller's limit. */
const cleanUpMs = { most: 3000, afterLimit: 500 };
/** How long before the time limit of `close` runs are told to stop: a `share` of that limit, within these bounds. */
const notice = { share: 0.2, msMin: 500, msMax: 5000 };
/** What to do if `close` waits for a long time. */
export const closeAdvice =
  'to limit this, pass timeoutMs. If the work itself waits for close(), neither will end';

/** Closes one client. */
export class Shutdown {
  readonly #steps = {
    requested: new Scope(),
    begun: new Scope(),
    workEnded: new Scope(),
    ended: new Scope(),
  };
  /** `requested` is aborted at step 1, `begun` at step 2, `workEnded` after the writes in step 3, `ended` at step 4. */
  readonly requested = this.#steps.requested.signal;
  readonly begun = this.#steps.begun.signal;
  readonly workEnded = this.#steps.workEnded.signal;
  readonly ended = this.#steps.ended.signal;
  readonly #settings: ClientSettings;
  readonly #holders = new Set<Holder>();
  readonly #runs = new Set<Holder>();
  readonly #cleanUps = new Set<Promise<unknown>>();
  /** Ends when the caller no longer wants to wait. */
  readonly #patience = new Scope();
  /** Ends when the runs of schedules must stop: shortly before the time limit, or at the latest with `#patience`. */
  readonly #patienceWithRuns = new Scope(this.#patience.signal);
  #hasLimit = false;
  #writesInFlight = 0;
  /** Present once new writes are refused. */
  #writesEnded: Deferred<void> | undefined;
  #closed: Promise<void> | undefined;

  constructor(settings: ClientSettings) {
    this.#settings = settings;
  }

  /** Whether a lock has not been released, so that its work may still run. */
  get hasHolders(): boolean {
    return this.#holders.size > 0;
  }

  /** Number of calls of {@link runWrite} that have not ended. */
  get writesInFlight(): number {
    return this.#writesInFlight;
  }

  /** Starts the shutdown. A later call can shorten the wait. */
  async close(options: CloseOptions = {}): Promise<void> {
    const { signal, timeoutMs } = parseCloseOptions(options);
    this.#hasLimit ||= timeoutMs !== undefined || signal !== undefined;
    this.#patience.limit(timeoutMs, 'the work has not ended');
    const noticeMs = timeoutMs && noticeAfterMs(timeoutMs);
    // End the scope directly, because a timer of 0 ms would never fire in a test with fake timers.
    if (noticeMs === 0) this.#patienceWithRuns.end();
    else this.#patienceWithRuns.limit(noticeMs, 'the runs have not ended');
    if (signal?.aborted) this.#patience.end();
    const stopListening = onAbort(signal, () => this.#patience.end());
    // `#run` is deferred until all abort listeners have run. This call may itself come from one of those listeners.
    this.#closed ??= Promise.resolve().then(() => this.#run());
    this.#steps.requested.end(new EtcdError('CLOSED', 'close() was called on this client'));
    if (this.#runs.size === 0) this.#steps.begun.end(this.requested.reason);
    await this.#closed.finally(stopListening);
  }

  /** Makes step 1 wait until the returned function is called. */
  waitForRun(subject: string): () => void {
    return addHolder(this.#runs, subject, true);
  }

  /** Makes step 3 wait until the returned function is called. */
  waitFor(subject: string, { isRunning }: Pick<Holder, 'isRunning'>): () => void {
    return addHolder(this.#holders, subject, isRunning);
  }

  /** Runs a write of the application, which may consist of several calls, and makes step 3 wait for it. */
  async runWrite<Value>(write: () => Promise<Value>): Promise<Value> {
    if (this.#writesEnded !== undefined) throw abortError(this.begun);
    this.#writesInFlight++;
    try {
      return await write();
    } finally {
      this.#endWrite();
    }
  }

  /** Makes step 4 wait a short time for calls that release something in the store. Returns the same promise. */
  waitForCleanUp<Value>(cleanUp: Promise<Value>): Promise<Value> {
    const settled: Promise<unknown> = cleanUp.catch(() => {}).then(() => this.#cleanUps.delete(settled));
    this.#cleanUps.add(settled);
    return cleanUp;
  }

  async #run(): Promise<void> {
    if (!this.begun.aborted) await this.#finishRuns();
    const { timeoutMs, warn } = this.#settings;
    const { signal } = this.#patience;
    const remaining = () => [...this.#holders].filter(({ isRunning }) => isRunning || this.#hasLimit);
    await waitAtMost(timeoutMs, signal, endOf(this.#holders));
    if (!this.#hasLimit && remaining().length > 0)
      warn(`close() still waits for the work under ${describeAll(remaining())}`, closeAdvice);
    while (!signal.aborted && remaining().length > 0)
      await waitAtMost(Number.POSITIVE_INFINITY, signal, endOf(remaining()));
    if (this.hasHolders)
      warn(
        `close() has not released ${describeAll([...this.#holders])}`,
        `its work may still run, so it is left to expire. ${this.#hasLimit ? 'Give close() more time, or stop the work sooner' : 'Call release() before close(), or use withLock'}`,
      );
    await this.#finishWrites();
    this.#steps.workEnded.end(this.begun.reason);
    const cleanedUp = Promise.all(this.#cleanUps);
    await waitAtMost(cleanUpMs.most - cleanUpMs.afterLimit, signal, cleanedUp);
    await waitAtMost(cleanUpMs.afterLimit, undefined, cleanedUp);
    this.#patience.end();
    if (this.#cleanUps.size > 0)
      warn(
        `close() has left ${this.#cleanUps.size} of its locks, registrations and sessions to expire`,
        'the store has not confirmed their release in time',
      );
    this.#steps.ended.end(this.begun.reason);
  }

  async #finishRuns(): Promise<void> {
    const { timeoutMs, warn } = this.#settings;
    const { signal } = this.#patienceWithRuns;
    await waitAtMost(timeoutMs, signal, endOf(this.#runs));
    if (!this.#hasLimit && this.#runs.size > 0)
      warn(`close() still waits for a run of ${describeAll([...this.#runs])}`, closeAdvice);
    await waitAtMost(Number.POSITIVE_INFINITY, signal, endOf(this.#runs));
    this.#steps.begun.end(this.requested.reason);
    // Wait briefly even if the time limit has passed, so that a run that stops at once can record that it failed.
    // Without this wait, it would be recorded as lost when its lease expires.
    await waitAtMost(notice.msMin, undefined, endOf(this.#holders));
  }

  async #finishWrites(): Promise<void> {
    this.#writesEnded = deferred();
    if (this.#writesInFlight === 0) return;
    const limitMs = this.#hasLimit ? Number.POSITIVE_INFINITY : this.#settings.timeoutMs;
    await waitAtMost(limitMs, this.#patience.signal, this.#writesEnded.promise);
  }

  #endWrite(): void {
    this.#writesInFlight--;
    if (this.#writesInFlight === 0) this.#writesEnded?.resolve();
  }
}

/** Returns the delay from a `close` with the time limit `limitMs` until runs are told to stop, in milliseconds. */
export function noticeAfterMs(limitMs: number): number {
  return Math.max(0, limitMs - Math.min(Math.max(notice.share * limitMs, notice.msMin), notice.msMax));
}

/** Checks the options of `close`. Ignores a string, because a `SIGTERM` listener receives the signal's name. */
export function parseCloseOptions(options: CloseOptions = {}): CloseOptions {
  if (typeof options === 'string') return {};
  // `close` accepts a `timeoutMs` of 0, but `parseOptions` does not, so use 1 ms.
  return parseOptions(options?.timeoutMs === 0 ? { ...options, timeoutMs: 1 } : options);
}

/** Waits for a release, but only within the caller's limits. */
export function waitForRelease(released: Promise<void>, limits: CallOptions | undefined): Promise<void> {
  if (limits === undefined) return released;
  const { timeoutMs = Infinity, signal } = limitsOfRelease(limits);
  return waitAtMost(timeoutMs, signal, released);
}

/**
 * Returns `limits` if they are valid, and `{}` otherwise. A release must never reject, and it receives unrelated
 * arguments when it is used as an event listener.
 */
export function limitsOfRelease(limits: CallOptions | undefined): CallOptions {
  try {
    return parseCloseOptions(limits);
  } catch {
    return {};
  }
}

function addHolder(holders: Set<Holder>, subject: string, isRunning: boolean): () => void {
  const holder = { subject, isRunning, ended: deferred() };
  holders.add(holder);
  return () => {
    holders.delete(holder);
    holder.ended.resolve();
  };
}

function endOf(holders: Iterable<Holder>): Promise<unknown> {
  return Promise.all(Array.from(holders, ({ ended }) => ended.promise));
}

function describeAll(holders: readonly Holder[]): string {
  const [first, ...others] = new Set(holders.map(({ subject }) => subject));
  return others.length === 0 ? `${first}` : `${first} and ${others.length} more`;
}
