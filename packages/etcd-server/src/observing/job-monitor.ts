/**
 * Detects long waits for locks and overdue or failing schedules, for `synod explain` and the metrics. A lock is a queue
 * of keys ordered by token (the key's create revision). The first `limit` keys hold the lock, and the rest wait.
 */
import { ownCopy } from '@synod/core/toolkit';
import {
  contenderOf,
  isLockKey,
  lateFromOf,
  recordFormat,
  scheduleKeys,
} from '@synod/etcd-client/internal/wire';
import type { MetricValues } from '@synod/telemetry';
import { formatDuration, type Occurrences } from '@synod/telemetry/internal';
import { type KeyValue, keysWith, keyText } from '../kv/index.js';
import { type SeededKey, seededKey } from '../kv/store/large-map.js';
import type { Backend } from '../services/backend.js';
import { FollowedKeys } from './followed-keys.js';

type History = Pick<Occurrences, 'add'>;

/** A lock, and its queue at the last sample. Times come from `performance.now()`. */
interface Lock {
  readonly name: string;
  readonly keys: FollowedKeys<ReturnType<typeof contenderOf>>;
  readonly limit: number;
  /** Whether a caller has begun to wait since the last sample. Reveals waiters that leave before the next one. */
  wasAwaited: boolean;
  /**
   * The newest holder. `sinceMs` is the time when `sampleLock` first saw it hold the lock. `gaveUpAtMs` has the times
   * of recent samples in which a waiter had given up.
   */
  holder?: { readonly token: number | undefined; readonly sinceMs: number; gaveUpAtMs: number[] };
  /** When each waiter was first seen, by its token. */
  waiters?: ReadonlyMap<number, number>;
}

/** What is kept of the record of a schedule. Times are milliseconds since 1970. */
interface ScheduleSummary {
  readonly name: string;
  readonly lateFromMs: number;
  /** 0 if no run has succeeded. */
  readonly succeededAtMs: number;
  /** Whether the last run failed or was lost. `false` while the schedule is paused, so pausing clears the alert. */
  readonly isFailing: boolean;
  readonly isPaused: boolean;
  /** The oldest of the schedule's runs in progress. */
  readonly run: { readonly id: string; readonly process: string } | undefined;
  readonly modRevision: number;
}

/** Time after which a wait for a lock is reported as `lockAwaited`, in milliseconds. */
const noticedMs = 1_500;
/** Time after which a wait for a lock is reported as `lockHeld`, and a late schedule as `scheduleOverdue`. */
const patienceMs = 15_000;
/** Time for which a waiter that has given up is remembered. */
const giveUpMs = 30_000;
const repeats = 3;
/** Bounds the size of the metrics, because any client can create schedules. */
const metricsMax = { schedules: 1000, nameLength: 200 };
/** A larger value is not the record of a schedule, and would take long to parse. */
const recordBytesMax = 256 * 1024;
/** The keys of the schedules. */
export const scheduleRecords = keysWith(Buffer.from(scheduleKeys.record));

/** Monitors all schedules in a store, and the locks that this node's clients wait for. Reads no other keys or leases. */
export class JobMonitor {
  readonly #store: Backend;
  readonly #locks = new Map<SeededKey, Lock>();
  #records: FollowedKeys<ScheduleSummary> | undefined;
  #startMs: number | undefined;

  constructor(store: Backend) {
    this.#store = store;
  }

  /** Monitors the lock whose queue contains `key`, until the queue is empty. The lock has up to `limit` holders. */
  followLock(key: Uint8Array, limit: number): void {
    const slash = Buffer.from(key).lastIndexOf('/');
    const prefix = ownCopy(Buffer.from(key.subarray(0, slash + 1)));
    const summarize = (kv: KeyValue) =>
      isLockKey(kv) && Buffer.from(kv.key).lastIndexOf('/') === slash ? contenderOf(kv) : undefined;
    const id = seededKey(keyText(prefix));
    const known = this.#locks.get(id);
    const keys = known?.keys ?? new FollowedKeys(this.#store, prefix, summarize);
    const wasAwaited = keys.summaries.size > limit;
    this.#locks.set(id, { ...known, name: prefix.toString('utf8', 0, slash), keys, limit, wasAwaited });
  }

  /** Adds lock problems and at most one overdue schedule to `history`. Returns whether a monitored lock has waiters. */
  sample(history: History, nowMs = performance.now()): boolean {
    let hasWaiters = false;
    for (const [id, lock] of this.#locks) {
      const { summaries, reads } = lock.keys;
      if (reads > 0) continue;
      hasWaiters ||= summaries.size > lock.limit;
      if (summaries.size === 0) {
        this.#store.feed.delete(lock.keys);
        this.#locks.delete(id);
      } else if (
        summaries.size > lock.limit ||
        lock.wasAwaited ||
        lock.holder?.gaveUpAtMs.length ||
        lock.waiters?.size
      )
        sampleLock(lock, history, nowMs);
    }
    this.#startMs ??= nowMs;
    // After a start of the whole cluster, the applications need time to start their schedules.
    if (nowMs - this.#startMs >= patienceMs) this.#sampleSchedules(history);
    return hasWaiters;
  }

  /** Waits until all schedules have been read, because a scrape that omits a schedule would clear its alert. */
  async loadSchedules(): Promise<void> {
    await this.#followRecords()?.loaded;
  }

  /**
   * Returns the metrics of each schedule. If there are too many, those that fail or are overdue come first.
   *
   * @param withNames - If `false`, one series without a name has the worst values, so that the alerts still fire.
   */
  scheduleMetrics(nowMs: number, withNames = true): MetricValues {
    const all = this.#schedules()
      .filter(({ name }) => name.length <= metricsMax.nameLength)
      .map((schedule) => this.#showingLoss(schedule));
    const overdueSeconds = ({ lateFromMs }: ScheduleSummary) => Math.max(0, nowMs - lateFromMs) / 1000;
    if (!withNames && all.length > 0)
      return {
        synod_schedule_overdue_seconds: [
          ['', all.map(overdueSeconds).reduce((most, each) => Math.max(most, each))],
        ],
        synod_schedule_failing: [['', all.some(({ isFailing }) => isFailing)]],
      };
    const isWell = ({ isFailing, lateFromMs }: ScheduleSummary) =>
      !isFailing && nowMs - lateFromMs <= patienceMs;
    const shown = all
      .sort((left, right) => Number(isWell(left)) - Number(isWell(right)))
      .slice(0, metricsMax.schedules);
    const series = (read: (schedule: ScheduleSummary) => number | boolean) =>
      shown.map((schedule) => [schedule.name, read(schedule)] as const);
    return {
      synod_schedule_last_success_timestamp_seconds: series(({ succeededAtMs }) => succeededAtMs / 1000),
      synod_schedule_overdue_seconds: series(overdueSeconds),
      synod_schedule_failing: series(({ isFailing }) => isFailing),
      synod_schedule_paused: series(({ isPaused }) => isPaused),
    };
  }

  #sampleSchedules(history: History): void {
    const nowMs = Date.now();
    const overdue = this.#schedules().find(({ lateFromMs }) => nowMs - lateFromMs > patienceMs);
    if (overdue === undefined) return;
    const { name, lateFromMs, run } = this.#showingLoss(overdue);
    const why = run === undefined ? 'no process has started it' : `its run in ${run.process} has not ended`;
    history.add(
      'scheduleOverdue',
      () => `the schedule "${name}" is ${formatDuration(nowMs - lateFromMs)} overdue: ${why}`,
    );
  }

  /**
   * Corrects the summary if its run is lost, which means that the run's lease is gone. The stored record may not
   * show the loss, because only a live process that runs this schedule would record it.
   */
  #showingLoss(schedule: ScheduleSummary): ScheduleSummary {
    const { name, run, modRevision, isPaused } = schedule;
    const find = (key: string) => this.#store.machine.range({ key: Buffer.from(key), keysOnly: true }).kvs[0];
    if (run === undefined || find(scheduleKeys.run + run.id) !== undefined) return schedule;
    // If the record has changed since the summary was made, the run may have ended normally.
    if (find(scheduleKeys.record + name)?.modRevision !== modRevision) return schedule;
    return { ...schedule, run: undefined, isFailing: !isPaused };
  }

  #schedules(): ScheduleSummary[] {
    return [...(this.#followRecords()?.summaries.values() ?? [])];
  }

  /** Starts following the records only once a schedule exists, because any change feed subscriber slows writes. */
  #followRecords(): FollowedKeys<ScheduleSummary> | undefined {
    if (
      this.#records === undefined &&
      this.#store.machine.range({ countOnly: true, ...scheduleRecords }).count > 0
    )
      this.#records = new FollowedKeys(this.#store, scheduleRecords.key, scheduleOf);
    return this.#records;
  }
}

function sampleLock(lock: Lock, history: History, nowMs: number): void {
  const { name, keys, limit, waiters: earlier } = lock;
  const queue = [...keys.summaries.values()].sort((left, right) => left.token - right.token);
  const waiters = new Map(queue.slice(limit).map(({ token }) => [token, earlier?.get(token) ?? nowMs]));
  const token = queue.slice(0, limit).at(-1)?.token;
  if (!lock.holder || lock.holder.token !== token) lock.holder = { token, sinceMs: nowMs, gaveUpAtMs: [] };
  else if (
    (lock.wasAwaited && waiters.size === 0) ||
    [...(earlier?.keys() ?? [])].some((each) => !waiters.has(each))
  )
    lock.holder.gaveUpAtMs.push(nowMs);
  lock.holder.gaveUpAtMs = lock.holder.gaveUpAtMs.filter((atMs) => nowMs - atMs < giveUpMs);
  lock.waiters = waiters;
  lock.wasAwaited = false;
  const { sinceMs, gaveUpAtMs } = lock.holder;
  const [firstMs = nowMs] = waiters.values();
  const waitedMs = nowMs - firstMs;
  const describe = () => {
    const fate =
      waitedMs > noticedMs
        ? `the first of ${waiters.size} in its queue has waited ${formatDuration(waitedMs)}`
        : 'others leave its queue';
    return `"${name}" has been held by ${queue[0]?.who} for at least ${formatDuration(nowMs - sinceMs)}, and ${fate}`;
  };
  if (waitedMs > patienceMs || (nowMs - sinceMs >= patienceMs && gaveUpAtMs.length >= repeats))
    history.add('lockHeld', describe);
  else if (waitedMs > noticedMs || gaveUpAtMs.includes(nowMs)) history.add('lockAwaited', describe);
}

function scheduleOf({ key, value, modRevision }: KeyValue): ScheduleSummary | undefined {
  if (value.length > recordBytesMax) return undefined;
  try {
    const record = recordFormat.decode(value);
    if (record.isRemoved) return undefined;
    const { running, recent, succeededAt = 0 } = record;
    const isPaused = Boolean(record.isPaused);
    const lastRun = recent.find(({ outcome }) => outcome !== 'missed');
    return {
      name: Buffer.from(key).toString('utf8', scheduleRecords.key.length),
      lateFromMs: lateFromOf(record),
      succeededAtMs: succeededAt,
      isFailing: !isPaused && lastRun !== undefined && lastRun.outcome !== 'succeeded',
      isPaused,
      run: running[0] && { id: String(running[0].id), process: String(running[0].process) },
      modRevision,
    };
  } catch {
    // Another program has written the key.
    return undefined;
  }
}
