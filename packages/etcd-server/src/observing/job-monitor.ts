/**
 * Detects long waits for locks, and schedules that fail, are overdue or have run ahead, for `synod explain` and the
 * metrics. A lock is a queue of keys ordered by token (the key's create revision). The first `limit` keys hold the
 * lock, and the rest wait.
 */
import { describeValue, ownCopy } from '@synod/core/toolkit';
import {
  contenderOf,
  isLockKey,
  lateFromOf,
  recordFormat,
  type ScheduleRecord,
  scheduleKeys,
} from '@synod/etcd-client/internal';
import type { EventKind, MetricValues } from '@synod/telemetry';
import { detailOf, formatDuration, type Occurrences } from '@synod/telemetry/internal';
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
  /** No occurrence up to this time will start any more. It is in the future only if a clock is or was wrong. */
  readonly doneThroughMs: number;
  /** 0 if no run has succeeded. */
  readonly succeededAtMs: number;
  /** Whether the last run failed or was lost. `false` while the schedule is paused, so pausing clears the alert. */
  readonly isFailing: boolean;
  readonly failure: Failure | undefined;
  readonly isPaused: boolean;
  /** The oldest of the schedule's runs in progress. */
  readonly run: { readonly id: string; readonly process: string; readonly isSkipping: boolean } | undefined;
  readonly modRevision: number;
  /** When this node first saw that the lease of `run` is gone. */
  lostAtMs?: number;
}

/** The failures of a schedule since its last success. They are reported from the time `fromMs` on. */
interface Failure {
  readonly fromMs: number;
  readonly text: string;
}

/** Time after which a wait for a lock is reported as `lockAwaited`, in milliseconds. */
const noticedMs = 1_500;
/** Time after which a wait for a lock is reported as `lockHeld`, and a schedule that is late, early or failing. */
const patienceMs = 15_000;
/** Time for which a waiter that has given up is remembered. */
const giveUpMs = 30_000;
const repeats = 3;
/** A schedule whose runs fail this often in a row is reported at once. */
const failuresMin = 10;
/** A report names this many schedules, and shows this much of a text in their records. */
const namedMax = 5;
const textLengthMax = 200;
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

  /** Adds the problems of locks and schedules to `history`. Returns whether a monitored lock has waiters. */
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
    const all = this.#schedules().map((schedule) => this.#showingLoss(schedule));
    const report = (
      kind: EventKind,
      found: readonly ScheduleSummary[],
      describe: (each: ScheduleSummary) => string,
    ) => {
      const more = found.length > namedMax ? [`and ${found.length - namedMax} more`] : [];
      if (found.length > 0)
        history.add(kind, () => [...found.slice(0, namedMax).map(describe), ...more].join('; '));
    };
    const late = Object.groupBy(
      all.filter(({ lateFromMs }) => nowMs - lateFromMs > patienceMs),
      ({ run }) => (run?.isSkipping ? 'skipping' : 'overdue'),
    );
    report(
      'scheduleFailing',
      all.filter(({ failure }) => failure !== undefined && failure.fromMs <= nowMs),
      ({ name, failure }) => `the schedule ${describeValue(name)} ${failure?.text}`,
    );
    report('scheduleOverdue', late.overdue ?? [], ({ name, lateFromMs, run }) => {
      const why = run === undefined ? 'no process has started it' : `its run in ${run.process} has not ended`;
      return `the schedule ${describeValue(name)} is ${formatDuration(nowMs - lateFromMs)} overdue: ${why}`;
    });
    report(
      'scheduleAhead',
      all.filter(({ doneThroughMs, isPaused }) => !isPaused && doneThroughMs - nowMs > patienceMs),
      ({ name, doneThroughMs }) =>
        `the schedule ${describeValue(name)} has run ${formatDuration(doneThroughMs - nowMs)} ahead, because a clock is or was wrong: no occurrence starts until ${new Date(doneThroughMs).toISOString()} has passed`,
    );
    report(
      'scheduleSkips',
      late.skipping ?? [],
      ({ name, run }) => `the run of the schedule ${describeValue(name)} in ${run?.process} has not ended`,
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
    schedule.lostAtMs ??= Date.now();
    const loss = {
      fromMs: schedule.lostAtMs + patienceMs,
      text: `fails. Its last run in ${run.process} was lost`,
    };
    const failure = isPaused ? undefined : (schedule.failure ?? loss);
    return { ...schedule, run: undefined, isFailing: !isPaused, failure };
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

function scheduleOf(
  { key, value, modRevision }: KeyValue,
  before?: ScheduleSummary,
): ScheduleSummary | undefined {
  if (value.length > recordBytesMax) return undefined;
  try {
    const record = recordFormat.decode(value);
    if (record.isRemoved) return undefined;
    const { running, recent, succeededAt = 0 } = record;
    const [run] = running;
    const isPaused = Boolean(record.isPaused);
    const lastRun = recent.find(({ outcome }) => outcome !== 'missed');
    const earlier = before?.succeededAtMs === succeededAt ? before.failure : undefined;
    return {
      name: Buffer.from(key).toString('utf8', scheduleRecords.key.length),
      lateFromMs: lateFromOf(record),
      doneThroughMs: record.doneThrough,
      succeededAtMs: succeededAt,
      isFailing: !isPaused && lastRun !== undefined && lastRun.outcome !== 'succeeded',
      failure: isPaused ? undefined : failureOf(record, earlier),
      isPaused,
      run: run && { id: String(run.id), process: shown(run.process), isSkipping: run.isSkipping === true },
      modRevision,
    };
  } catch {
    // Another program has written the key.
    return undefined;
  }
}

/** @param earlier - From the previous record, because the record of a frequent job has room for only the last seconds. */
function failureOf({ recent, running }: ScheduleRecord, earlier: Failure | undefined): Failure | undefined {
  const successAt = recent.findIndex(({ outcome }) => outcome === 'succeeded');
  const since = successAt < 0 ? recent : recent.slice(0, successAt);
  const failed = since.filter(({ outcome }) => outcome !== 'missed');
  const [last] = failed;
  if (last === undefined)
    return since.length >= failuresMin && running.length === 0
      ? { fromMs: 0, text: 'misses all its occurrences' }
      : undefined;
  const fromMs = failed.length >= failuresMin ? 0 : Number(failed.at(-1)?.endedAt ?? 0) + patienceMs;
  const fate = last.outcome === 'lost' ? 'was lost' : `failed: ${shown(last.error)}`;
  return {
    fromMs: Math.min(fromMs, earlier?.fromMs ?? fromMs),
    text: `fails. Its last run in ${shown(last.process)} ${fate}`,
  };
}

/** Prepares each text of a record by itself. Any client can write one, so they can have any length and type. */
function shown(text: unknown): string {
  return detailOf(String(text), textLengthMax);
}
