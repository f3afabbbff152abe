/** Creates the state of a node from its options and recovered storage. Also clones states. */

import { checkMembership, Random } from '@synod/core';
import {
  Memberships,
  Outbox,
  ReadBarriers,
  resetElectionClock,
  resolveStart,
} from '@synod/core/engine-parts';
import { invariant } from '@synod/core/toolkit';
import { blankHardState, decodeHardState } from './hard-state.js';
import { type MultiPaxosOptions, ownOptionNames, resolveOptions } from './options.js';
import { QuorumReads } from './quorum-rounds.js';
import { blankProposer, membershipInEffect, passiveRole } from './roles.js';
import { SlotRanges } from './slot-ranges.js';
import { Slots } from './slots.js';
import type { PaxosState } from './state.js';

/** Creates the state of a node from its options and its recovered storage. */
export function createState(options: MultiPaxosOptions): PaxosState {
  const { id, seed, recovered, membership: founders } = resolveStart(options, ownOptionNames);
  const settings = resolveOptions(options);
  const hardState = recovered.hardState === undefined ? blankHardState : decodeHardState(recovered.hardState);
  const { snapshot } = recovered;
  const slots = new Slots(recovered.discarded, recovered.entries, hardState.votesAgain);
  const covered = snapshot?.index ?? 0;
  invariant(covered >= slots.discarded.index, 'a snapshot must cover the discarded slots');
  // The snapshot may be ahead of the saved decided index. This node's votes in the slots in between may differ from the
  // decided values, so they are discarded.
  if (snapshot !== undefined && hardState.decided < covered) slots.coverThrough(snapshot);
  const commitIndex = Math.max(covered, hardState.decided);
  const memberships = new Memberships({
    index: covered,
    membership: snapshot?.membership ?? checkMembership(founders),
  });
  const state: PaxosState = {
    id,
    settings,
    random: new Random(seed),
    startNumber: hardState.startNumber + 1,
    dataLoss: undefined,
    startNumberDurable: false,
    memberships,
    ...membershipInEffect({ memberships, settings, id }),
    role: 'follower',
    promised: hardState.promised,
    highestSeen: recovered.entries.reduce(
      (highest, { term }) => Math.max(highest, term),
      Math.max(hardState.promised, snapshot?.term ?? 0),
    ),
    leader: undefined,
    slots,
    commitIndex,
    emittedIndex: covered,
    appliedIndex: 0,
    snapshot,
    hardStateChanged: true,
    savedDecided: hardState.decided,
    membershipSave: 0,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    electionTimeout: settings.electionTicks,
    ticks: 0,
    // Treat a restart as if a leader had just been heard from. Before the restart, this node may have answered a leader
    // whose lease depends on that answer.
    ticksSinceLeader: hardState.startNumber === 0 ? settings.electionTicks : 0,
    stalledSave: 0,
    stalledTicks: 0,
    // Each start begins with a different number, so that answers to probes from before a restart are recognized.
    probe: (hardState.startNumber + 1) * 0x100000,
    probed: new Map(),
    yielded: false,
    acknowledgements: new SlotRanges(),
    answerDue: false,
    offered: new Map(),
    learnPause: 0,
    votersKnow: false,
    ledChange: false,
    proposer: blankProposer(),
    progress: new Map(),
    raisePause: 0,
    lease: undefined,
    transfer: undefined,
    uncommittedBytes: 0,
    reads: new ReadBarriers(),
    quorumReads: new QuorumReads(),
    replaced: new Map(),
    outbox: new Outbox(),
  };
  recoverMemberships(state);
  state.role = passiveRole(state);
  resetElectionClock(state);
  if (snapshot !== undefined) state.outbox.addSnapshotWork({ type: 'install', meta: snapshot });
  return state;
}

/** Puts the membership changes into effect that were decided after the snapshot. */
function recoverMemberships(state: PaxosState): void {
  for (let index = (state.snapshot?.index ?? 0) + 1; index <= state.commitIndex; index++) {
    const entry = state.slots.entryAt(index);
    invariant(entry !== undefined, `decided slot ${index} must have been recovered`);
    if (entry.kind === 'membership') state.memberships.append(entry);
  }
  Object.assign(state, membershipInEffect(state));
}
