import { explain, simulateEngine } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { registersOnRaft } from './raft-under-test.js';

describe('engine-only simulation of Raft', () => {
  it('violates no invariant in twenty runs with all faults, and clients get answers', () => {
    const report = simulateEngine({ ...registersOnRaft, seeds: [1, 20], ticks: 400 });
    expect(report.explanation).toBe('');
    expect(report.seeds).toBe(20);
    expect(report.answered).toBeGreaterThan(1000);
    expect(Object.keys(report.faults).length).toBeGreaterThan(15);
  }, 60_000);

  it('answers every request if there are no faults', () => {
    const report = simulateEngine({ ...registersOnRaft, seeds: [1, 3], ticks: 200, faults: [] });
    expect(report.explanation).toBe('');
    expect(report.faults).toEqual({});
    expect(report.coverage['message lost']).toBeUndefined();
  });

  it('refuses an invalid range of seeds', () => {
    expect(() => simulateEngine({ ...registersOnRaft, seeds: [2, 1] })).toThrow(/below the first/);
  });

  it('has an empty explanation if no invariant was violated', () => {
    const report = simulateEngine({ ...registersOnRaft, seeds: [1, 1], ticks: 50 });
    expect(report.failure === undefined ? '' : explain(report.failure)).toBe('');
  });
});
