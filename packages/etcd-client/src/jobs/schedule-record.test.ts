import { expect, it } from 'vitest';
import {
  created,
  type Ending,
  ended,
  type Policy,
  paused,
  redefined,
  removed,
  resumed,
  type ScheduleRecord,
  started,
  triggered,
  withoutLostTime,
} from './schedule-record.js';
import { Timetable } from './timetable.js';

const timetable = new Timetable({ expression: '* * * * *', timeZone: 'UTC' });
const policy: Policy = {
  timetable,
  overlap: 'bufferAll',
  catchupWindowMs: Infinity,
  startingDeadlineMs: Infinity,
  backoffLimit: 1,
};
const start = (record: ScheduleRecord, id: string) =>
  started(record, policy, { id, process: 'one', startedAt: 90_000 });
const end = (record: ScheduleRecord, outcome: Ending['outcome']) =>
  ended(record, policy, 'first', { outcome, endedAt: 60_000 });
const running = start(created(timetable, 0), 'first');

it('an occurrence never becomes due again, even if the clock goes back', () => {
  const other = new Timetable({ expression: '*/30 * * * * *', timeZone: 'UTC' });
  expect(running).toMatchObject({ doneThrough: 60_000, nextAt: 120_000 });
  expect(resumed(paused(running, 0), 0)).toMatchObject({ doneThrough: 60_000, nextAt: 120_000 });
  expect(redefined(running, policy, other, 0)).toMatchObject({ doneThrough: 60_000, nextAt: 90_000 });
  expect(removed(running).doneThrough).toBe(60_000);
});

it.each([
  ['returned', [1]],
  ['failed', [2]],
  ['lost', [2]],
  ['succeeded', []],
] as const)('an attempt is queued at most once: %s leads to %j', (outcome, attempts) => {
  const reportedTwice = end(end(running, outcome), outcome);
  expect(reportedTwice).toEqual(end(running, outcome));
  const next = start(reportedTwice, 'second');
  expect(next.running.map(({ attempt }) => attempt)).toEqual(attempts);
  expect(next.queued).toEqual([]);
  expect(end(next, 'failed').queued).toEqual([]);
});

it('an occurrence that a new expression has queued does not become due again', () => {
  const queued = redefined(running, policy, timetable, 120_000);
  expect(queued.queued).toMatchObject([{ scheduledAt: 120_000 }]);
  expect(resumed(paused(queued, 0), 0).nextAt).toBe(180_000);
});

it.each([
  { scheduledAt: 0, attempt: 2 },
  { scheduledAt: 60_000, attempt: 3 },
])('a late outcome does not queue a started retry again while %j is queued', (other) => {
  const retrying = start(end(running, 'lost'), 'second');
  const record = { ...retrying, queued: [{ ...other, isManual: false, dueAt: 0 }] };
  expect(end(record, 'failed')).toEqual(record);
});

it('an outcome does not cancel the retry of another lost run', () => {
  const both = start(triggered(running, 70_000), 'second');
  const record = ended(both, policy, 'second', { outcome: 'lost', endedAt: 90_000 });
  expect(end(record, 'succeeded')).toMatchObject({ running: [], queued: [{ scheduledAt: 70_000 }] });
});

it('a retry that is given back keeps its number, and stays a manual run', () => {
  const manual = start(triggered(created(timetable, 0), 60_000), 'first');
  const retrying = start(end(manual, 'failed'), 'first');
  expect(end(retrying, 'returned').queued).toMatchObject([{ attempt: 2, isManual: true }]);
});

it('a late outcome does not mistake the retry of a manual run with the same time for its own', () => {
  const retrying = start(end(running, 'lost'), 'second');
  const manual = start(triggered(retrying, 60_000), 'manual');
  const record = ended(manual, policy, 'manual', { outcome: 'failed', endedAt: 90_000 });
  expect(end(record, 'failed').queued).toEqual(record.queued);
});

it('what was due or triggered before a restore is missed, unless the clock was ahead or nothing may be missed', () => {
  const record = triggered(created(timetable, 0), 1000);
  const usual = { ...policy, catchupWindowMs: 600_000 };
  expect(withoutLostTime(record, usual, 150_000, 200_000)).toMatchObject({
    nextAt: 180_000,
    queued: [],
    counts: { missed: 3 },
  });
  expect(withoutLostTime(record, usual, 250_000, 200_000)).toBe(record);
  expect(withoutLostTime(record, policy, 150_000, 200_000)).toBe(record);
});
