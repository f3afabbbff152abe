import { expect, it } from 'vitest';
import { Timetable } from './timetable.js';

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
