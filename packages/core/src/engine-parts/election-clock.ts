/**
 * The timer after which a node campaigns. A candidate and its voters save one after the other, so on slow disks every
 * election can outlast the timeout. Once a node without a leader has seen a slow save or a late vote, its wait therefore
 * doubles with each further term. Split votes and lost messages alone do not lengthen it, and the detection of a dead
 * leader and the leases keep their times.
 */
import type { EngineState } from './engine-state.js';
import { priorityMax } from './options.js';

/** An election needs two saves in a row, and each of them may have to wait for an earlier one. */
const savesPerElection = 4;

/** Counts a tick of a node that is not the leader, and returns whether it is time to campaign. */
export function tickElectionClock(state: EngineState): boolean {
  const isSaveSlow = savesPerElection * state.stalledTicks >= state.settings.electionTicks;
  if (isSaveSlow && state.leader === undefined) noteSlowElection(state);
  if (state.ticks >= state.backoffEndTick) state.electionBackoff = 0;
  state.electionElapsed++;
  if (state.electionElapsed < state.electionTimeout) return false;
  // Pre-votes need no disk. If they time out, a longer wait would only delay the election after the partition.
  if (state.role === 'pre-candidate') state.electionBackoff = 0;
  return state.electionElapsed >= state.electionBackoff * state.electionTimeout;
}

/** Resets the election timer, with a new random timeout (Raft §5.2). Nodes with a lower priority wait longer. */
export function resetElectionClock(state: EngineState): void {
  const { electionTicks, electionSpreadTicks, priority } = state.settings;
  const least = electionTicks + Math.ceil(((priorityMax - priority) * electionTicks) / 2);
  state.electionElapsed = 0;
  state.electionTimeout = state.random.integer(least, least + (electionSpreadTicks ?? electionTicks));
}

/**
 * Must be called for a vote or promise whose campaign has ended. It shows that the timeout was too short only if this node
 * campaigns again: otherwise another candidate or a leader has ended the campaign.
 */
export function noteLateVote(state: EngineState): void {
  if (state.role === 'pre-candidate' || state.role === 'candidate') noteSlowElection(state);
}

/** Allows longer waits for as long as the slowest election takes. Then the disks must prove to be slow again. */
function noteSlowElection(state: EngineState): void {
  state.electionBackoff ||= 1;
  state.backoffEndTick = state.ticks + savesPerElection * state.settings.saveTicksMax;
}

/** Must be called for each new term. Doubles the wait of slow elections, until it suffices for the slowest allowed saves. */
export function backOffElections(state: EngineState): void {
  const { electionTicks, saveTicksMax } = state.settings;
  const backoffMax = Math.ceil((savesPerElection * saveTicksMax) / electionTicks);
  state.electionBackoff = Math.min(2 * state.electionBackoff, backoffMax);
}
