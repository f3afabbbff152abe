/** Status of the engine for operators, and its fingerprint for recordings and trace hashes. */

import { type EngineStatus, type Fingerprint, majority } from '@synod/core';
import { byId, explainPassive, sharedFingerprint, sharedStatus } from '@synod/core/engine-parts';
import type { RaftState } from './state.js';

/** Returns the state as an {@link EngineStatus}. */
export function statusOf(state: RaftState): EngineStatus {
  return {
    kind: 'raft',
    ...sharedStatus(state, state.log, state.progress.entries()),
    term: state.term,
    isMembershipPending:
      state.memberships.latest.index > state.commitIndex || state.membership.outgoingVoters.length > 0,
    pendingReads: state.reads.pending,
    explanation: explain(state),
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

/**
 * Returns a digest of all state that can affect the engine's future behaviour. Derived fields (quorum, peers) are left
 * out. Each class adds its own fields; a new field of the state must be added here.
 */
export function fingerprintOf(state: RaftState): Fingerprint {
  const digest = sharedFingerprint(state, state.log);
  digest.number(state.term).text(state.votedFor);
  state.log.addTo(digest);
  digest.number(state.notMemberAt).boolean(state.snapshotWanted).number(state.savedCommit);
  digest
    .number(state.sessions)
    .boolean(state.changeProposal !== undefined)
    .number(state.changeProposal ?? 0);
  digest.number(state.votes.size);
  for (const [id, granted] of byId(state.votes)) digest.text(id).boolean(granted);
  digest.number(state.progress.size);
  for (const [id, progress] of byId(state.progress.entries())) progress.addTo(digest.text(id));
  return digest.digest();
}
