/**
 * Runs the Raft engine under all faults. `npm run tool -- simulation-coverage` repeats this with more seeds and measures
 * which branches of the engine the simulator reaches.
 */
import { drawScript, runScript } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { raftSubject } from './engine-subjects.js';

const { SYNOD_COVERAGE_SEEDS = '2', SYNOD_COVERAGE_TICKS = '400' } = process.env;

it('violates no invariant under all faults', { timeout: 3_600_000 }, () => {
  const subject = raftSubject();
  const ticks = Number(SYNOD_COVERAGE_TICKS);
  for (let seed = 1; seed <= Number(SYNOD_COVERAGE_SEEDS); seed++)
    expect(runScript(drawScript(seed, { ticks }), subject).finding).toBeUndefined();
});
