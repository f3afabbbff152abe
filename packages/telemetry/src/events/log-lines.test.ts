import { expect, it } from 'vitest';
import type { EventDocument } from '../documents/status-documents.js';
import { RepeatedEvents } from './frequent-events.js';
import { formatJson, formatText, logLineOf, noticeInLine } from './log-lines.js';

const print = (format: typeof formatText, event: EventDocument['event']) =>
  format({ node: 'n1', timeMs: 412, event }, logLineOf(event));

it('prints one line for an event, whatever a peer has sent', () => {
  const event = { type: 'refusedByPeer', peer: 'n2', refusal: { code: 'MALFORMED', reason: 'a\n{peer}' } };
  expect(print(formatText, event)).toBe(
    '00:00:00.412Z WARN  n1 refusedByPeer  refused by n2 (MALFORMED): a {peer}',
  );
  expect(JSON.parse(print(formatJson, { ...event, level: 7 }))).toMatchObject({
    level: 'warn',
    event: 'refusedByPeer',
    peer: 'n2',
  });
});

it('lets synod demo find the notices', () => {
  expect(noticeInLine(print(formatJson, { type: 'certificateExpired', message: 'expired' }))).toBe(
    'warning expired',
  );
  for (const line of [print(formatJson, { type: 'peerUp' }), 'null', '{'])
    expect(noticeInLine(line)).toBeUndefined();
});

it('prints a repeated event when its reason changes, and once a minute with a count', () => {
  const lines: string[] = [];
  const repeated = new RepeatedEvents((event) => lines.push(logLineOf(event).message));
  for (let second = 0; second <= 60; second++)
    repeated.add({ type: 'connectionFailed', message: `port ${second}` }, second * 1_000);
  repeated.add({ type: 'connectionFailed', message: 'expired' }, 61_000);
  expect(lines).toEqual(['port 0', 'port 60 (60 times)', 'expired']);
});
