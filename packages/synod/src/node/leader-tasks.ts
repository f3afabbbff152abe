/**
 * What the leader does besides consensus: it keeps the time, evaluates requests, fires timers, and runs the application's tasks.
 *
 * The leader attaches two timestamps to each command: the time of day and the uptime. The uptime is
 * the total time during which the cluster has had a leader. Both follow the leader's monotonic clock, so a change of
 * the system time has no effect. Timers run on the uptime, so they pause while there is no leader. They stay paused
 * briefly after an election, so that clients can renew their locks (as etcd extends leases when a leader is elected).
 */
import { AsyncResource } from 'node:async_hooks';
import { describeThrown, onAbort } from '@synod/core/toolkit';
import type { Platform } from '@synod/node';
import type { InternalNode } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import type { Stamp } from '../machine/requests.js';
import type { LeaderTask } from './node.js';
import { Proposer, type ProposerParts } from './proposer.js';

/** Dependencies that the node provides to the leader's tasks. */
export interface LeaderParts extends Omit<ProposerParts, 'stamp' | 'evaluated'> {
  /** Returns milliseconds since 1970. */
  readonly timeOfDay: () => number;
  /** Reports a task that has thrown. */
  jobFailed(message: string, thrown: unknown): void;
}

/**
 * Maximum interval between two `tick` requests while a timer is pending, in milliseconds. These requests record the
 * current time in the log. A new leader continues from the last recorded time, so without them an election in an idle
 * cluster would restart all timers. Each election or restart can lose one interval, also of a timer that is due much later.
 */
const tickEveryMs = 1000;
/**
 * Fraction of a full disk's reserve below which timers wait. Commands that delete data are accepted down to a quarter,
 * so a timer that repeats forever cannot block them.
 */
const timerReserveMin = 3 / 8;
/** Delay before a task that failed runs again, in milliseconds. It doubles with each failure. */
const retryMs = 100;
const retryMsMax = 10_000;
/** Time for which timers wait after an election, in milliseconds. */
const graceMs = 1000;

/** The tasks of a node, from its election until it no longer leads. */
export class LeaderTasks {
  readonly #platform: Platform;
  readonly proposer: Proposer;
  readonly #parts: LeaderParts;
  /** The replicated time from which this leader counts, the monotonic time of that moment, and the pause of the uptime. */
  #start = { nowMs: 0, uptimeMs: 0, atMs: 0, pauseMs: 0 };
  /** Highest uptime that this leader has used: its starting value, or the uptime in its latest timestamp. */
  #lastUptimeMs = 0;
  /** The next scheduled `tick` request, with the due time of the machine timer that it is meant to fire. */
  #timer: { readonly atMs: number; readonly stop: () => void } | undefined;
  #isTicking = true;
  #hasView = false;
  #token: Promise<number> | undefined;

  constructor(parts: LeaderParts, node: InternalNode<unknown>) {
    this.#platform = node.platform;
    this.#parts = parts;
    this.#startTime();
    this.proposer = new Proposer(node, {
      ...parts,
      stamp: () => this.stamp(),
      evaluated: () => this.changed(),
    });
  }

  /** Returns the replicated time. */
  stamp(): Stamp {
    const { nowMs, uptimeMs, atMs, pauseMs } = this.#start;
    const elapsedMs = this.#platform.clock.now() - atMs;
    this.#lastUptimeMs = Math.floor(uptimeMs + Math.max(0, elapsedMs - pauseMs));
    return { nowMs: Math.floor(nowMs + elapsedMs), uptimeMs: this.#lastUptimeMs };
  }

  /** Must be called when an entry was applied or a snapshot restored. */
  changed(): void {
    this.proposer.check();
    // A node can be elected before it has applied its log, in which an earlier leader has advanced the time.
    // The time before its first view does not count either, because nobody can renew a lock then.
    const isBehind = !this.#hasView || this.#parts.committed.root.uptimeMs > this.#lastUptimeMs;
    this.#hasView ||= this.#parts.committed.view !== undefined;
    if (isBehind) this.#startTime();
    if (isBehind || this.proposer.nextTimerMs !== this.#timer?.atMs) this.#planTick();
  }

  /** Runs a task of the application until it has succeeded or the signal is aborted. Never rejects. */
  async run(task: LeaderTask, leading: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    for (let delayMs = retryMs; !leading.aborted; delayMs = Math.min(2 * delayMs, retryMsMax)) {
      const startMs = clock.now();
      // A migration can delay the token.
      const token = await this.#issueToken().catch(() => undefined);
      if (leading.aborted) return;
      // Each run has its own signal, so that what a failed run has started ends before the next run.
      const run = new AbortController();
      const abort = AsyncResource.bind(() => run.abort());
      const ignoreLeading = onAbort(leading, abort);
      try {
        if (token !== undefined) return void (await task({ signal: run.signal, token }));
      } catch (error) {
        if (leading.aborted) return;
        this.#parts.jobFailed(
          `a task of whileLeading failed, and will be started again: ${describeThrown(error)}`,
          error,
        );
      }
      ignoreLeading();
      run.abort();
      if (clock.now() - startMs > retryMsMax) delayMs = retryMs;
      await sleep(clock, delayMs, leading);
    }
  }

  /** Leaves the timers of the machine to the next leader. */
  stopTicks(): void {
    this.#isTicking = false;
    this.#planTick();
  }

  /** Ends all tasks. */
  stop(): void {
    this.#timer?.stop();
    this.proposer.stop();
  }

  /** Returns the fencing token of this leadership, once it is committed. After a failure, the next call tries again. */
  #issueToken(): Promise<number> {
    this.#token ??= this.proposer.submit({ type: 'lead' }).then(
      ({ outcome }) => (outcome as { readonly result: number }).result,
      (error: unknown) => {
        this.#token = undefined;
        throw error;
      },
    );
    return this.#token;
  }

  /** Continues the time from the committed state. */
  #startTime(): void {
    const { nowMs, uptimeMs } = this.#parts.committed.root;
    const atMs = this.#platform.clock.now();
    // A new cluster has no timers to extend.
    const pauseMs = uptimeMs === 0 ? 0 : graceMs;
    this.#start = { nowMs: Math.max(nowMs, this.#parts.timeOfDay()), uptimeMs, atMs, pauseMs };
    this.#lastUptimeMs = uptimeMs;
  }

  /** Returns the number of milliseconds until {@link LeaderTasks.stamp} reaches the given uptime. */
  #msUntil(uptimeMs: number): number {
    const elapsedMs = this.#platform.clock.now() - this.#start.atMs;
    // Timers of the platform can fire up to a millisecond early.
    return Math.max(0, Math.ceil(uptimeMs - this.#start.uptimeMs + this.#start.pauseMs - elapsedMs) + 1);
  }

  #planTick(isRepeated = false): void {
    this.#timer?.stop();
    this.#timer = undefined;
    const atMs = this.proposer.nextTimerMs;
    if (atMs === undefined || !this.#isTicking) return;
    const delayMs = isRepeated ? tickEveryMs : Math.min(this.#msUntil(atMs), tickEveryMs);
    const stop = this.#platform.clock.after(delayMs, () => {
      // If the machine's timer is due, this tick fires it, and the next tick is only a retry in case this one is lost.
      const isDue = this.stamp().uptimeMs >= atMs;
      this.#planTick(isDue);
      const mayUseReserve = isDue && (this.#platform.storage.space?.reserveLeft ?? 1) > timerReserveMin;
      this.proposer.submit({ type: 'tick' }, mayUseReserve).catch(() => undefined);
    });
    this.#timer = { atMs, stop };
  }
}
