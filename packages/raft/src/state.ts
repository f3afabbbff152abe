/**
 * The complete state of one Raft node, and the changes that every role makes to it: adopting a term, changing role,
 * reporting events. The rest of this package consists of functions that operate on this state.
 */

import {
  checkMembership,
  type DurableWrite,
  type EngineEvent,
  type LogIndex,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type ProposalId,
  Random,
  type Role,
  type SnapshotMeta,
  type Term,
} from '@synod/core';
import {
  endTransfer,
  type FollowerReader,
  type Lease,
  Memberships,
  Outbox,
  ReadBarriers,
  refuseRead,
  resetElectionClock,
  resolveStart,
  type Transfer,
} from '@synod/core/engine-parts';
import { invariant } from '@synod/core/toolkit';
import { blankHardState, decodeHardState, writeHardState } from './hard-state.js';
import { RaftLog } from './log.js';
import type { RaftMessage } from './messages.js';
import { ownOptionNames, type RaftOptions, type RaftSettings, resolveOptions } from './options.js';
import { Followers, Progress } from './progress.js';

/**
 * A proposal of this node whose entry was truncated from its log. Another node may still have the entry and commit it.
 */
export interface DroppedProposal {
  readonly term: Term;
  readonly proposal: ProposalId;
}

/** The complete state of a Raft node. */
export interface RaftState {
  readonly id: NodeId;
  settings: RaftSettings;
  readonly random: Random;
  readonly startNumber: number;
  /** Why this node no longer takes part in the protocol: its log contradicts what it has acknowledged. */
  dataLoss: string | undefined;
  /** Whether `startNumber` is durable. Only then may messages contain it. */
  startNumberDurable: boolean;
  readonly memberships: Memberships;
  membership: Membership;
  quorum: MajorityQuorum;
  /** All other members: voters, outgoing voters and learners. */
  peers: readonly NodeId[];
  role: Role;
  term: Term;
  votedFor: NodeId | undefined;
  leader: NodeId | undefined;
  readonly log: RaftLog;
  commitIndex: LogIndex;
  /** Last index up to which committed entries were passed to the runtime. */
  emittedIndex: LogIndex;
  appliedIndex: LogIndex;
  snapshot: SnapshotMeta | undefined;
  /** Whether the term, vote or start number changed since the last save. */
  hardStateChanged: boolean;
  /** Commit index in the last saved hard state. */
  savedCommit: LogIndex;
  /** Ticks since the election timer was last reset. */
  electionElapsed: number;
  heartbeatElapsed: number;
  /**
   * Current election timeout in ticks. It is drawn at random whenever the timer is reset, from `electionTicks` to twice
   * that. Nodes with a lower priority wait longer.
   */
  electionTimeout: number;
  /** Ticks since the engine was started, including missed ones. */
  ticks: number;
  /** Ticks since the last message from a leader of any term, capped at `electionTicks`. */
  ticksSinceLeader: number;
  /**
   * Sequence number of the oldest pending save at the last tick; `stalledTicks` is the number of ticks for which that
   * save has been the oldest.
   */
  stalledSave: number;
  stalledTicks: number;
  /** Log index of a committed membership that excludes this node, as reported by a voter; 0 if none was reported. */
  notMemberAt: LogIndex;
  /** Votes of the current campaign. */
  votes: Map<NodeId, boolean>;
  /** The leader's replication state of each follower; empty on other nodes. */
  progress: Followers;
  /** Number of replication sessions that this leader has started for members added since its election. */
  sessions: number;
  /** The leader's lease; `undefined` on other nodes and when leases are off. */
  lease: Lease | undefined;
  transfer: Transfer | undefined;
  /** The proposal to answer when the current joint membership change completes. */
  changeProposal: ProposalId | undefined;
  /** Bytes of this leader's uncommitted commands. */
  uncommittedBytes: number;
  reads: ReadBarriers;
  /**
   * Whether the state machine is damaged and waits for a snapshot from the leader. Until then no entries are applied.
   */
  snapshotWanted: boolean;
  /** This node's proposals whose entries were truncated, by index. */
  dropped: Map<LogIndex, DroppedProposal>;
  readonly outbox: Outbox<RaftMessage>;
}

/** Creates the state of a node from its options and its recovered storage. */
export function createState(options: RaftOptions): RaftState {
  const { id, seed, recovered, membership: founders } = resolveStart(options, ownOptionNames);
  const settings = resolveOptions(options);
  const hardState = recovered.hardState === undefined ? blankHardState : decodeHardState(recovered.hardState);
  const snapshot = recovered.snapshot;
  const log = new RaftLog(recovered.discarded, recovered.entries);
  if (snapshot === undefined) {
    invariant(log.discarded.index === 0, 'a snapshot must cover the discarded prefix of the log');
  } else {
    invariant(
      snapshot.index >= log.discarded.index,
      'the newest snapshot must cover the discarded prefix of the log',
    );
    // A crash after saving a leader's snapshot, but before replacing the log, leaves the old log beside the new
    // snapshot.
    if (!log.matches(snapshot)) log.reset({ index: snapshot.index, term: snapshot.term });
  }
  const covered = snapshot?.index ?? 0;
  const commitIndex = Math.max(covered, hardState.commitIndex);
  invariant(commitIndex <= log.lastIndex, `recovered commit index ${commitIndex} must be within the log`);
  const memberships = new Memberships({
    index: covered,
    membership: snapshot?.membership ?? checkMembership(founders),
  });
  for (let index = covered + 1; index <= log.lastIndex; index++) {
    const entry = log.entryAt(index);
    if (entry?.kind === 'membership') memberships.append(entry);
  }
  const { membership } = memberships.latest;
  const state: RaftState = {
    id,
    settings,
    random: new Random(seed),
    startNumber: hardState.startNumber + 1,
    dataLoss: undefined,
    startNumberDurable: false,
    memberships,
    membership,
    quorum: new MajorityQuorum(membership),
    peers: peersIn(membership, id),
    role: 'follower',
    term: Math.max(hardState.term, log.lastTerm),
    votedFor: hardState.term >= log.lastTerm ? hardState.votedFor : undefined,
    leader: undefined,
    log,
    commitIndex,
    emittedIndex: covered,
    appliedIndex: 0,
    snapshot,
    hardStateChanged: true,
    savedCommit: hardState.commitIndex,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    electionTimeout: settings.electionTicks,
    ticks: 0,
    // Treat a restart as if a leader had just been heard from. Before the restart, this node may have answered a leader
    // whose lease depends on that answer.
    ticksSinceLeader: hardState.startNumber === 0 ? settings.electionTicks : 0,
    stalledSave: 0,
    stalledTicks: 0,
    notMemberAt: 0,
    votes: new Map(),
    progress: new Followers(),
    sessions: 0,
    lease: undefined,
    transfer: undefined,
    changeProposal: undefined,
    uncommittedBytes: 0,
    reads: new ReadBarriers(),
    snapshotWanted: false,
    dropped: new Map(),
    outbox: new Outbox(),
  };
  state.role = passiveRole(state);
  resetElectionClock(state);
  if (snapshot !== undefined) state.outbox.addSnapshotWork({ type: 'install', meta: snapshot });
  return state;
}

/**
 * Returns the next durable write, or `undefined` when nothing changed. It holds at most `saveBytesMax` bytes of
 * entries, but at least one entry. The saved commit index never exceeds the last saved entry, because a restart
 * requires the log to contain all entries up to the commit index.
 */
export function takeSave(state: RaftState): DurableWrite | undefined {
  const { log } = state;
  if (!state.hardStateChanged && !log.hasUnsaved()) return undefined;
  const through = log.savedThrough(state.settings.saveBytesMax);
  const commitIndex = Math.min(state.commitIndex, through);
  if (!state.hardStateChanged && commitIndex <= state.savedCommit) return log.takeUnsaved(undefined, through);
  state.hardStateChanged = false;
  state.savedCommit = commitIndex;
  return log.takeUnsaved(writeHardState(state.term, state.votedFor, commitIndex, state.startNumber), through);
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
 * removal is committed. The removed voter might be the only node that has the membership entry and can commit it
 * (dissertation §4.2.2). Its own vote does not count then.
 */
export function mayLead({ id, quorum, memberships, commitIndex }: RaftState): boolean {
  if (quorum.isVoter(id)) return true;
  const { latest, previous } = memberships;
  return latest.index > commitIndex && previous !== undefined && new MajorityQuorum(previous).isVoter(id);
}

/**
 * Returns whether a voter has reported a committed membership that excludes this node. If so, this node need not
 * campaign. If its log lacks that membership entry, the log is too old to win an election. If its log has the entry,
 * the node is not a voter.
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
  if (state.leader === leader) return;
  state.leader = leader;
  report(state, { type: 'leaderChanged', leader, term: state.term });
  for (const context of state.reads.takeForwarded()) {
    refuseRead(state, context, 'the leader changed before the read was confirmed');
  }
}

/** Answers a follower's read request with a read barrier, or with `undefined` if this node cannot confirm one. */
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
