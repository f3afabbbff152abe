import { expect, it } from 'vitest';
import { StalledWork } from './stalled-work.js';

const error = { code: 'NO_LUCK', message: 'it is broken' };
const every = (stepMs: number, count: number) => Array.from({ length: count }, (_, at) => at * stepMs);
const subjectsOf = (work: StalledWork, nowMs: number) =>
  work.document(true, nowMs).map(({ subject }) => subject);

function failingAt(timesMs: readonly number[], subjectOf = (_atMs: number) => 'a/') {
  const work = new StalledWork();
  for (const atMs of timesMs) work.failed('get', subjectOf(atMs), error, atMs);
  return work;
}

it.each([
  ['ten failures over 15 s', [...every(0, 9), 15_000], 15_000, true],
  ['nine failures', every(5_000, 9), 40_000, false],
  ['a burst', every(10, 1_000), 15_000, false],
  ['calls that have stopped', every(1_000, 20), 29_000, false],
  ['the pause between rare calls', every(60_000, 10), 599_000, true],
  ['the pause between bursts', [...every(1, 100), 60_000], 119_000, true],
])('judges %s', (_, timesMs, nowMs, isStalled) => {
  expect(subjectsOf(failingAt(timesMs), nowMs)).toEqual(isStalled ? ['"a/"'] : []);
});

it('starts again after a success of the same subject, and of no other', () => {
  const work = failingAt(every(1_000, 20));
  work.succeeded('get', 'b/');
  work.succeeded('put', 'a/');
  expect(subjectsOf(work, 20_000)).toEqual(['"a/"']);
  work.succeeded('get', 'a/');
  work.failed('get', 'a/', error, 20_000);
  expect(subjectsOf(work, 20_000)).toEqual([]);
});

it('reports an operation whose callers never repeat a subject', () => {
  const work = failingAt(every(1_000, 20), String);
  expect(work.document(true, 20_000)).toMatchObject([{ operation: 'get', subject: undefined }]);
});

it('keeps a bounded number of subjects, and among them the one that keeps failing', () => {
  const work = failingAt(every(1_000, 20));
  // The streaks of these subjects would be reported too, if they were kept.
  const others = every(1, 1_000).map((at) => `${at}`.repeat(at % 2 ? 1 : 201));
  for (const atMs of every(1_500, 11))
    for (const subject of ['a/', ...others]) work.failed('get', subject, error, 19_000 + atMs);
  expect(subjectsOf(work, 34_000)).toEqual(['"a/"']);
});

it('shows subjects and messages only to those who may see clients, and never what a schema has said', () => {
  const work = failingAt(every(1_000, 20));
  const message = 'the value of "a/b" is not valid: received\n"hunter2"';
  work.failed('get', 'a/', { code: 'INVALID_VALUE', message }, 20_000);
  expect(work.document(true, 20_000)[0]?.detail).toBe(
    '21 calls have failed, the last with INVALID_VALUE: the value of "a/b" is not valid',
  );
  expect(work.document(false, 20_000)).toEqual([
    { kind: 'calls', operation: 'get', code: 'INVALID_VALUE', ageMs: 20_000, detail: '' },
  ]);
});

it.each([
  ['has stopped', () => [0, 1], true],
  ['is half as fast as its input', (second: number) => [second, 2 * second], true],
  ['is always five seconds behind', (second: number) => [second, second + 5], false],
  ['absorbs a burst within 15 s', (second: number) => [Math.min(100 * second, 1_500), 1_500], false],
  ['is busy while nothing waits', () => [1, 1], false],
] as const)('judges a reader that %s', (_, backlogAt: (second: number) => readonly number[], isStalled) => {
  const work = new StalledWork();
  let second = 0;
  const unfollow = work.follow('watch', 'a/', () => backlogAt(second) as [number, number]);
  let found = 0;
  for (; second < 60; second++) found += work.document(true, 1_000 * second).length;
  expect(found > 0).toBe(isStalled);
  unfollow();
  expect(work.document(true, 60_000)).toEqual([]);
});
