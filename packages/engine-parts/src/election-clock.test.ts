import { describe, expect, it } from 'vitest';
import { doubleElectionBackoff, tickElectionClock } from './election-clock.js';
import type { EngineState } from './engine-state.js';

/** Returns the fields that the clock uses, for a candidate with a timeout of 10 ticks. */
function candidate(changes: Partial<EngineState> = {}): EngineState {
  const clock = {
    electionElapsed: 0,
    electionTimeout: 10,
    electionBackoff: 1,
    backoffEndTick: 0,
    backoffTerm: 0,
  };
  const settings = { electionTicks: 10, saveTicksMax: 40 };
  return { role: 'candidate', ticks: 0, stalledTicks: 0, settings, ...clock, ...changes } as EngineState;
}

function ticksUntilCampaign(state: EngineState): number {
  state.electionElapsed = 0;
  do state.ticks++;
  while (!tickElectionClock(state));
  return state.electionElapsed;
}

describe('the wait before a campaign', () => {
  it('outlasts two slow saves', () => {
    expect(ticksUntilCampaign(candidate({ stalledTicks: 20 }))).toBeGreaterThan(40);
  });

  it.each<Partial<EngineState>>([{ role: 'follower', leader: 'n1' }, { role: 'pre-candidate' }])(
    'ignores slow saves while the node waits for heartbeats or pre-votes: %o',
    (changes) => {
      expect(ticksUntilCampaign(candidate({ stalledTicks: 20, ...changes }))).toBe(10);
    },
  );

  it('doubles once for each term with late votes, up to a limit, and is reset without them', () => {
    const state = candidate();
    const waits = [1, 1, 2, 3, 4, 5].map((term) => {
      doubleElectionBackoff(state, term);
      return ticksUntilCampaign(state);
    });
    expect(waits.slice(0, 5)).toEqual([20, 20, 40, 80, 160]);
    expect(Math.max(...waits)).toBe(160);
    state.ticks += 160;
    expect(ticksUntilCampaign(state)).toBe(10);
  });

  it('ignores a late vote if another node has ended the campaign', () => {
    const state = candidate({ role: 'follower' });
    doubleElectionBackoff(state, 1);
    expect(ticksUntilCampaign(state)).toBe(10);
  });
});
