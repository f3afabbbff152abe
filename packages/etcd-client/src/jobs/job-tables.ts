/** Formats locks, schedules and shares (see `client.share`) as tables, for `synod jobs` and the dashboard. */
import { lateFromOf, type ScheduleRecord } from './schedule-record.js';

/** What the applications of a store are doing. It is JSON data. */
export interface Jobs {
  /** Locks and elections. The first contender is the holder. In a semaphore, the first few contenders are. */
  readonly locks: readonly { readonly name: string; readonly contenders: readonly Contender[] }[];
  readonly schedules: readonly (ScheduleRecord & { readonly name: string })[];
  readonly shares: readonly ShareDocument[];
}

/** A holder or a waiter. */
export interface Contender {
  /** The value of the contender's key (up to 100 bytes), or the id of its lease if the value is empty. */
  readonly who: string;
  readonly token: number;
}

/** The owners of a share's parts. */
export interface ShareDocument {
  readonly name: string;
  readonly members: readonly { readonly process: string; readonly parts: readonly string[] }[];
  readonly unowned: readonly string[];
}

/** A table. The fields of a row are its columns. */
export interface JobTable {
  readonly title: string;
  readonly rows: readonly Readonly<Record<string, string>>[];
}

/** A schedule that is late by more than this many milliseconds is marked `OVERDUE`. */
const overdueMs = 60_000;
const namesMax = 8;

/** Returns the three tables. */
export function jobTables({ schedules, shares, locks }: Jobs, nowMs: number): readonly JobTable[] {
  const shareRows = shares.flatMap(({ name, members, unowned }) =>
    [...members, ...(unowned.length > 0 ? [{ process: 'nobody', parts: unowned }] : [])].map(
      ({ process, parts }) => ({ name, owner: process, count: String(parts.length), parts: listOf(parts) }),
    ),
  );
  const lockRows = locks.map(({ name, contenders: [holder, ...others] }) => ({
    name,
    holder: String(holder?.who),
    token: String(holder?.token),
    waiting: listOf(others.map(({ who }) => who)),
  }));
  return [
    { title: 'Schedules', rows: schedules.map((schedule) => scheduleRow(schedule, nowMs)) },
    { title: 'Shares', rows: shareRows },
    { title: 'Locks and elections', rows: lockRows },
  ];
}

function scheduleRow(schedule: Jobs['schedules'][number], nowMs: number) {
  const { name, expression, timeZone, nextAt, isPaused, running, recent, counts } = schedule;
  const [last] = recent;
  const next = nextAt === undefined ? 'never' : timeOf(nextAt);
  return {
    name,
    expression: `${expression} (${timeZone})`,
    next: (isPaused ? 'PAUSED' : next) + (nowMs - lateFromOf(schedule) > overdueMs ? ' OVERDUE' : ''),
    'running on': listOf(running.map(({ process }) => String(process))),
    'failed/lost/missed': `${counts.failed}/${counts.lost}/${counts.missed}`,
    last: last
      ? `${timeOf(last.scheduledAt)} ${last.outcome}${last.process ? ` on ${last.process}` : ''}${last.error ? `: ${last.error}` : ''}`
      : '-',
  };
}

function timeOf(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, '');
}

function listOf(names: readonly string[]): string {
  const rest = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return names.slice(0, namesMax).join(', ') + rest || '-';
}
