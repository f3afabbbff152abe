/** What a node reports about itself. */
import type { EngineStatus, Epoch, LogIndex, NodeId, SnapshotMeta } from '@synod/core';
import { copyMembership } from '../calls/proposals.js';
import type { AdmissionStatus } from '../identity/admission.js';
import type { PeerMismatch } from '../identity/peer-identities.js';
import type { NodeLoop, NodeState } from '../loop/node-loop.js';

/** The state of a node at one moment. */
export interface NodeStatus {
  /** Lifecycle state. */
  readonly state: NodeState;
  /** Whether the node should get requests: it is a running member, knows a leader, and has made progress recently. */
  readonly isReady: boolean;
  /**
   * How the node has stopped making progress, if it has: for four seconds, or two election timeouts if that is longer, it
   * has completed no read barrier, or its disk no write.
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
  /** Whether the state was found to differ from that of the other nodes; see {@link ClusterNode.divergence}. */
  readonly diverged: boolean;
  /** The damage because of which the node does not vote until a leader has repaired its log, if any. */
  readonly damage: string | undefined;
  /** Why the latest snapshot failed, if it did. */
  readonly snapshotFailure: string | undefined;
  /** Number of proposals without an outcome. */
  readonly pendingProposals: number;
  /** Number of pending reads. */
  readonly pendingReads: number;
  /** Number of saves in flight. */
  readonly savesInFlight: number;
  /** Peer from which a snapshot is being received. */
  readonly receivingSnapshotFrom: NodeId | undefined;
  /** The founding voters of the cluster. */
  readonly founders: readonly NodeId[];
  /** The epoch of the cluster; `undefined` until a new node has learned it. */
  readonly epoch: Epoch | undefined;
  /** Which peers have accepted or refused the disk of this node. */
  readonly admission: AdmissionStatus;
  /** Peers that differ from this node in their founding members or in a setting that all nodes must share. */
  readonly mismatches: readonly PeerMismatch[];
  /** Peers with an open connection. */
  readonly connected: readonly NodeId[];
}

/** Counters of a node since it was opened. They only increase. */
export interface NodeCounters {
  /** Accepted calls of `propose` and `changeMembership`. */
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
  /** Read barriers requested from the engine. */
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

/** The part of the status that needs neither addresses nor the history of calls. */
export type LoopStatus = Omit<NodeStatus, 'isReady' | 'isRemoved' | 'reason'>;

/** Collects the status from the parts of a node. */
export function statusOf(loop: NodeLoop): LoopStatus {
  const { applier, incarnations } = loop;
  const engine = loop.engine.status();
  const { state } = applier;
  return {
    state: loop.state,
    stall: loop.isRunning ? loop.progress.describe() : undefined,
    explanation: explain(loop, engine.explanation),
    engine: { ...engine, membership: copyMembership(engine.membership) },
    appliedIndex: applier.index,
    applied: applier.isReadable ? { ...state, membership: copyMembership(state.membership) } : undefined,
    diverged: loop.divergence.error !== undefined,
    damage: loop.repair.reason,
    snapshotFailure: loop.taker.failure,
    pendingProposals: loop.proposals.pending,
    pendingReads: loop.reads.pending,
    savesInFlight: loop.savesInFlight,
    receivingSnapshotFrom: loop.receiver.peer,
    founders: incarnations.identity.founders,
    epoch: incarnations.identity.epoch,
    admission: incarnations.admission.status(),
    mismatches: loop.identities.mismatches,
    connected: loop.transport.connected(),
  };
}

/** Collects the counters from the parts of a node. */
export function countersOf(loop: NodeLoop): NodeCounters {
  return {
    ...loop.proposals.counts,
    ...loop.reads.counts,
    ...loop.counts,
    snapshotsSaved: loop.taker.saved,
    snapshotsSent: loop.sender.sent,
    snapshotsReceived: loop.receiver.received,
  };
}

function explain(loop: NodeLoop, ofEngine: string): string {
  const refusal = loop.refusal();
  if (refusal !== undefined) return refusal.message;
  if (loop.storage.space?.isFull === true)
    return `the disk is full: only proposals that free space are accepted; ${ofEngine}`;
  if (loop.applier.isRestoring) return 'the state machine is being restored from a snapshot';
  const { failure } = loop.taker;
  const grows = failure === undefined ? '' : `the log grows because the last snapshot failed: ${failure}; `;
  return grows + ofEngine;
}
