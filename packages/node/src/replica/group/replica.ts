/** Public interface of a replica: one node's member of one group, with a promise-based API. */
import type {
  ConsensusEngine,
  EngineMessage,
  EngineStart,
  EngineStatus,
  LogIndex,
  LogPosition,
  Membership,
  MessageCodec,
  NodeId,
  ReadMode,
  SnapshotMeta,
  StateMachine,
  Term,
} from '@synod/core';
import type { StateDivergedError } from '../errors.js';
import type { HostEventListener } from '../events.js';
import type { ReplicaLimits } from '../limits.js';

/** Options of `ReplicaHost.openGroup`. */
export interface GroupOptions<Message extends EngineMessage, Result> {
  /** Number of the group, 0 to 2^32 - 2. Default 0. */
  readonly group?: number;
  /**
   * Creates the engine from the recovered state, such as `(start) => createRaftEngine(start)`. Called once.
   *
   * @param start - Identity of the replica and its durable state.
   */
  readonly createEngine: (start: EngineStart) => ConsensusEngine<Message>;
  /** Encodes and decodes the engine's messages. Provided by the engine's package. */
  readonly codec: MessageCodec<Message>;
  /**
   * State machine to which committed commands are applied. It must be new and empty: its state is restored from the
   * snapshot and the log.
   */
  readonly stateMachine: StateMachine<Result>;
  /**
   * Number of applied entries after which the next snapshot is taken. Default 10 000. If the last snapshot exceeded 8
   * MiB, the next one also waits until the log has grown by half of the excess. This applies to `snapshotEveryBytes`,
   * too.
   */
  readonly snapshotEveryEntries?: number;
  /** Size of applied commands, in bytes, after which the next snapshot is taken. Default 64 MiB. */
  readonly snapshotEveryBytes?: number;
  /** Limits. */
  readonly limits?: ReplicaLimits;
  /**
   * Commands that are not passed to the state machine because its `apply` throws on them. Use the index and term from
   * the error. Give the same list to all nodes. List a command only if every node stopped at it. Keep each
   * command in the list until the stored snapshots of all nodes cover its index. A command that the stored snapshot
   * already covers cannot be added to the list. If the log has a different entry at this index, the replica stops before that entry.
   */
  readonly skipCommands?: readonly LogPosition[];
}

/** Time limit and abort signal of a call. */
export interface CallOptions {
  /** Aborts the call. */
  readonly signal?: AbortSignal;
  /** Time limit in milliseconds, rounded up to a tick. Default {@link ReplicaLimits.callTimeoutMs}. */
  readonly timeoutMs?: number;
}

/** Options of {@link Replica.propose}. */
export interface ProposeOptions extends CallOptions {
  /**
   * Whether the command frees space, as a deletion does. Such commands are accepted even on a full disk, as long as
   * enough of the storage's reserve is left. Default `false`.
   */
  readonly freesSpace?: boolean;
}

/** Options of {@link Replica.read}. */
export interface ReadOptions extends CallOptions {
  /** Kind of read barrier. Default `index`. */
  readonly mode?: ReadMode;
}

/** Options of {@link Replica.readBounded}. */
export interface BoundedReadOptions extends ReadOptions {
  /**
   * Maximum staleness of the answer in milliseconds, 0 or more. With `Infinity` any state is accepted: the read waits
   * for other nodes only while a snapshot is being restored, and the answer reports its maximum staleness.
   */
  readonly maxStalenessMs: number;
}

/** Answer of a read with bounded staleness. */
export interface BoundedAnswer<Value> {
  /** Result of the query. */
  readonly value: Value;
  /**
   * Maximum staleness in milliseconds: the answer reflects every command that completed on any node at least this long
   * before the call. 0 for a linearizable answer; `Infinity` when this node has never completed a read barrier.
   */
  readonly stalenessMs: number;
  /** Index of the last log entry that the answer reflects. */
  readonly appliedIndex: LogIndex;
}

/** Options of {@link Replica.changeMembership}. */
export interface ChangeOptions extends CallOptions {
  /**
   * Whether a node may become a voter before its log has caught up. Commands may then have to wait until that node has
   * caught up. Default `false`: such a change is refused, and the node should be added as a learner first.
   */
  readonly admitLagging?: boolean;
  /**
   * Makes the change conditional: it is made only if the current membership was set by the log entry at this index.
   * This keeps two operators who change the members at the same time from undoing each other's change. Take
   * `membershipIndex` and the members from the same engine status, and only once that index is committed.
   */
  readonly ifMembershipIndex?: LogIndex;
}

/** Result of a command that was committed and applied here. */
export interface Applied<Result> {
  /** Index of the command in the log. */
  readonly index: LogIndex;
  /** Term or ballot of its entry. */
  readonly term: Term;
  /** Result of the state machine. */
  readonly result: Result;
}

/** Lifecycle state of a replica. */
export type ReplicaState =
  /** The replica does not take part yet: too few peers have recorded this node's incarnation. */
  | 'waitingForAdmission'
  /** The replica takes part. */
  | 'running'
  /** The replica stopped after an error that made it unsafe to continue. */
  | 'failed'
  /** The replica was closed. */
  | 'closed';

/** Snapshot of a replica's state. */
export interface ReplicaStatus {
  /** Lifecycle state. */
  readonly state: ReplicaState;
  /** Explanation in one sentence: what the replica waits for, if anything. */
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
  /**
   * Whether the state was found to differ from the other replicas; see {@link Replica.divergence}.
   */
  readonly diverged: boolean;
  /** Why the latest snapshot failed, if it did. */
  readonly snapshotFailure?: string | undefined;
  /** Number of proposals without an outcome. */
  readonly pendingProposals: number;
  /** Number of pending reads. */
  readonly pendingReads: number;
  /** Number of saves in flight. */
  readonly savesInFlight: number;
  /** Peers to which a snapshot is being sent. */
  readonly sendingSnapshotTo: readonly NodeId[];
  /** Peer from which a snapshot is being received. */
  readonly receivingSnapshotFrom: NodeId | undefined;
}

/**
 * Metrics of a replica since it was opened. All are counters that only increase, except `appliedIndex` and the pending
 * calls.
 */
export interface ReplicaMetrics {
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
  /** Payloads that the transport accepted. */
  readonly payloadsSent: number;
  /** Engine messages sent. */
  readonly messagesSent: number;
  /** Engine messages received. */
  readonly messagesReceived: number;
  /** Payloads from peers that were dropped. */
  readonly payloadsDropped: number;
  /** Entries processed, including those without a command. */
  readonly entriesApplied: number;
  /** Snapshots of the state machine that became durable. */
  readonly snapshotsSaved: number;
  /** Snapshots that became durable at a peer. */
  readonly snapshotsSent: number;
  /** Snapshots from peers that became durable here. */
  readonly snapshotsReceived: number;
  /** Index of the last applied entry. */
  readonly appliedIndex: LogIndex;
  /** Proposals whose outcome is not known yet. */
  readonly pendingProposals: number;
  /** Pending reads. */
  readonly pendingReads: number;
}

/**
 * One node's member of one group. Created by `ReplicaHost.openGroup`.
 *
 * @remarks Every promise settles: with a value, with a definite error (`effect: 'none'`), or with an
 * {@link OutcomeUnknownError}.
 */
export interface Replica<Result> {
  /** This node. */
  readonly id: NodeId;
  /** The group. */
  readonly group: number;
  /** The leader as far as this node knows; it can be this node. */
  readonly leader: NodeId | undefined;
  /** Whether this node is the leader, as far as it knows. */
  readonly isLeader: boolean;
  /**
   * The error with which calls are refused because the state differs from that of the other replicas; otherwise
   * `undefined`. It survives restarts. While it is set, nothing may be answered from the state machine directly, such as
   * the result of a forwarded command. The event `stateRepaired` ends it.
   */
  readonly divergence: StateDivergedError | undefined;
  /** Never resolves. Rejects with a {@link ReplicaFailedError} when the replica stops because of an error. */
  readonly failed: Promise<never>;

  /**
   * Proposes a command, and resolves when it is committed and this node has applied it.
   *
   * @param command - The command. Its bytes are copied.
   * @param options - Time limit, signal, and whether the command frees disk space.
   * @returns Position of the command in the log, and the result of the state machine.
   * @throws {@link NotLeaderError} naming the leader, {@link OverloadedError}, {@link CommandTooLargeError},
   * {@link SupersededError}, {@link NotAdmittedError}, {@link ClosedError}, or {@link ReplicaFailedError}. Until the
   * command is passed to the engine, {@link TimedOutError} and {@link AbortedError} are also possible. After any of
   * these errors, the command never takes effect, unless the error's `effect` says otherwise.
   * @throws {@link OutcomeUnknownError} when the call times out, is aborted or is ended by a shutdown after the command
   * was passed to the engine: the command may take effect.
   *
   * @example
   * ```ts
   * const { index, result } = await replica.propose(new Uint8Array([1]), { timeoutMs: 1000 });
   * ```
   */
  propose(command: Uint8Array, options?: ProposeOptions): Promise<Applied<Result>>;

  /**
   * Makes a linearizable read, on any node: the answer reflects every command whose proposal was answered on any node
   * before this call.
   *
   * @param query - Reads from the state machine, synchronously. It runs when the barrier is confirmed and this node has
   * applied all entries up to the barrier.
   * @param options - Kind of barrier, time limit and signal.
   * @returns Result of `query`. If `query` throws, the promise rejects with that error.
   * @throws {@link NotLeaderError}, {@link OverloadedError}, {@link TimedOutError}, {@link AbortedError},
   * {@link NotAdmittedError}, {@link ClosedError} or {@link ReplicaFailedError}; a read has no effect.
   *
   * @example
   * ```ts
   * const total = await replica.read(() => counter.total);
   * ```
   */
  read<Value>(query: () => Value, options?: ReadOptions): Promise<Value>;

  /**
   * Makes a read with bounded staleness, on any node. If the local state is known to be fresh enough, the answer is
   * immediate and needs no message to other nodes. Otherwise the read is linearizable, like {@link Replica.read}, and
   * later bounded reads can rely on its barrier. Bounded reads are not linearizable in general: a later read on one
   * node can return an older state than an earlier read on another node.
   *
   * @param query - Reads from the state machine, synchronously.
   * @param options - Maximum staleness; kind of barrier, time limit and signal for when the local state is too old.
   * @returns Result of `query` and its maximum staleness. If `query` throws, the promise rejects with that error.
   * @throws InvalidArgumentError for a negative bound. If the local state is too old, also the errors of
   * {@link Replica.read}.
   *
   * @remarks The staleness is computed from the last barrier that was confirmed on this node: the state reflects
   * everything that was committed before this barrier was requested. Only this node's clock is used.
   *
   * @example
   * ```ts
   * const { value, stalenessMs } = await replica.readBounded(() => counter.total, { maxStalenessMs: 500 });
   * ```
   */
  readBounded<Value>(query: () => Value, options: BoundedReadOptions): Promise<BoundedAnswer<Value>>;

  /**
   * Waits until this node knows a leader.
   *
   * @param options - Time limit and signal.
   * @returns The leader, which can be this node.
   * @throws {@link TimedOutError}, {@link AbortedError}, {@link ClosedError} or {@link ReplicaFailedError}.
   */
  waitForLeader(options?: CallOptions): Promise<NodeId>;

  /**
   * Transfers the leadership, and resolves when this node knows that another node is the leader.
   *
   * @param to - The new leader. Default: the engine chooses one.
   * @param options - Time limit and signal.
   * @returns The new leader. It can differ from `to` if there was an election in the meantime.
   * @throws {@link NotLeaderError}, {@link UnsupportedError}, {@link TimedOutError}, {@link AbortedError},
   * {@link ClosedError} or {@link ReplicaFailedError}.
   */
  transferLeadership(to?: NodeId, options?: CallOptions): Promise<NodeId>;

  /**
   * Changes the members, and resolves when the change is committed and applied here.
   *
   * @param target - The new members.
   * @param options - Time limit and signal, and the conditions of the change.
   * @throws the same errors as {@link Replica.propose}; {@link NotReadyError} while another change is in progress or a
   * new voter has not caught up; {@link ConflictError} when the current membership's log index differs from
   * `ifMembershipIndex`; InvalidArgumentError for an invalid target; {@link UnsupportedError}.
   */
  changeMembership(target: Membership, options?: ChangeOptions): Promise<Applied<undefined>>;

  /** Starts an election immediately, without waiting for an election timeout. For operators and tests. */
  campaign(): void;

  /**
   * Makes this node forget its leader without waiting for the election timeout, so that the node can vote for a
   * candidate immediately. The term does not change. Intended for operators and failure detectors that know that the
   * leader has failed. Call it on a quorum of nodes. It has no effect on a leader, nor in a group with leases. If the
   * leader is still alive, this node follows it again after the next heartbeat.
   */
  forgetLeader(): void;

  /**
   * Replaces the state machine's state by a snapshot from the leader, even if the log would suffice. Use it on a node
   * whose state is damaged, such as a node whose hash differs from that of the other nodes. Until the snapshot arrives,
   * nothing more is applied here, so calls wait; the node still votes, stores entries and acknowledges them. The call
   * has no effect on a leader: transfer the leadership first. The request ends when this node becomes leader or the
   * replica is closed.
   */
  requestSnapshot(): void;

  /**
   * Stores a snapshot of the current state, so that a restart does not apply the commands up to here again. Resolves when
   * the attempt has ended, and never rejects: a failure is reported by the event `snapshotFailed`. Does nothing if the
   * stored snapshot is up to date, or if the replica is not running, has diverged, or is being restored.
   */
  takeSnapshot(): Promise<void>;

  /** Returns the state of this replica and its engine. */
  status(): ReplicaStatus;

  /** Returns the metrics of this replica. */
  metrics(): ReplicaMetrics;

  /**
   * Subscribes to the events of this replica.
   *
   * @param listener - Called with each event from now on.
   * @returns A function that ends the subscription.
   */
  onEvent(listener: HostEventListener): () => void;

  /**
   * Stops the replica: refuses calls that were not passed to the engine, waits for the saves in flight, and ends all
   * other calls with {@link OutcomeUnknownError} or {@link ClosedError}. The host and its other groups continue.
   * A write-ahead log recovers each group only once, so opening the group again needs a new host.
   */
  close(): Promise<void>;
}
