import { expect, it } from 'vitest';
import { parseTimetable, Timetable } from './timetable.js';

it.each([
  [
    'a time that does not exist runs after the gap',
    '30 2 * * *',
    '03-27T12:00',
    ['03-28T01:00', '03-29T00:30'],
  ],
  ['a time that occurs twice runs once', '30 2,14 * * *', '10-31T00:00', ['10-31T00:30', '10-31T13:30']],
  ['an interval keeps its pace', '30 * * * *', '10-31T00:00', ['10-31T00:30', '10-31T01:30', '10-31T02:30']],
])('daylight saving time: %s', (_, expression, start, expected) => {
  const timetable = new Timetable({ expression, timeZone: 'Europe/Berlin' });
  const times = [start, ...expected].map((time) => Date.parse(`2027-${time}Z`));
  expect(times.slice(0, -1).map((time) => timetable.after(time))).toEqual(times.slice(1));
});

it.each(['61 * * * *', '0 0 30 2 *', '* * *', '', '2027-01-01T00:00:00', '@reboot'])(
  'refuses "%s"',
  (expression) => {
    expect(() => new Timetable({ expression, timeZone: 'UTC' })).toThrow(/is not valid .*give minute/);
  },
);

it.each([
  ['0 12 * * ? *', 'AWS'],
  ['0 18 ? * MON-FRI *', 'AWS'],
  ['30 8 1 * ? 2030', 'AWS'],
  ['cron(0 12 * * ? *)', 'AWS'],
  ['? 3 * * *', 'neither the day nor the weekday'],
  ['0 0 12 ? * 6', 'Quartz'],
  ['0 0 12 ? * MON,6', 'Quartz'],
  [' 0 0 12  ? * 2-6 *', 'Quartz'],
  ['0 0 12 ? * 6L', 'Quartz'],
  ['0 0 12 ? * 6#3', 'Quartz'],
])('refuses "%s", which another scheduler reads differently', (expression, cause) => {
  expect(() => parseTimetable({ expression, timeZone: 'UTC' })).toThrow(cause);
});

it.each([
  ['0 12 ? * 5', '01-08'],
  ['0 12 9 * ?', '01-09'],
  ['0 0 12 9 * ?', '01-09'],
  ['0 0 12 * * 6', '01-09'],
  ['0 0 12 ? * FRI', '01-08'],
  ['0 0 12 ? * FRI#3', '01-15'],
])('accepts "%s", which has only one meaning', (expression, day) => {
  const first = parseTimetable({ expression, timeZone: 'UTC' }).after(Date.parse('2027-01-04'));
  expect(first).toBe(Date.parse(`2027-${day}T12:00Z`));
});

it('still reads a stored expression that a new schedule may not have', () => {
  expect(new Timetable({ expression: '0 0 12 ? * 6', timeZone: 'UTC' }).after(0)).toBeDefined();
});
