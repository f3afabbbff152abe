/** What a node reports about itself. */

import type { EngineStatus, Epoch, LogIndex, NodeId, NodeStorage, SnapshotMeta } from '@synod/core';
import { copyMembership } from '@synod/core/toolkit';
import type { Platform } from '../contracts/platform.js';
import type { AdmissionStatus } from '../identity/admission.js';
import { founderProblem, nextVoterCount } from '../identity/founder-options.js';
import type { PeerMismatch } from '../identity/peer-identities.js';
import type { WantedVotersStatus } from '../identity/wanted-voters.js';
import type { NodeParts } from '../loop/node-parts.js';
import type { NodeState } from '../shared-parts/lifecycle.js';

/** Something that a node refuses, because it could lead to a second cluster. */
export interface ClusterRisk {
  /** The kind of the risk. */
  readonly code: 'RECOVERY_REFUSED' | 'EPOCH_ENDED' | 'SEED_MISMATCH' | 'PEERS_INCOMPLETE';
  /** What the node has found, and what to do. */
  readonly message: string;
}

/** The state of a node at one moment. */
export interface NodeStatus {
  /** Lifecycle state. */
  readonly state: NodeState;
  /** Whether the node should get requests: it is a running member, knows a leader, and has made progress recently. */
  readonly isReady: boolean;
  /**
   * Why the node is stalled; `undefined` if it is not. A node is stalled after four seconds (or two election timeouts,
   * if longer) in which it could not confirm a linearizable read, or in which its disk completed none of its pending
   * writes. A full disk can also stall it. Having no leader does not count as a stall.
   */
  readonly stall: string | undefined;
  /** Whether the node knows that its removal from the cluster is complete. */
  readonly isRemoved: boolean;
  /** Why the node has failed, what it waits for, or which peers it cannot work with; `undefined` if all is well. */
  readonly reason: string | undefined;
  /** One sentence about what the node is doing, also if all is well. */
  readonly explanation: string;
  /** Status of the engine. */
  readonly engine: EngineStatus;
  /** Index of the last entry that the state machine has applied. */
  readonly appliedIndex: LogIndex;
  /**
   * Metadata that a snapshot of the state machine would have if it were taken now. A backup needs this metadata when
   * copying the state inside the query function of a read. Absent while a snapshot is being restored.
   */
  readonly applied: SnapshotMeta | undefined;
  /** Whether the state was found to differ from that of the other nodes. Calls are then refused until it is repaired. */
  readonly diverged: boolean;
  /** Set in addition to `diverged` if no majority agrees, so that this node's state may be the correct one. */
  readonly disputed?: true;
  /** Describes the damage to the node's log, if any. The node does not vote until a leader has repaired the log. */
  readonly damage: string | undefined;
  /** Why the latest snapshot failed, if it did. */
  readonly snapshotFailure: string | undefined;
  /** Number of proposals without an outcome. */
  readonly pendingProposals: number;
  /** Number of pending reads. */
  readonly pendingReads: number;
  /** Number of writes to the log that are not durable yet. */
  readonly savesInFlight: number;
  /** Peer from which a snapshot is being received. */
  readonly receivingSnapshotFrom: NodeId | undefined;
  /** The founding voters of the cluster; none until an empty node has found its cluster. */
  readonly founders: readonly NodeId[];
  /** Whether the list of voters in this node's `peers` option has taken effect; `undefined` without such a list. */
  readonly wantedVoters: WantedVotersStatus | undefined;
  /** Id of the cluster's history, which changes at a restore or recovery; `undefined` until a new node learns it. */
  readonly epoch: Epoch | undefined;
  /** Which peers have accepted or refused this node's storage. Peers refuse a node whose disk was wiped or replaced. */
  readonly admission: AdmissionStatus;
  /** Peers that differ from this node in their founding members or in a setting that all nodes must share. */
  readonly mismatches: readonly PeerMismatch[];
  /** What the node refuses in order to prevent a second cluster. Absent if there is nothing. */
  readonly risk?: ClusterRisk;
  /** Peers with an open connection. */
  readonly connected: readonly NodeId[];
}

/** Counters of a node since it was opened. They only increase. */
export interface NodeCounters {
  /** Accepted proposals of commands and of member changes. */
  readonly proposals: number;
  /**
   * Proposals that were refused because of a limit or a full disk, or that were accepted and then ended with an error.
   */
  readonly proposalsFailed: number;
  /**
   * Batches in which proposals were passed to the engine. The average batch has `proposals / proposalBatches`
   * proposals.
   */
  readonly proposalBatches: number;
  /** Accepted calls of `read`. */
  readonly reads: number;
  /** Read barriers requested from the engine. A barrier lets a batch of reads see all writes committed before it. */
  readonly readBarriers: number;
  /** Calls of `readBounded` that were answered from the local state, without a barrier. */
  readonly boundedReadsLocal: number;
  /** Durable writes. */
  readonly saves: number;
  /** Entries in these writes. */
  readonly entriesSaved: number;
  /** Engine messages received. */
  readonly messagesReceived: number;
  /** Payloads from peers that were dropped. */
  readonly payloadsDropped: number;
  /** Snapshots of the state machine that became durable. */
  readonly snapshotsSaved: number;
  /** Snapshots that became durable at a peer. */
  readonly snapshotsSent: number;
  /** Snapshots from peers that became durable here. */
  readonly snapshotsReceived: number;
}

/** The fields of the status that `statusOf` can collect from the node's parts. The node adds the other three. */
export type LoopStatus = Omit<NodeStatus, 'isReady' | 'isRemoved' | 'reason'>;

/** Collects the status from the parts of a node. */
export function statusOf(parts: NodeParts, { storage, transport }: Platform): LoopStatus {
  const { applied, incarnations } = parts;
  const engine = parts.driver.status();
  const { state } = applied;
  const risk = riskOf(parts);
  return {
    state: parts.lifecycle.state,
    stall: parts.lifecycle.isRunning ? parts.progress.describe() : undefined,
    explanation: explain(parts, storage, engine.explanation),
    engine: {
      ...engine,
      membership: copyMembership(engine.membership),
      ...(engine.appliedMembership && { appliedMembership: copyMembership(engine.appliedMembership) }),
    },
    appliedIndex: applied.index,
    applied: applied.isReadable ? { ...state, membership: copyMembership(state.membership) } : undefined,
    diverged: parts.applied.divergence !== undefined,
    ...(parts.divergence.isDisputed && { disputed: true }),
    damage: parts.repair.reason,
    snapshotFailure: parts.taker.failure,
    pendingProposals: parts.proposals.pending,
    pendingReads: parts.reads.pending,
    savesInFlight: parts.saves.inFlight.size,
    receivingSnapshotFrom: parts.receiver.peer,
    founders: incarnations.search === undefined ? incarnations.identity.founders : [],
    wantedVoters: parts.wanted.status(),
    epoch: incarnations.identity.epoch,
    admission: incarnations.admission.status(),
    mismatches: parts.identities.mismatches,
    ...(risk && { risk }),
    connected: transport.connected(),
  };
}

/** Collects the counters from the parts of a node. */
export function countersOf(
  parts: NodeParts,
  ofPayloads: Pick<NodeCounters, 'messagesReceived' | 'payloadsDropped'>,
): NodeCounters {
  return {
    ...parts.proposals.counts,
    ...parts.reads.counts,
    saves: parts.saves.completed,
    entriesSaved: parts.saves.entries,
    ...ofPayloads,
    snapshotsSaved: parts.taker.saved,
    snapshotsSent: parts.sender.sent,
    snapshotsReceived: parts.receiver.received,
  };
}

function riskOf({
  incarnations,
  identities,
  driver,
  wanted,
  foundingSize,
}: NodeParts): ClusterRisk | undefined {
  const { code, message = '' } = incarnations.loss ?? {};
  if (code === 'RECOVERY_REFUSED' || code === 'EPOCH_ENDED') return { code, message };
  const { seedProblem } = identities;
  if (seedProblem !== undefined) return { code: 'SEED_MISMATCH', message: seedProblem };
  // During a deploy of another list, the voters are about to become those of the list.
  if (!incarnations.admission.isFounder || wanted.isWaiting) return undefined;
  const problem = founderProblem(
    incarnations.identity.id,
    foundingSize,
    nextVoterCount(driver.members.membership),
  );
  return problem === undefined ? undefined : { code: 'PEERS_INCOMPLETE', message: problem };
}

function explain(parts: NodeParts, storage: NodeStorage, ofEngine: string): string {
  const refusal = parts.calls.refusal();
  if (refusal !== undefined) return refusal.message;
  if (storage.space?.isFull === true)
    return `the disk is full: only proposals that free space are accepted; ${ofEngine}`;
  if (parts.applied.isRestoring) return 'the state machine is being restored from a snapshot';
  const { failure } = parts.taker;
  const grows = failure === undefined ? '' : `the log grows because the last snapshot failed: ${failure}; `;
  return grows + ofEngine;
}
