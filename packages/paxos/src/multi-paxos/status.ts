/** Status of the engine for operators, and its fingerprint for recordings and trace hashes. */

import type { EngineStatus, Fingerprint, FingerprintBuilder } from '@synod/core';
import { byId, explainPassive, sharedFingerprint, sharedStatus } from '@synod/core/engine-parts';
import { pendingReads } from './reads.js';
import { isMembershipPending } from './reconfiguration.js';
import type { PaxosState } from './state.js';

/** Returns the state as an {@link EngineStatus}. */
export function statusOf(state: PaxosState): EngineStatus {
  return {
    kind: 'paxos',
    ...sharedStatus(state, state.slots, state.progress),
    term: state.promised,
    isMembershipPending: isMembershipPending(state),
    ...(state.role === 'leader' ? { awaitsPromises: !state.proposer.established } : {}),
    pendingReads: pendingReads(state),
    explanation: explain(state),
  };
}

function explain(state: PaxosState): string {
  if (state.dataLoss !== undefined) return `no longer takes part: ${state.dataLoss}`;
  const { proposer, probed, commitIndex } = state;
  switch (state.role) {
    case 'leader': {
      if (!proposer.established) return 'leads; waits for promises of the current members';
      const waiting = proposer.nextSlot - 1 - commitIndex + proposer.queue.length;
      if (waiting === 0) return 'leads, and all values are decided';
      const stop = proposer.stopSign > commitIndex ? '; new values wait for a membership change' : '';
      return `leads; ${waiting === 1 ? '1 value is' : `${waiting} values are`} not decided yet${stop}`;
    }
    case 'pre-candidate': {
      const willing = [...probed.values()].filter((voter) => voter.willing).length;
      return `probing: ${willing} other nodes would promise`;
    }
    case 'candidate': {
      const promised = [...proposer.promisers.values()].filter(({ complete }) => complete).length;
      return `preparing ballot ${proposer.ballot}: ${promised} other nodes have promised`;
    }
    case 'follower':
    case 'learner':
      return explainPassive(state);
  }
}

/** Returns a digest of all state that can affect the engine's future behaviour. Derived fields are left out. */
export function fingerprintOf(state: PaxosState): Fingerprint {
  const digest = sharedFingerprint(state, state.slots);
  digest.number(state.promised).number(state.highestSeen).number(state.savedDecided);
  state.slots.addTo(digest);
  digest
    .boolean(state.ledChange)
    .boolean(state.membershipSave === Number.POSITIVE_INFINITY)
    .number(state.slots.savesThrough(state.membershipSave));
  digest.boolean(state.votersKnow).boolean(state.yielded).boolean(state.answerDue).number(state.probe);
  digest.number(state.acknowledgements.ranges.length);
  for (const { from, through } of state.acknowledgements.ranges) digest.number(from).number(through);
  digest.number(state.learnPause).number(state.raisePause);
  addProposer(digest, state);
  digest.number(state.progress.size);
  for (const [id, progress] of byId(state.progress)) progress.addTo(digest.text(id));
  state.quorumReads.addTo(digest);
  digest.number(state.offered.size);
  for (const [id, index] of byId(state.offered)) digest.text(id).number(index);
  return digest.digest();
}

function addProposer(digest: FingerprintBuilder, { proposer, probed, slots }: PaxosState): void {
  digest.number(probed.size);
  for (const [id, { willing, decided, last }] of byId(probed))
    digest.text(id).boolean(willing).number(decided).number(last);
  digest
    .number(proposer.ballot)
    .boolean(proposer.save === Number.POSITIVE_INFINITY)
    .number(slots.savesThrough(proposer.save))
    .boolean(proposer.established)
    .number(proposer.adoptedThrough);
  digest.boolean(proposer.mustRequestPromises).number(proposer.nextSlot).number(proposer.stopSign);
  digest.number(proposer.promisers.size);
  for (const [id, { position, complete, decided }] of byId(proposer.promisers))
    digest.text(id).number(position).boolean(complete).number(decided);
  digest.number(proposer.refusers.size);
  for (const id of [...proposer.refusers].sort()) digest.text(id);
  digest.number(proposer.adopted.size);
  const adopted = [...proposer.adopted.values()].sort((left, right) => left.entry.index - right.entry.index);
  for (const { entry, ballot } of adopted) digest.number(ballot).plain(entry);
  digest.number(proposer.queue.length);
  for (const { kind, proposal, data } of proposer.queue) digest.text(kind).number(proposal).bytes(data);
}
