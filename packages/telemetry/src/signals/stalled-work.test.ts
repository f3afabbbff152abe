import { expect, it } from 'vitest';
import { StalledWork } from './stalled-work.js';

const error = { code: 'NO_LUCK', message: 'it is broken' };
const every = (stepMs: number, count: number) => Array.from({ length: count }, (_, at) => at * stepMs);
const subjectsOf = (work: StalledWork, nowMs: number) =>
  work.document(true, nowMs).map(({ subject }) => subject);

function failingAt(timesMs: readonly number[], subjectOf = (_atMs: number) => 'a/') {
  const work = new StalledWork();
  for (const atMs of timesMs) {
    work.document(true, atMs);
    work.failed('get', subjectOf(atMs), error, atMs);
  }
  return work;
}

it.each([
  ['ten failures over 15 s', [...every(0, 9), 15_000], 15_000, true],
  ['nine failures', every(5_000, 9), 40_000, false],
  ['a burst', every(10, 1_000), 15_000, false],
  ['calls that have stopped', every(1_000, 20), 29_000, false],
  ['the pause between rare calls', every(60_000, 10), 599_000, true],
  ['a call that is made once a day', every(86_400_000, 10), 9 * 86_400_000, true],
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

it.each([100, 3_000])('reports %i subjects that fail in turn, beside one that works', (count) => {
  const work = new StalledWork();
  for (const atMs of every(2_000, 10)) {
    for (const subject of every(1, count)) work.failed('get', `${subject}/`, error, atMs);
    work.succeeded('get', 'good/');
  }
  expect(subjectsOf(work, 18_000)).toEqual(['"0/"', '"1/"', '"2/"', '"3/"']);
});

it('keeps a bounded number of subjects, and makes room when their calls have stopped', () => {
  const work = new StalledWork();
  const fail = (subject: string, fromMs: number) => {
    for (const atMs of every(1_000, 20)) work.failed('get', subject, error, fromMs + atMs);
    work.succeeded('get', 'good/');
    return subjectsOf(work, fromMs + 20_000);
  };
  for (const subject of every(1, 2_000)) work.failed('get', `${subject}/`, error, 0);
  expect(fail('a/', 0)).toEqual([]);
  expect(fail('a/', 20_000)).toEqual(['"a/"']);
});

it('tells long subjects apart', () => {
  const long = 'a'.repeat(1_000);
  const work = failingAt(every(1_000, 20), () => `${long}/bad`);
  work.succeeded('get', `${long}/good`);
  expect(subjectsOf(work, 20_000)).toHaveLength(1);
  work.succeeded('get', `${long}/bad`);
  expect(subjectsOf(work, 20_000)).toEqual([]);
});

it.each([
  ['the value is "hunter2": it must be a Uint8Array', 'the value is a string: it must be a Uint8Array'],
  ['the value is 4711: it must be a string', 'the value is a number: it must be a string'],
  ['JSON cannot represent the bigint -4711 in "card"', 'JSON cannot represent a bigint in "card"'],
  ['options is "a \\" b": it must be an object', 'options is a string: it must be an object'],
  [
    'write contains a string of 900 characters that begins with "hunter2": use keys.putting()',
    'write contains a string: use keys.putting()',
  ],
  ['timeoutMs is -1: it must be positive', 'timeoutMs is -1: it must be positive'],
])('quotes no data that a call has refused: %s', (message, shown) => {
  const work = failingAt(every(1_000, 20));
  work.failed('get', 'a/', { code: 'INVALID_ARGUMENT', message }, 20_000);
  expect(work.document(true, 20_000)[0]?.detail).toContain(`INVALID_ARGUMENT: ${shown}`);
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
