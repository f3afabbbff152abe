import { describe, expect, it } from 'vitest';
import {
  DecodeError,
  InvalidArgumentError,
  InvariantViolation,
  invariant,
  isSynodError,
  SynodError,
  unreachable,
} from './errors.js';

describe('SynodError', () => {
  it('has code, effect, retryable and cause; by default it is definite and not retryable', () => {
    const cause = new Error('disk');
    const error = new SynodError({ code: 'X', message: 'x', effect: 'unknown', retryable: true, cause });
    expect(error).toMatchObject({ code: 'X', effect: 'unknown', retryable: true, cause, name: 'SynodError' });
    expect(new SynodError({ code: 'X', message: 'x' })).toMatchObject({ effect: 'none', retryable: false });
    expect('cause' in new SynodError({ code: 'X', message: 'x' })).toBe(false);
  });

  it('has the name of its subclass', () => {
    expect(new DecodeError('x').name).toBe('DecodeError');
    expect(String(new InvalidArgumentError('group is -1'))).toBe('InvalidArgumentError: group is -1');
  });

  it('is recognized also if another copy of the package created it', () => {
    const foreign = Object.assign(new Error('x'), { [Symbol.for('synod.error')]: true, code: 'X' });
    expect(isSynodError(foreign)).toBe(true);
    expect(isSynodError(new DecodeError('x'))).toBe(true);
    for (const other of [new Error('x'), null, undefined, 'x', 1, {}])
      expect(isSynodError(other)).toBe(false);
  });

  it('does not show its internal marker when it is printed or copied', () => {
    expect(Object.keys(new SynodError({ code: 'X', message: 'x' }))).not.toContain('brand');
    expect(Object.getOwnPropertyNames({ ...new DecodeError('x') })).not.toContain('synod.error');
    expect(Object.getOwnPropertySymbols({ ...new DecodeError('x') })).toEqual([]);
  });
});

describe('invariant', () => {
  it('does nothing if the condition is true and throws an error with the rule if it is false', () => {
    invariant(true, '1 equals 1');
    expect(() => invariant(false, 'terms only grow')).toThrow(InvariantViolation);
    expect(() => invariant(false, 'terms only grow')).toThrow('invariant violated: terms only grow');
  });
});

describe('unreachable', () => {
  it('throws an error that contains the unexpected value', () => {
    // @ts-expect-error the parameter has the type `never`
    expect(() => unreachable({ type: 'novel' })).toThrow('{"type":"novel"}');
  });
});
