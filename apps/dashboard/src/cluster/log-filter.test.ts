import { expect, it } from 'vitest';
import { isBookkeeping, rowsMax, withEarlier } from './log-filter.js';

const workers = { service: 'api', election: 'coordinator', schedule: 'report', share: 'mailboxes' };
const entry = (summary: string, index = 1) => ({ index, kind: 'command', summary, timeMs: 0 }) as const;

it.each([
  'grant lease 1f for 3 s',
  'revoke lease 1f',
  'save the remaining time of 1 lease',
  'save the remaining time of 2 leases',
  'put "synod/schedules/report" = "{}" and 1 other operation if 1 condition is true',
  'delete "mailboxes/a"',
])('hides the entry: %s', (summary) => {
  expect(isBookkeeping(entry(summary), workers)).toBe(true);
});

it.each([
  'put "colour" = "synod/ grant lease"',
  'put "my lease" = "1"',
  'put "report" = "a/b"',
  'put base64 //// = "synod/a"',
  'the first entry of a new leader',
])('shows the entry: %s', (summary) => {
  expect(isBookkeeping(entry(summary), workers)).toBe(false);
});

it("hides the workers' keys only in the demo", () => {
  expect(isBookkeeping(entry('delete "mailboxes/a"'), undefined)).toBe(false);
});

it('keeps a limited number of writes that are no longer among the newest entries', () => {
  const writes = Array.from({ length: 50 }, (_, index) => entry('delete "a"', index));
  const newest = [entry('delete "b"', 51), entry('revoke lease 2', 52)];
  const known = [...writes, entry('revoke lease 1', 50), entry('delete "b"', 51)];
  expect(withEarlier(newest, known, workers)).toEqual([...writes.slice(-rowsMax), ...newest]);
});
