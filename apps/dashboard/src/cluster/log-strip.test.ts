import type { EngineStatus } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { entryStateOf, logWindowOf } from './log-strip.js';

const status = {
  commitIndex: 12,
  appliedIndex: 10,
  firstIndex: 6,
  lastIndex: 14,
  snapshot: { index: 5, term: 1 },
} as EngineStatus;

describe('the log strip', () => {
  it('shows the state of each entry', () => {
    expect([5, 6, 10, 11, 12, 13, 14, 15].map((index) => entryStateOf(index, status))).toEqual([
      'in-snapshot',
      'applied',
      'applied',
      'committed',
      'committed',
      'appended',
      'appended',
      'absent',
    ]);
  });

  it('ends at the last index of the longest log, so that a lag is visible', () => {
    expect(logWindowOf([])).toEqual({ from: 1, to: 48 });
    const shown = logWindowOf([status, undefined, { ...status, lastIndex: 500 }]);
    expect(shown).toEqual({ from: 453, to: 500 });
  });
});
