/**
 * Simulated tasks that use a schedule (a cron job) and a share (work whose parts are divided among processes). The
 * simulator itself checks mutual exclusion: it treats each scheduled run and each owner of a part as a lock holder.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Stage } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type { Client, Ownership, RunStatus, ScheduledRun } from 'synod';
import { type Habits, writeUnder } from './recipe-tasks.js';
import type { Task, Tasks } from './tasks.js';
import type { Writes } from './writes.js';

/** The stored record of a schedule. */
interface Record {
  readonly nextAt: number;
  readonly queued: readonly RunStatus<number>[];
  readonly running: readonly RunStatus<number>[];
  readonly recent: readonly RunStatus<number>[];
}

const skewMsMax = 2500;
const recordBytesMax = 4000;
const parts = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

/** Returns a task with a job that runs every second, on machines whose clocks are up to five seconds apart. */
export function scheduleTask(stage: Stage, writes: Writes, { ttlMs }: Habits): Task {
  const { world, history } = stage.deployment;
  const catchupWindowMs = pick(stage.random, [3000, 600_000]);
  const started = new Set<number>();
  const cutShort = new Set<number>();
  history.listeners.push(({ key, value = '' }, previous) => {
    if (key !== 'synod/schedules/tick' || previous?.value === undefined) return;
    const before: Record = JSON.parse(previous.value);
    const after: Record = JSON.parse(value);
    const problem = findGap(before, after, started, catchupWindowMs);
    if (problem !== undefined) world.fail('schedules', problem);
    for (const { scheduledAt, outcome } of after.recent)
      if (outcome === 'succeeded' && cutShort.has(scheduledAt))
        world.fail(
          'schedules',
          `the run for ${scheduledAt} is recorded as succeeded, but a shutdown has cut it short`,
        );
    if (value.length > recordBytesMax)
      world.fail('schedules', `the record has grown to ${value.length} bytes`);
    if (after.recent[0] !== undefined) world.reach(`run ${after.recent[0].outcome}`);
    if (after.queued.length > 0) world.reach('run returned');
  });
  return (tasks, client) => {
    const { process, random } = tasks;
    if (!stage.deployment.script.isRoutine)
      process.host.clockOffsetMs = random.integer(-skewMsMax, skewMsMax + 1);
    const hasRun = tasks.duty('the schedule runs', true);
    const work = async (run: ScheduledRun) => {
      const atMs = run.scheduledAt.getTime();
      if (started.has(atMs)) tasks.fail('schedules', `the occurrence ${atMs} starts twice`);
      started.add(atMs);
      if (stage.deployment.outages > 0) throw new Error('the database is down');
      await tasks.pause(pick(random, [1, 100, 500]));
      if (tasks.signal.aborted && !(await finishSlowly(tasks, run))) {
        world.reach('run cut short');
        return void cutShort.add(atMs);
      }
      if (await writeUnder(tasks, client, writes, run, 'ticks/')) hasRun();
    };
    const options = { ttlMs, catchupWindowMs };
    const starting = client.schedule('tick', '* * * * * *', work, options);
    start(tasks, starting);
    // Sometimes closes the schedule explicitly at shutdown, like a framework that closes it before the store.
    if (random.chance(0.5))
      void Promise.all([starting, process.stopping]).then(
        ([schedule]) => schedule.close({ timeoutMs: 600 }),
        () => undefined,
      );
  };
}

/**
 * Keeps a run working for a while during a shutdown. Returns `false` if the shutdown aborts the run. Throws if the run
 * loses its lease, as docs/guide/cron-jobs.md requires of a job that stops early.
 */
async function finishSlowly(tasks: Tasks, { signal }: ScheduledRun): Promise<boolean> {
  await sleep(tasks.random.integer(0, 1500), undefined, { signal }).catch(() => undefined);
  if (Object(signal.reason).code === 'SESSION_LOST') throw signal.reason;
  return !signal.aborted;
}

/**
 * Checks that an update of the schedule's record does not silently drop an occurrence (a time at which the job is due).
 * An occurrence that is no longer pending must have started, or be recorded as missed or lost. Returns a description of
 * the first violation, if any.
 */
function findGap(
  before: Record,
  after: Record,
  started: ReadonlySet<number>,
  windowMs: number,
): string | undefined {
  const open = [...before.queued, ...before.running].map(({ scheduledAt }) => scheduledAt);
  for (let atMs = before.nextAt; atMs < after.nextAt; atMs += 1000) open.push(atMs);
  for (const atMs of open.filter((each) => !started.has(each))) {
    const entry = [...after.queued, ...after.running, ...after.recent].find(
      ({ scheduledAt, missedThrough = scheduledAt }) => scheduledAt <= atMs && atMs <= missedThrough,
    );
    if (entry === undefined || entry.outcome === 'succeeded' || entry.outcome === 'failed')
      return `the occurrence ${atMs} has not started, and is not recorded as missed`;
    if (entry.outcome === 'missed' && (after.running[0]?.startedAt ?? 0) - atMs <= windowMs)
      return `the occurrence ${atMs} is missed within the window for catching up`;
  }
  return undefined;
}

/**
 * Works on the parts of a share. Checks that every part is worked on, and that the numbers of parts per process
 * eventually differ by at most one.
 */
export function shareParts(tasks: Tasks, client: Client, writes: Writes, { ttlMs, stopMs }: Habits): void {
  const { history } = tasks.stage.deployment;
  const duties = new Map(parts.map((part) => [part, tasks.duty(`the part ${part} is worked on`, true)]));
  const isEven = tasks.duty('it has its even share of the parts');
  const work = async (part: string, ownership: Ownership) => {
    while (ownership.isHeld) {
      if (tasks.stage.deployment.outages > 0) throw new Error('the database is down');
      if (await writeUnder(tasks, client, writes, ownership, `parts/${part}/`)) duties.get(part)?.();
      await tasks.pause(900);
    }
    await sleep(tasks.random.integer(0, stopMs + 1));
  };
  const sharing = client.share('parts', parts, work, { ttlMs });
  start(tasks, sharing);
  tasks.repeat(500, async () => {
    const { owned = [] } = (await sharing.catch(() => undefined)) ?? {};
    const members = [...history.current.keys()].filter((key) =>
      key.startsWith('synod/shares/parts/members/'),
    );
    if (Math.abs(owned.length - parts.length / members.length) < 1) isEven();
  });
}

/**
 * Reports a violation if a schedule or share fails to start. A failure is allowed during a shutdown, or if the node has
 * lost its data and the error says so.
 */
function start(tasks: Tasks, starting: Promise<unknown>): void {
  starting.catch((error) => {
    if (!tasks.signal.aborted) tasks.gaveUp('a job does not start', error);
  });
}
