/** Measures for the diagnosis how long callers wait for the holders of locks, and how the schedules are doing. */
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
  /** Whether a caller has begun to wait since then. It may leave before the next sample. */
  wasAwaited: boolean;
  /** The newest holder, when it was first seen as that, and the recent samples in which a waiter had given up on it. */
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
  /** Whether its last run has failed or was lost. A pause ends that, so that it ends the alert. */
  readonly isFailing: boolean;
  readonly isPaused: boolean;
  /** Its oldest current run. */
  readonly run: { readonly id: string; readonly process: string } | undefined;
  readonly modRevision: number;
}

/** Time after which a wait for a lock is mentioned, in milliseconds. */
const noticedMs = 1_500;
/** Time after which such a wait is too long, and a schedule overdue. */
const patienceMs = 15_000;
/** Time for which a waiter that has given up is remembered. */
const giveUpMs = 30_000;
const repeats = 3;
/** Bounds the size of the metrics, because any client can create schedules. */
const metricsMax = { schedules: 1000, nameLength: 200 };
/** A larger value is not the record of a schedule, and would take long to parse. */
const recordBytesMax = 256 * 1024;
const records = keysWith(Buffer.from(scheduleKeys.record));

/** The schedules in one store, and the locks that the callers of this node use. It reads no other keys, and no leases. */
export class JobMonitor {
  readonly #store: Backend;
  readonly #locks = new Map<SeededKey, Lock>();
  #records: FollowedKeys<ScheduleSummary> | undefined;
  #startMs: number | undefined;

  constructor(store: Backend) {
    this.#store = store;
  }

  /** Follows the lock of a contender's key until its queue is empty. The lock has up to `limit` holders. */
  followLock(key: Uint8Array, limit: number): void {
    const slash = Buffer.from(key).lastIndexOf('/');
    const prefix = Buffer.from(key.subarray(0, slash + 1));
    const summarize = (kv: KeyValue) =>
      isLockKey(kv) && Buffer.from(kv.key).lastIndexOf('/') === slash ? contenderOf(kv) : undefined;
    const id = seededKey(keyText(prefix));
    const known = this.#locks.get(id);
    const keys = known?.keys ?? new FollowedKeys(this.#store, prefix, summarize);
    const wasAwaited = keys.summaries.size > limit;
    this.#locks.set(id, { ...known, name: prefix.toString('utf8', 0, slash), keys, limit, wasAwaited });
  }

  /** Adds `lockAwaited`, `lockHeld` and `scheduleOverdue` to a history while they hold. Returns whether a lock has waiters. */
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

  /** Waits until all schedules have been read. A series that is missing from one scrape would end its alert. */
  async loadSchedules(): Promise<void> {
    await this.#followRecords()?.loaded;
  }

  /** Returns the metrics of each schedule. If there are too many, those that fail or are overdue come first. */
  scheduleMetrics(nowMs: number): MetricValues {
    const all = this.#schedules()
      .filter(({ name }) => name.length <= metricsMax.nameLength)
      .map((schedule) => this.#showingLoss(schedule));
    const isWell = ({ isFailing, lateFromMs }: ScheduleSummary) =>
      !isFailing && nowMs - lateFromMs <= patienceMs;
    const shown = all
      .sort((left, right) => Number(isWell(left)) - Number(isWell(right)))
      .slice(0, metricsMax.schedules);
    const series = (read: (schedule: ScheduleSummary) => number | boolean) =>
      shown.map((schedule) => [schedule.name, read(schedule)] as const);
    return {
      synod_schedule_last_success_timestamp_seconds: series(({ succeededAtMs }) => succeededAtMs / 1000),
      synod_schedule_overdue_seconds: series(({ lateFromMs }) => Math.max(0, nowMs - lateFromMs) / 1000),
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

  /** Treats a run whose lease has expired as lost. Its record says so only if another process has the schedule. */
  #showingLoss(schedule: ScheduleSummary): ScheduleSummary {
    const { name, run, modRevision, isPaused } = schedule;
    const find = (key: string) => this.#store.machine.range({ key: Buffer.from(key), keysOnly: true }).kvs[0];
    if (run === undefined || find(scheduleKeys.run + run.id) !== undefined) return schedule;
    // The summary can be older than the end of the run.
    if (find(scheduleKeys.record + name)?.modRevision !== modRevision) return schedule;
    return { ...schedule, run: undefined, isFailing: !isPaused };
  }

  #schedules(): ScheduleSummary[] {
    return [...(this.#followRecords()?.summaries.values() ?? [])];
  }

  /** Follows the records only once there is one, because writes are faster while the feed has no subscriber. */
  #followRecords(): FollowedKeys<ScheduleSummary> | undefined {
    if (this.#records === undefined && this.#store.machine.range({ countOnly: true, ...records }).count > 0)
      this.#records = new FollowedKeys(this.#store, records.key, scheduleOf);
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
      name: Buffer.from(key).toString('utf8', records.key.length),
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
