import { expect, it } from 'vitest';
import { describeThrown } from './describe-value.js';

const cyclic = new AggregateError([]);
cyclic.errors.push(cyclic);
const endless = (): object => ({
  get errors() {
    return [endless()];
  },
});

it.each([
  [new AggregateError([new Error('one'), new AggregateError(['two', new Error('one')])]), 'one, two'],
  [new AggregateError([new Error('one')], 'all failed'), 'all failed'],
  [new AggregateError([]), 'AggregateError without a message'],
  [cyclic, 'AggregateError without a message'],
  [new TypeError('', { cause: new Error('private') }), 'TypeError without a message'],
  [Object.assign(new Error(), { code: 'EPIPE' }), 'Error without a message (code EPIPE)'],
  [{ code: 14 }, 'an object (code 14)'],
  [undefined, 'undefined'],
])('describes what is known about an error without a message (%#)', (thrown, description) => {
  expect(describeThrown(thrown)).toBe(description);
});

it('does not follow aggregated errors without end', () => {
  expect(describeThrown(endless())).toBe('an object');
});
