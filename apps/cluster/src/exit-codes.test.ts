import { StateMachineError, SynodError } from '@synod/core';
import { describeCauses } from '@synod/telemetry/internal';
import { describe, expect, it } from 'vitest';
import { exitCodeOf } from './exit-codes.js';

describe('exit codes', () => {
  it('are determined by the cause if the error itself has none', () => {
    const cause = new SynodError({ code: 'STORAGE_FAILED', message: 'the disk failed' });
    const error = new SynodError({ code: 'REPLICA_FAILED', message: 'the replica stopped', cause });
    expect(exitCodeOf(error)).toBe(12);
    expect(describeCauses(error)).toBe(
      'REPLICA_FAILED: the replica stopped\n  caused by STORAGE_FAILED: the disk failed',
    );
  });

  it('are 20 for a failed state machine', () => {
    const cause = new StateMachineError({
      method: 'apply',
      at: { index: 1207, term: 3 },
      problem: 'apply() threw',
      advice: 'Correct it',
    });
    const error = new SynodError({ code: 'REPLICA_FAILED', message: 'the replica stopped', cause });
    expect(exitCodeOf(error)).toBe(20);
  });

  it('are 1 for all other errors, even if the chain of causes is cyclic', () => {
    const error = new Error('round');
    error.cause = error;
    expect(exitCodeOf(error)).toBe(1);
    expect(describeCauses(error)).toBe('round');
  });
});
