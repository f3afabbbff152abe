/**
 * Events of the runtime. They are delivered in the same stream as the engine's events, each with its time, node and
 * group.
 */

import { inspect } from 'node:util';
import type { Clock, EngineEvent, HelloRefusal, LogIndex, LogPosition, NodeId } from '@synod/core';
import { describeAsyncValue, parseFunction } from '@synod/core/toolkit';

/** Event of the runtime. */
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
  /** A command was skipped because of the option `skipCommands`. */
  | { readonly type: 'commandSkipped'; readonly at: LogPosition; readonly bytes: number }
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
   * replicas that differ from the majority, or from the leader if there is no majority. A replica that finds itself in
   * this list refuses further reads and proposals, and has recorded this durably before it emits the event.
   */
  | { readonly type: 'stateDiverged'; readonly index: LogIndex; readonly differing: readonly NodeId[] }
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
  | { readonly type: 'peerDown'; readonly peer: NodeId; readonly reason: string }
  /**
   * A peer has recorded this node's incarnation. So far `acceptances` peers have done so, and `needed` are required.
   */
  | {
      readonly type: 'acceptedByPeer';
      readonly peer: NodeId;
      readonly acceptances: number;
      readonly needed: number;
    }
  /** This node has durably recorded its admission and takes part in consensus from now on. */
  | { readonly type: 'admitted' }
  /** This node had recorded a peer's empty disk, and has now recorded the peer's original disk instead. */
  | { readonly type: 'incarnationCorrected'; readonly peer: NodeId }
  /** A peer refused this node. */
  | { readonly type: 'refusedByPeer'; readonly peer: NodeId; readonly refusal: HelloRefusal }
  /** This node refused a peer. */
  | { readonly type: 'peerRefused'; readonly peer: NodeId; readonly refusal: HelloRefusal }
  /** The replica or the whole host stopped after an error that made it unsafe to continue. */
  | { readonly type: 'failed'; readonly reason: string; readonly cause: unknown }
  /** The replica or the whole host was closed. */
  | { readonly type: 'closed' };

/** An event with its time, node and group. */
export interface HostEvent {
  /** Time of the event, on the host's clock. */
  readonly atMs: number;
  /** The node. */
  readonly node: NodeId;
  /** The group, or `undefined` for an event of the whole node. */
  readonly group: number | undefined;
  /** The event. */
  readonly event: EngineEvent | RuntimeEvent;
}

/**
 * Receives events as they happen.
 *
 * @remarks It is called synchronously while the replica works, so it must return quickly. Its errors do not affect the
 * replica: the first error of each listener is reported by `process.emitWarning`.
 */
export type HostEventListener = (event: HostEvent) => void;

type Listener<Event> = (event: Omit<HostEvent, 'event'> & { readonly event: Event }) => void;

/**
 * Passes events to listeners. Errors thrown by listeners do not affect the replica.
 *
 * @internal
 */
export class EventStream<Event = HostEvent['event']> {
  readonly #node: NodeId;
  readonly #clock: Clock;
  readonly #listeners = new Set<Listener<Event>>();
  /** Listeners whose errors were already reported. */
  readonly #reported = new WeakSet<Listener<Event>>();

  /** Creates the stream of one node. */
  constructor(node: NodeId, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Whether there are listeners. If there are none, hot paths skip creating events. */
  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** Subscribes to all events, or to those of one group. */
  subscribe(listener: Listener<Event>, group?: number): () => void {
    parseFunction(listener, 'listener');
    // Create a new function for each subscription, so that the same listener can subscribe twice.
    const own: Listener<Event> = (event) =>
      group === undefined || event.group === group ? listener(event) : undefined;
    this.#listeners.add(own);
    return () => {
      this.#listeners.delete(own);
    };
  }

  /** Passes an event to all listeners. */
  emit(group: number | undefined, event: Event): void {
    if (this.#listeners.size === 0) return;
    const stamped = { atMs: this.#clock.now(), node: this.#node, group, event };
    for (const listener of this.#listeners) {
      try {
        describeAsyncValue(listener(stamped), (error) => this.#report(listener, error));
      } catch (error) {
        this.#report(listener, error);
      }
    }
  }
  /**
   * Emits a warning for the first error of each listener. Throwing the error in the event loop would end the process.
   */
  #report(listener: Listener<Event>, error: unknown): void {
    if (this.#reported.has(listener)) return;
    this.#reported.add(listener);
    process.emitWarning(`an event listener of ${this.#node} threw; its later errors are not reported`, {
      type: 'SynodWarning',
      code: 'LISTENER_FAILED',
      detail: inspect(error),
    });
  }
}
