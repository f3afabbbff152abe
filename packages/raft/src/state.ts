/**
 * The complete state of one Raft node, and the changes that every role makes to it: adopting a term, changing role,
 * reporting events. The rest of this package consists of functions that operate on this state.
 */

import {
  type DurableWrite,
  type EngineEvent,
  type LogIndex,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type ProposalId,
  type Role,
  type Term,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import {
  demandSavedFounders,
  type EngineState,
  endTransfer,
  type FollowerReader,
  hasTakenPart,
  initialState,
  leaseTicksToSave,
  refuseRead,
  resetElectionClock,
  resolveStart,
} from '@synod/engine-parts';
import { blankHardState, decodeHardState, writeHardState } from './hard-state.js';
import { RaftLog } from './log.js';
import type { RaftMessage } from './messages.js';
import type { RaftOptions } from './options.js';
import { Followers, Progress } from './progress.js';
import { ownOptionNames, type RaftSettings, resolveOptions } from './settings.js';

/** The complete state of a Raft node. */
export interface RaftState extends EngineState<RaftMessage> {
  settings: RaftSettings;
  quorum: MajorityQuorum;
  term: Term;
  votedFor: NodeId | undefined;
  readonly log: RaftLog;
  /** Commit index in the last saved hard state. */
  savedCommit: LogIndex;
  /** Log index of a committed membership that excludes this node, as reported by a voter; 0 if none was reported. */
  notMemberAt: LogIndex;
  /** Votes of the current campaign. */
  votes: Map<NodeId, boolean>;
  /** The leader's replication state of each follower; empty on other nodes. */
  progress: Followers;
  /**
   * Number of followers added since this leader's election. Each gets the next number as its `session`, which lets the
   * leader ignore answers from before a follower was removed and added again.
   */
  sessions: number;
  /** The proposal to answer when the current joint membership change completes. */
  changeProposal: ProposalId | undefined;
  /**
   * Whether the state machine is damaged and waits for a snapshot from the leader. Until then no entries are applied.
   */
  snapshotWanted: boolean;
}

/** Creates the state of a node from its options and its recovered storage. */
export function createState(options: RaftOptions): RaftState {
  const start = resolveStart(options, ownOptionNames);
  const { id, recovered } = start;
  const settings = resolveOptions(options);
  const hardState = recovered.hardState === undefined ? blankHardState : decodeHardState(recovered.hardState);
  if (hasTakenPart(recovered, hardState.term))
    demandSavedFounders(id, hardState.foundersFingerprint, start.membership);
  const snapshot = recovered.snapshot;
  const log = new RaftLog(recovered.discarded, recovered.entries);
  if (snapshot !== undefined) {
    // A crash after saving a leader's snapshot, but before replacing the log, leaves the old log beside the new
    // snapshot. Finish replacing the log now.
    if (!log.matches(snapshot)) log.reset({ index: snapshot.index, term: snapshot.term });
  }
  const covered = snapshot?.index ?? 0;
  const commitIndex = Math.max(covered, hardState.commitIndex);
  invariant(commitIndex <= log.lastIndex, `recovered commit index ${commitIndex} must be within the log`);
  const shared = initialState<RaftMessage>(start, settings, hardState);
  const { memberships } = shared;
  for (let index = covered + 1; index <= log.lastIndex; index++) {
    const entry = log.entryAt(index);
    if (entry?.kind === 'membership') memberships.append(entry);
  }
  const { membership } = memberships.latest;
  const knownTerm = Math.max(hardState.term, log.lastTerm);
  const term = recovered.damage === undefined ? knownTerm : Math.max(knownTerm, recovered.damage.term) + 1;
  const state: RaftState = {
    ...shared,
    settings,
    membership,
    quorum: new MajorityQuorum(membership),
    peers: peersIn(membership, id),
    term,
    votedFor: hardState.term === term ? hardState.votedFor : undefined,
    log,
    commitIndex,
    savedCommit: hardState.commitIndex,
    notMemberAt: 0,
    votes: new Map(),
    progress: new Followers(),
    sessions: 0,
    changeProposal: undefined,
    snapshotWanted: false,
  };
  state.role = passiveRole(state);
  resetElectionClock(state);
  return state;
}

/**
 * Returns the next durable write, or `undefined` when nothing changed. It holds at most `saveBytesMax` bytes of
 * entries, but at least one entry. The saved commit index never exceeds the last saved entry, because a restart
 * requires the log to contain all entries up to the commit index.
 */
export function takeSave(state: RaftState): DurableWrite | undefined {
  const { log } = state;
  if (!hasUnsaved(state)) return undefined;
  const through = log.savedThrough(state.settings.saveBytesMax);
  const commitIndex = Math.min(state.commitIndex, through);
  if (!state.hardStateChanged && commitIndex <= state.savedCommit) return log.takeUnsaved(undefined, through);
  state.hardStateChanged = false;
  state.savedCommit = commitIndex;
  const { term, votedFor, startNumber, foundersFingerprint } = state;
  return log.takeUnsaved(
    writeHardState(term, votedFor, commitIndex, startNumber, foundersFingerprint, leaseTicksToSave(state)),
    through,
  );
}

/** Whether there are changes that are not part of a save yet. */
export function hasUnsaved({ hardStateChanged, log }: RaftState): boolean {
  return hardStateChanged || log.hasUnsaved();
}

function peersIn({ members, outgoingVoters }: Membership, id: NodeId): readonly NodeId[] {
  const all = new Set([...members.map((member) => member.id), ...outgoingVoters]);
  all.delete(id);
  return [...all];
}

/** Puts the latest membership of the log into effect: quorum, peers and this node's role change together (§6). */
export function applyLatestMembership(state: RaftState, reason: string): void {
  const { index, membership } = state.memberships.latest;
  state.membership = membership;
  state.quorum = new MajorityQuorum(membership);
  state.peers = peersIn(membership, state.id);
  report(state, { type: 'membershipChanged', membership, index, reason });
  if (state.role === 'leader') {
    state.lease?.restart();
    state.reads.restart();
    for (const peer of state.peers) {
      if (!state.progress.has(peer))
        state.progress.add(new Progress(peer, state.log.lastIndex, ++state.sessions));
    }
  } else if (state.role !== passiveRole(state)) {
    const campaigns = state.role === 'candidate' || state.role === 'pre-candidate';
    if (!campaigns || !mayLead(state)) changeRole(state, passiveRole(state), reason);
  }
}

/** Returns the role of the node while it neither leads nor campaigns. */
function passiveRole(state: RaftState): Role {
  return mayLead(state) ? 'follower' : 'learner';
}

/**
 * Whether this node may campaign. Every voter may campaign. A removed voter may also campaign until it knows that its
 * removal is committed. It might be the only node that has the new membership entry, and so the only one that can win
 * an election (dissertation §4.2.2). A removed voter does not count its own vote.
 */
export function mayLead({ id, quorum, memberships, commitIndex }: RaftState): boolean {
  if (quorum.isVoter(id)) return true;
  const { latest, previous } = memberships;
  return latest.index > commitIndex && previous !== undefined && new MajorityQuorum(previous).isVoter(id);
}

/**
 * Returns whether a voter has reported a committed membership that excludes this node. If so, campaigning is pointless:
 * either this node lacks that committed entry and cannot win, or it has the entry and is not a voter. The report no
 * longer counts once this node has a later membership.
 */
export function wasRemoved({ notMemberAt, memberships }: RaftState): boolean {
  return notMemberAt > 0 && notMemberAt >= memberships.latest.index;
}

/** Handles the commit of the current membership: a node that is no longer a voter stops campaigning. */
export function stopCampaigningIfRemoved(state: RaftState): void {
  if (state.role === 'follower' && !mayLead(state))
    changeRole(state, 'learner', 'this node is not a voter in the newly committed membership');
}

/** Reports an event. */
export function report(state: RaftState, event: EngineEvent): void {
  state.outbox.report(event);
}

/** Ignores a message and reports the reason. */
export function ignore(state: RaftState, message: RaftMessage, reason: string): void {
  report(state, { type: 'messageIgnored', from: message.from, message: message.type, reason });
}

/**
 * Stops this node's participation: its disk has lost data that it had acknowledged, most likely because an older copy
 * of its directory was restored. Votes may be lost as well, so the node must neither vote nor acknowledge again.
 */
export function haltForDataLoss(state: RaftState, reason: string): void {
  if (state.dataLoss !== undefined) return;
  state.dataLoss = reason;
  report(state, { type: 'dataLossFound', reason });
  becomeFollower(state, undefined, reason);
}

/** Adopts a higher term, and clears the vote and the leader of the old one (§5.1). */
export function adoptTerm(state: RaftState, term: Term, reason: string): void {
  invariant(term > state.term, 'a new term must be higher than the current term');
  report(state, { type: 'termChanged', from: state.term, to: term, reason });
  state.term = term;
  state.votedFor = undefined;
  state.hardStateChanged = true;
  // The request was for the state of the old leader. The state of the next one may be the damaged one.
  state.snapshotWanted = false;
  becomeFollower(state, undefined, reason);
}

/** Becomes a follower or learner. The leader may still be unknown. */
export function becomeFollower(state: RaftState, leader: NodeId | undefined, reason: string): void {
  changeRole(state, passiveRole(state), reason);
  setLeader(state, leader);
}

/** Changes the role. State that belongs to the old role is discarded, and reads that depended on it are refused. */
export function changeRole(state: RaftState, role: Role, reason: string): void {
  const isOther = role !== state.role;
  if (isOther) {
    report(state, { type: 'roleChanged', from: state.role, to: role, term: state.term, reason });
  }
  if (state.role === 'leader' && role !== 'leader') {
    endTransfer(state, false, reason);
    refuseUnfinishedChange(state, reason);
    for (const reader of state.reads.takeLeaderReads()) {
      if (reader.type === 'follower') answerFollower(state, reader, undefined);
      else refuseRead(state, reader.context, 'this node lost its leadership before the read was confirmed');
    }
  }
  state.role = role;
  if (role === 'leader') state.snapshotWanted = false;
  state.votes.clear();
  state.progress.clear();
  state.sessions = 0;
  state.lease = undefined;
  state.uncommittedBytes = 0;
  state.heartbeatElapsed = 0;
  // A higher term alone does not reset a follower's election timer. Only a message from the leader or a granted vote
  // does (figure 2).
  if (isOther) resetElectionClock(state);
}

/**
 * Reports an unknown outcome for an unfinished joint consensus change: the next leader completes or drops the change.
 */
function refuseUnfinishedChange(state: RaftState, reason: string): void {
  const proposal = state.changeProposal;
  if (proposal === undefined) return;
  state.changeProposal = undefined;
  state.outbox.refuse({
    subject: { type: 'proposal', proposal },
    code: 'OUTCOME_UNKNOWN',
    effect: 'unknown',
    reason: `this node lost its leadership during the change (${reason}): the next leader completes or drops the change`,
  });
}

/** Sets the leader of the current term. Reads that were forwarded to another leader are refused. */
export function setLeader(state: RaftState, leader: NodeId | undefined): void {
  if (leader !== undefined) state.electionBackoff = 1;
  if (state.leader === leader) return;
  state.leader = leader;
  report(state, { type: 'leaderChanged', leader, term: state.term });
  for (const context of state.reads.takeForwarded()) {
    refuseRead(state, context, 'the leader changed before the read was confirmed');
  }
}

/** Answers a follower's read request with a read index, or with `undefined` if this node cannot confirm one. */
export function answerFollower(state: RaftState, reader: FollowerReader, index: LogIndex | undefined): void {
  const { startNumber, request } = reader;
  state.outbox.send({
    from: state.id,
    to: reader.id,
    type: 'readAnswer',
    term: state.term,
    startNumber,
    request,
    index,
  });
}
