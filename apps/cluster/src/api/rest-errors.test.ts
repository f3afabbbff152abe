import { InvalidArgumentError, StateMachineError, SynodError } from '@synod/core';
import { OutcomeUnknownError } from '@synod/node';
import { errorDocument, readErrorDocument, restErrorOf } from '@synod/telemetry/internal';
import { describe, expect, it } from 'vitest';
import { describeError, exitCodeOf } from '../exit-codes.js';

describe('errors over REST', () => {
  it('an error can be converted to a document and back', () => {
    const error = restErrorOf(new OutcomeUnknownError('the request timed out'));
    const read = readErrorDocument(error.status, JSON.stringify(errorDocument(error)));
    expect(read).toMatchObject({
      status: 504,
      code: 'OUTCOME_UNKNOWN',
      effect: 'unknown',
      message: error.message,
    });
  });

  it('an error document without an effect has the effect unknown', () => {
    const read = readErrorDocument(500, '{"error":{"code":"X","message":"y"}}');
    expect(read?.effect).toBe('unknown');
  });

  it.each(['', 'oops', '[]', 'null', '{"error":null}', '{"error":{"code":1}}'])(
    '%j is not an error document',
    (text) => {
      expect(readErrorDocument(500, text)).toBeUndefined();
    },
  );

  it('an unexpected error has status 500 and an unknown effect', () => {
    expect(restErrorOf(new TypeError('x is undefined'))).toMatchObject({
      status: 500,
      code: 'INTERNAL',
      effect: 'unknown',
    });
    expect(restErrorOf(new InvalidArgumentError('no'))).toMatchObject({ status: 400, effect: 'none' });
  });
});

describe('exit codes', () => {
  it('are determined by the cause if the error itself has none', () => {
    const cause = new SynodError({ code: 'STORAGE_FAILED', message: 'the disk failed' });
    const error = new SynodError({ code: 'REPLICA_FAILED', message: 'the replica stopped', cause });
    expect(exitCodeOf(error)).toBe(12);
    expect(describeError(error)).toBe(
      'REPLICA_FAILED: the replica stopped\n  caused by STORAGE_FAILED: the disk failed',
    );
  });

  it('describeError adds the option that skips a failed command', () => {
    const cause = new StateMachineError({
      method: 'apply',
      at: { index: 1207, term: 3 },
      problem: 'apply() threw',
      advice: 'Correct it',
    });
    const error = new SynodError({ code: 'REPLICA_FAILED', message: 'the replica stopped', cause });
    expect(exitCodeOf(error)).toBe(20);
    expect(describeError(error)).toMatch(/to skip the command, start all nodes with: --skip-command 1207@3$/);
  });

  it('are 1 for all other errors, even if the chain of causes is cyclic', () => {
    const error = new Error('round');
    error.cause = error;
    expect(exitCodeOf(error)).toBe(1);
    expect(describeError(error)).toBe('round');
  });
});
