import { checkHistory, type RegisterValue, register } from '@synod/linearizability';
import { expect, it } from 'vitest';
import { type ClientOperation, explainViolation } from './violation.js';

const write = (value: string, calledAt: number, returnedAt = calledAt + 5): ClientOperation => ({
  ...{ process: value, input: { type: 'write', value }, output: undefined, calledAt, returnedAt },
});
const read = (output: RegisterValue, calledAt: number): ClientOperation => ({
  ...{ process: 'reader', input: { type: 'read' }, output, calledAt, returnedAt: calledAt + 5, node: 'n3' },
});
const explain = (...operations: ClientOperation[]) =>
  explainViolation('k', checkHistory(register(), operations));
const never = Number.POSITIVE_INFINITY;

it('has nothing to say about a linearizable history', () => {
  expect(explain(write('1', 0), read('1', 10))).toBeUndefined();
});

it.each([
  [
    'an old value',
    [write('1', 0), write('2', 10), read('1', 40)],
    '"1"',
    '"2".',
    'write of "2" was confirmed 25.0 ms before',
  ],
  ['a missing key', [write('1', 0), read(null, 10)], '"not found"', '"1".', 'write of "1" was confirmed'],
  [
    'a read that goes back',
    [write('1', 0, never), read('1', 10), read(null, 20)],
    '"not found"',
    '"1".',
    'another read returned "1"',
  ],
  [
    'an open write',
    [write('1', 0, never), write('2', 10), read(null, 20)],
    '"not found"',
    '"2", or the value of an unconfirmed write ("1").',
    'write of "2"',
  ],
  ['a refused write', [read('7', 0)], '"7"', '"not found".', 'No write of "7"'],
])('explains %s', (_, operations, answer, expected, why) => {
  expect(explain(...operations)).toMatchObject({
    read: expect.stringContaining(`n3 answered ${answer} for k`),
    expected,
    why: expect.stringContaining(why),
  });
});
