/** Status of the engine for operators. */

import { type EngineStatus, majority } from '@synod/core';
import {
  explainForeignPeers,
  explainMissingInput,
  explainPassive,
  sharedStatus,
  waitingReads,
} from '@synod/engine-parts';
import type { RaftState } from './state.js';

/** Returns the state as an {@link EngineStatus}. */
export function statusOf(state: RaftState): EngineStatus {
  return {
    kind: 'raft',
    ...sharedStatus(state, state.log, state.progress.entries()),
    term: state.term,
    isMembershipPending:
      state.memberships.latest.index > state.commitIndex || state.membership.outgoingVoters.length > 0,
    pendingReads: waitingReads(state),
    explanation: explain(state) + explainMissingInput(state) + explainForeignPeers(state),
  };
}

function explain(state: RaftState): string {
  if (state.dataLoss !== undefined) return `no longer takes part: ${state.dataLoss}`;
  switch (state.role) {
    case 'leader': {
      if (state.commitIndex === state.log.lastIndex) return 'leads, and all entries are committed';
      const waiting = state.log.lastIndex - state.commitIndex;
      const silent = state.progress.all.filter(
        (progress) => progress.silentTicks > state.settings.heartbeatTicks * 2,
      );
      const silentNames =
        silent.length === 0 ? '' : `; no recent answer from: ${silent.map(({ id }) => id).join(', ')}`;
      return `leads; ${waiting === 1 ? '1 entry' : `${waiting} entries`} from index ${state.commitIndex + 1} on not committed yet${silentNames}`;
    }
    case 'pre-candidate':
    case 'candidate': {
      if (!state.votes.has(state.id)) return 'campaigns: waits until its own vote is saved';
      const votes = [...state.votes.values()].filter((granted) => granted).length;
      const needed = majority(state.quorum.configurations[0]?.length ?? 1);
      const kind = state.role === 'candidate' ? 'votes' : 'pre-votes';
      return `campaigns: has ${votes} of ${needed} ${kind}`;
    }
    case 'follower':
    case 'learner':
      return explainPassive(state);
  }
}
