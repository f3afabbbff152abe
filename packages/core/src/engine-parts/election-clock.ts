/**
 * The timer after which a node campaigns. A candidate and its voters save one after the other, so on slow disks every
 * election can outlast the timeout. A node without a leader therefore waits longer in proportion to its own slow saves,
 * and doubles its wait when votes arrive too late. Split votes and lost messages do not lengthen the wait, and the
 * detection of a dead leader and the leases keep their times.
 */
import type { Term } from '../ids.js';
import { diskStalls, type EngineState } from './engine-state.js';
import { priorityMax } from './options.js';

/** An election needs two saves in a row, and often one of them waits for an earlier save. */
const usualSaves = 3;
/** At worst, both do. */
const savesMax = 4;

/** Counts a tick of a node that is not the leader, and returns whether it is time to campaign. */
export function tickElectionClock(state: EngineState): boolean {
  const neededFactor = (usualSaves * state.stalledTicks) / state.settings.electionTicks;
  if (neededFactor > 1 && state.leader === undefined) backOff(state, neededFactor);
  // A stalled disk is an outage: it says nothing about the speed at which the disk will continue.
  if (state.ticks >= state.backoffEndTick || diskStalls(state)) state.electionBackoff = 1;
  state.electionElapsed++;
  // Pre-votes need no disk, so a longer wait for them would only delay the election after a partition.
  const factor = state.role === 'pre-candidate' ? 1 : state.electionBackoff;
  return state.electionElapsed >= factor * state.electionTimeout;
}

/** Resets the election timer, with a new random timeout (Raft §5.2). Nodes with a lower priority wait longer. */
export function resetElectionClock(state: EngineState): void {
  const { electionTicks, electionSpreadTicks, priority } = state.settings;
  const least = electionTicks + Math.ceil(((priorityMax - priority) * electionTicks) / 2);
  state.electionElapsed = 0;
  state.electionTimeout = state.random.integer(least, least + (electionSpreadTicks ?? electionTicks));
}

/**
 * Must be called for a vote or promise whose campaign has ended. It shows that the wait was too short only if this node
 * campaigns again: otherwise another candidate or a leader has ended the campaign.
 *
 * @param term - The current term of this node. The wait doubles once per term, however many votes are late.
 */
export function noteLateVote(state: EngineState, term: Term): void {
  const isCampaigning = state.role === 'pre-candidate' || state.role === 'candidate';
  if (!isCampaigning || term === state.backoffTerm) return;
  state.backoffTerm = term;
  backOff(state, 2 * state.electionBackoff);
}

/** Lengthens the wait, up to what the slowest disks need. That lasts for one such wait, because disks can become fast again. */
function backOff(state: EngineState, factor: number): void {
  const { electionTicks, saveTicksMax } = state.settings;
  const factorMax = (savesMax * saveTicksMax) / electionTicks;
  state.electionBackoff = Math.max(state.electionBackoff, Math.min(factor, factorMax));
  state.backoffEndTick = state.ticks + factorMax * state.electionTimeout;
}
