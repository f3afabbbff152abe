/** The events of a node. Events of its engine, storage and transport are delivered in the same stream. */
import type {
  Clock,
  DisconnectCode,
  EngineEvent,
  HelloRefusal,
  LogIndex,
  LogPosition,
  NodeId,
} from '@synod/core';
import { guarded, parseFunction } from '@synod/core/toolkit';
import type { PlatformEvent } from './platform.js';

/** An event of the node itself. */
export type RuntimeEvent =
  /** A write became durable. */
  | {
      readonly type: 'saved';
      /** Sequence number of the write. */
      readonly sequence: number;
      /** Number of entries in it. */
      readonly entries: number;
      /** Time from the request until the write was durable, in milliseconds. */
      readonly durationMs: number;
    }
  /** The state machine applied the entries `from` to `to`, both included. */
  | { readonly type: 'applied'; readonly from: LogIndex; readonly to: LogIndex }
  /** A snapshot of the state machine was started. */
  | { readonly type: 'snapshotStarted'; readonly at: LogPosition }
  /** The snapshot is durable. */
  | { readonly type: 'snapshotSaved'; readonly at: LogPosition; readonly bytes: number }
  /** The snapshot was abandoned. */
  | { readonly type: 'snapshotAbandoned'; readonly at: LogPosition; readonly reason: string }
  /**
   * The snapshot could not be taken or stored. The log is kept and grows until a later snapshot succeeds. The next
   * attempt is made after 0.1 s, and the delay doubles with each further failure, up to 10 s.
   */
  | {
      readonly type: 'snapshotFailed';
      readonly at: LogPosition;
      readonly reason: string;
      readonly cause: unknown;
    }
  /** The state machine was restored from a snapshot. */
  | { readonly type: 'snapshotRestored'; readonly at: LogPosition; readonly bytes: number }
  /** The transfer of a stored snapshot to a peer was started. */
  | {
      readonly type: 'snapshotSendStarted';
      readonly peer: NodeId;
      readonly at: LogPosition;
      readonly bytes: number;
    }
  /** The peer already has the first `offset` bytes, so the transfer continues after them. */
  | { readonly type: 'snapshotSendResumed'; readonly peer: NodeId; readonly offset: number }
  /** The transfer ended: the snapshot is durable at the peer, or the transfer was abandoned. */
  | {
      readonly type: 'snapshotSendEnded';
      readonly peer: NodeId;
      readonly delivered: boolean;
      readonly reason: string;
    }
  /** A transfer of a snapshot from a peer was started. */
  | {
      readonly type: 'snapshotReceiveStarted';
      readonly peer: NodeId;
      readonly at: LogPosition;
      readonly bytes: number;
    }
  /** The transfer ended: the snapshot is durable here, or the transfer was abandoned. */
  | {
      readonly type: 'snapshotReceiveEnded';
      readonly peer: NodeId;
      readonly complete: boolean;
      readonly reason: string;
    }
  /**
   * Replicas have different states at the same index. This needs the attention of an operator. `differing` lists the
   * replicas that differ from the majority. With `isDisputed` there is none, and it lists all that were compared. A replica that finds itself in
   * this list refuses further reads and proposals, and has recorded this durably before it emits the event.
   */
  | {
      readonly type: 'stateDiverged';
      readonly index: LogIndex;
      readonly differing: readonly NodeId[];
      readonly isDisputed?: boolean;
    }
  /** The state of this replica no longer counts as diverged, so it answers again. */
  | { readonly type: 'stateRepaired' }
  /** The disk of this node is full. Proposals are refused here until there is space again. */
  | { readonly type: 'storageFull' }
  /** There is disk space again. */
  | { readonly type: 'storageHasSpace' }
  /** A payload from a peer was dropped. */
  | { readonly type: 'payloadDropped'; readonly peer: NodeId; readonly reason: string }
  /** A connection to a peer was opened. */
  | { readonly type: 'peerUp'; readonly peer: NodeId }
  /** The connection to a peer was lost. */
  | {
      readonly type: 'peerDown';
      readonly peer: NodeId;
      readonly reason: string;
      readonly code?: DisconnectCode | undefined;
    }
  /**
   * A peer has recorded this founder's incarnation, the random id of its storage. So far `acceptances` other founders
   * have done so. `needed` of them are required before this node is admitted to the cluster.
   */
  | {
      readonly type: 'acceptedByPeer';
      readonly peer: NodeId;
      readonly acceptances: number;
      readonly needed: number;
    }
  /** This node has durably recorded its admission and takes part in consensus from now on. */
  | { readonly type: 'admitted' }
  /**
   * This node has corrected its record of a peer's incarnation. Typically, the record was made while the peer ran on an
   * empty disk, and the peer is now back on its original disk.
   */
  | { readonly type: 'incarnationCorrected'; readonly peer: NodeId }
  /** The list of voters in this node's configuration has not taken effect yet. Emitted when `reason` changes. */
  | { readonly type: 'wantedVotersWait'; readonly waitsFor: readonly NodeId[]; readonly reason: string }
  /** The configured list of voters has taken effect. Nodes that are no longer listed can be stopped. */
  | { readonly type: 'wantedVotersDone'; readonly voters: readonly NodeId[] }
  /** A peer refused this node. */
  | { readonly type: 'refusedByPeer'; readonly peer: NodeId; readonly refusal: HelloRefusal }
  /** This node refused a peer. */
  | { readonly type: 'peerRefused'; readonly peer: NodeId; readonly refusal: HelloRefusal }
  /** The node stopped after an error that made it unsafe to continue. */
  | { readonly type: 'failed'; readonly reason: string; readonly cause: unknown }
  /** The node was closed. */
  | { readonly type: 'closed' };

/**
 * `waiting` is emitted when the node has been waiting for some seconds, for example for a leader, and again whenever
 * the reason changes in more than its digits. `waitingEnded` follows when the wait is over.
 */
export type WaitingEvent = {
  /** Whether the node still waits. */
  readonly type: 'waiting' | 'waitingEnded';
  /** What the node waits for; absent when it no longer waits. */
  readonly reason?: string;
  /** The reason, as a line for a log. */
  readonly message: string;
};

/** An event of a node, its engine, its storage or its transport, with its time. */
export interface NodeEvent {
  /** Time of the event, on the platform's clock. */
  readonly atMs: number;
  /** The node. */
  readonly node: NodeId;
  /** What happened. */
  readonly event: EngineEvent | RuntimeEvent | PlatformEvent | WaitingEvent;
}

/** The types of the events that every batch of writes or reads causes. */
const progressTypes = new Set(['entriesAppended', 'saved', 'commitAdvanced', 'applied', 'readConfirmed']);

type Subscription = (event: NodeEvent) => void;

/** Passes the events of one node to listeners. Errors thrown by listeners do not affect the node. */
export class EventStream {
  readonly #node: NodeId;
  readonly #clock: Clock;
  readonly #subscriptions = { others: new Set<Subscription>(), progress: new Set<Subscription>() };

  constructor(node: NodeId, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Subscribes to the events in `progressTypes` or, by default, to all others. Returns an unsubscribe function. */
  subscribe(listener: (event: NodeEvent) => void, kind: 'progress' | 'others' = 'others'): () => void {
    parseFunction(listener, 'listener');
    const subscription = guarded(`an event listener of ${this.#node}`, listener);
    this.#subscriptions[kind].add(subscription);
    return () => void this.#subscriptions[kind].delete(subscription);
  }

  /** Passes an event to the listeners of its kind. */
  emit(event: NodeEvent['event']): void {
    const subscriptions = this.#subscriptions[progressTypes.has(event.type) ? 'progress' : 'others'];
    if (subscriptions.size === 0) return;
    const stamped = { atMs: this.#clock.now(), node: this.#node, event };
    for (const subscription of subscriptions) subscription(stamped);
  }
}
