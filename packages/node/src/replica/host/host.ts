/** Public interface of a host: one node of a cluster, which runs the replicas of any number of groups. */
import type {
  Clock,
  Defer,
  EngineMessage,
  HelloRefusal,
  Incarnation,
  NodeId,
  NodeStorage,
  PeerHello,
  Transport,
} from '@synod/core';
import type { Scheduler } from '../../scheduler.js';
import type { HostEventListener } from '../events.js';
import type { GroupOptions, Replica } from '../group/replica.js';
import type { PeerMismatch } from './peer-identities.js';

/** Options of {@link openReplicaHost}. */
export interface HostOptions {
  /** This node. */
  readonly id: NodeId;
  /**
   * The founding voters of the cluster. They must always be the same on every node, including nodes that join later;
   * their order does not matter. They are recorded when the node is admitted and compared at each later start, so this
   * option cannot change the members. Use {@link Replica.changeMembership} for that. Default: the recorded voters.
   */
  readonly membershipIds?: readonly NodeId[];
  /** Durable storage. Closing the host also closes the storage. */
  readonly storage: NodeStorage;
  /** Transport to the peers, not started yet. The host starts and closes the transport. */
  readonly transport: Transport;
  /** Clock. Default: the system clock. */
  readonly clock?: Clock;
  /**
   * Schedules the execution of the engines' effects to run after pending I/O has been processed. Default:
   * `setImmediate`, or the closest replacement.
   */
  readonly defer?: Defer;
  /** Limits the time for applying and for snapshots in each turn. Default: a scheduler of this host alone. */
  readonly scheduler?: Scheduler;
  /** Length of a tick in milliseconds. Must be the same on all nodes if leases are enabled. Default 50. */
  readonly tickMs?: number;
  /**
   * Minimum time from the first start until this node takes part, in milliseconds. Founders on wiped disks cannot tell
   * that their cluster exists and has grown, so its members need this time to reach them. Default 0.
   */
  readonly admissionDelayMs?: number;
  /** Seed of the engines' random numbers. Must be different on each node. Default: the incarnation of the storage. */
  readonly seed?: number | string;
  /** Receives all events of the host and its groups, from the start. */
  readonly onEvent?: HostEventListener;
}

/** Admission state of a node. */
export interface AdmissionStatus {
  /** Whether the node takes part. */
  readonly admitted: boolean;
  /**
   * Peers that have confirmed, since this process started, that they have recorded this node's incarnation. Sorted in
   * ascending order.
   */
  readonly acceptedBy: readonly NodeId[];
  /** Number of peers that must confirm this node's incarnation before the node takes part for the first time. */
  readonly acceptancesNeeded: number;
  /** Peers that refused this node at the last attempt, with their reasons. */
  readonly refusedBy: readonly { readonly peer: NodeId; readonly refusal: HelloRefusal }[];
}

/** Snapshot of a host's state. */
export interface HostStatus {
  /** This node. */
  readonly id: NodeId;
  /** Incarnation of its storage. */
  readonly incarnation: Incarnation;
  /** Whether the host is running, has failed or is closed. */
  readonly state: 'running' | 'failed' | 'closed';
  /** Admission state. */
  readonly admission: AdmissionStatus;
  /** The founding voters of the cluster. */
  readonly founders: readonly NodeId[];
  /** Peers that differ from this node in their founding members or in a setting that all nodes must share. */
  readonly mismatches: readonly PeerMismatch[];
  /** Peers with an open connection. */
  readonly connected: readonly NodeId[];
  /** Open groups. */
  readonly groups: readonly number[];
}

/** One node of a cluster. Created by {@link openReplicaHost}. */
export interface ReplicaHost {
  /** This node. */
  readonly id: NodeId;
  /**
   * Resolves when this node is admitted to take part in consensus. Rejects with the reason if the node can never be
   * admitted.
   */
  readonly admitted: Promise<void>;
  /**
   * Never resolves. Rejects with an {@link IncarnationLostError}, a {@link DataLostError}, a
   * {@link ReplicaFailedError} or an error of the storage when an error stops the host or any of its groups.
   */
  readonly failed: Promise<never>;

  /**
   * Opens this node's replica of a group. The replica recovers from storage and takes part as soon as the node is
   * admitted.
   *
   * @throws InvalidArgumentError when the group is open already or an option is out of range.
   * @throws {@link IdentityMismatchError} when another engine wrote the group's log.
   * @throws {@link SkipTooLateError} when the stored snapshot already covers a command that was added to `skipCommands`.
   * @throws {@link ClosedError} or {@link ReplicaFailedError} when the host is closed or failed.
   */
  openGroup<Message extends EngineMessage, Result>(options: GroupOptions<Message, Result>): Replica<Result>;

  /**
   * Durably records the incarnation of a peer even if that peer has never connected to this node. Before the voters
   * change, a majority of the new voters must have recorded the incarnation of every new voter. Otherwise nodes that
   * have never met a voter could readmit that voter after a disk loss.
   *
   * @param peer - The peer and its incarnation, as recorded by another node.
   * @returns `undefined` when it is recorded, or `INCARNATION_LOST` when another incarnation of the peer is known here.
   */
  recordPeer(peer: PeerHello): Promise<HelloRefusal | undefined>;

  /** Returns the state of this host. */
  status(): HostStatus;

  /**
   * Subscribes to the events of the host and all its groups.
   *
   * @param listener - Called with each event from now on.
   * @returns A function that ends the subscription.
   */
  onEvent(listener: HostEventListener): () => void;

  /**
   * Closes all replicas, then the transport, then the storage. Resolves when everything is closed.
   *
   * @param options - Passed to the transport's `close`.
   */
  close(options?: { readonly drainMs?: number }): Promise<void>;
}
