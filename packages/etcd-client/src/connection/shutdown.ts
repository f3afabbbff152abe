/**
 * The order in which a client closes, so that no lock is given away while its work runs:
 *
 * 1. No more runs of schedules start. Registrations are removed, and leaders and the owners of parts are told to stop.
 *    The runs that have started finish, and can use all of the client.
 * 2. All other signals are aborted, including those of runs if the limit is near. Watches end. Leases are still renewed.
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
   * Maximum time to wait for the runs of schedules, the holders of locks and the writes in flight, in milliseconds. Runs are told
   * to stop when a fifth of it is left, but between 0.5 and 5 seconds. Default: no limit for runs and for the work of `lead` and
   * `withLock`, and the client's `timeoutMs` for the `release` of other locks and for writes. After it, the store has half a
   * second to confirm releases.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait as `timeoutMs` does. Runs are told to stop only then, and get half a second for it. */
  readonly signal?: AbortSignal | undefined;
}

/** Something that `close` waits for. */
interface Holder {
  /** What it holds, in messages. */
  readonly subject: string;
  /** Whether its work is known to run. Otherwise the application may only have forgotten to release a lock. */
  readonly isRunning: boolean;
  readonly ended: Deferred<void>;
}

/** How long `close` waits for the store: at most, and once the caller's limit has passed. */
const cleanUpMs = { most: 3000, afterLimit: 500 };
/** The part of the limit of `close` in which runs are told to stop, and its bounds. */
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
  /** Aborted at step 1, at step 2, after the work in step 3, and at step 4. */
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
  /** Ends shortly before that. */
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

  /** Starts the shutdown. A later call can shorten the wait. */
  async close(options: CloseOptions = {}): Promise<void> {
    const { signal, timeoutMs } = parseCloseOptions(options);
    this.#hasLimit ||= timeoutMs !== undefined || signal !== undefined;
    this.#patience.limit(timeoutMs, 'the work has not ended');
    const noticeMs = timeoutMs && noticeAfterMs(timeoutMs);
    // Not with a timer, which would never fire in a test with fake timers.
    if (noticeMs === 0) this.#patienceWithRuns.end();
    else this.#patienceWithRuns.limit(noticeMs, 'the runs have not ended');
    if (signal?.aborted) this.#patience.end();
    const stopListening = onAbort(signal, () => this.#patience.end());
    // Deferred, so that the listeners of the signal have run, one of which may be the caller.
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
    // Even after the limit, so that a run that stops at once is recorded as failed, and need not be found to be lost.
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

/** Returns after how many milliseconds of the limit of `close` the runs of schedules are told to stop. */
export function noticeAfterMs(limitMs: number): number {
  return Math.max(0, limitMs - Math.min(Math.max(notice.share * limitMs, notice.msMin), notice.msMax));
}

/** Checks the options of `close`. The name of a signal is ignored, so that `close` can be a listener of `SIGTERM`. */
export function parseCloseOptions(options: CloseOptions = {}): CloseOptions {
  if (typeof options === 'string') return {};
  // Unlike that of a call, this limit may be 0.
  return parseOptions(options?.timeoutMs === 0 ? { ...options, timeoutMs: 1 } : options);
}

/** Waits for a release, but only within the caller's limits. */
export function waitForRelease(released: Promise<void>, limits: CallOptions | undefined): Promise<void> {
  if (limits === undefined) return released;
  const { timeoutMs = Infinity, signal } = limitsOfRelease(limits);
  return waitAtMost(timeoutMs, signal, released);
}

/** Ignores anything else than limits, because a release must never reject, and as a listener it receives the arguments of an event. */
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
