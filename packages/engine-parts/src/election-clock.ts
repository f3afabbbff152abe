/**
 * The election timer, after which a node campaigns. In an election, the candidate saves to disk first and its voters
 * save afterwards, so on slow disks every election can outlast the timeout. A node without a leader therefore
 * multiplies its timeout by `electionBackoff`. This factor grows with the duration of the node's own saves, and doubles
 * when votes arrive too late.
 *
 * Split votes and lost messages do not raise the factor. It is 1 while a leader is known, so it affects neither the
 * detection of a dead leader nor the leases.
 */
import type { Term } from '@synod/core';
import { diskStalls, type EngineState } from './engine-state.js';
import { priorityMax } from './options.js';

/**
 * Expected length of an election, in saves: the candidate saves, then a voter saves, and often one of the two nodes
 * must first finish an earlier save.
 */
const usualSaves = 3;
/** Worst-case length of an election, in saves: both the candidate and the voter wait for an earlier save. */
const savesMax = 4;

/** Counts a tick of a node that is not the leader, and returns whether it is time to campaign. */
export function tickElectionClock(state: EngineState): boolean {
  const neededFactor = (usualSaves * state.stalledTicks) / state.settings.electionTicks;
  if (neededFactor > 1 && state.leader === undefined) backOff(state, neededFactor);
  // Reset the backoff when it expires, or when the disk stalls (a save takes `saveTicksMax` or longer). A stall is an
  // outage, so its length does not predict how fast the disk will be afterwards.
  if (state.ticks >= state.backoffEndTick || diskStalls(state)) state.electionBackoff = 1;
  state.electionElapsed++;
  // A pre-candidate does not back off. Pre-votes need no disk write, so waiting longer for them would only delay the
  // election after a partition.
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
 * Doubles the time until a campaigning node campaigns again. In any other role nothing changes, because the node may
 * have won, or given way to another node. An engine calls it in two situations:
 * - A vote or promise arrives after its campaign has ended, so the timeout was too short.
 * - A Multi-Paxos candidate lacks only the voters of a membership change, which another node may be able to reach.
 *
 * @param term - The current term of this node. The backoff doubles at most once per term.
 */
export function doubleElectionBackoff(state: EngineState, term: Term): void {
  const isCampaigning = state.role === 'pre-candidate' || state.role === 'candidate';
  if (!isCampaigning || term === state.backoffTerm) return;
  state.backoffTerm = term;
  backOff(state, 2 * state.electionBackoff);
}

/**
 * Raises `electionBackoff` to `factor`, but not above `factorMax`. With `factorMax`, an election fits into the timeout
 * even if every save takes the longest allowed time, `saveTicksMax`. The backoff expires after `factorMax` election
 * timeouts, because disks can become fast again.
 */
function backOff(state: EngineState, factor: number): void {
  const { electionTicks, saveTicksMax } = state.settings;
  const factorMax = (savesMax * saveTicksMax) / electionTicks;
  state.electionBackoff = Math.max(state.electionBackoff, Math.min(factor, factorMax));
  state.backoffEndTick = state.ticks + factorMax * state.electionTimeout;
}
