/** The public interface of a running node. `internal-node.ts` implements it. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { LogIndex, NodeId } from '@synod/core';
import type { CallOptions } from './calls/call-table.js';
import type { Applied, SubmitOptions } from './calls/proposals.js';
import type { BoundedAnswer, BoundedReadOptions, ReadOptions } from './calls/reads.js';
import type { NodeEvent } from './contracts/events.js';
import type { NodeMembers } from './members/node-members.js';
import type { NodeCounters, NodeStatus } from './status/node-status.js';

/** Options of {@link ClusterNode.close}. */
export interface CloseOptions {
  /**
   * Time limit in milliseconds. Default 15 000. Closing normally takes at most 4 seconds, but a slow write, disk or
   * `drain` function can delay it.
   */
  readonly timeoutMs?: number | undefined;
  /** Aborts the wait for the shutdown. The node stops anyway. */
  readonly signal?: AbortSignal | undefined;
  /**
   * A function that waits for the requests in flight. It is called after the leadership transfer, and must enforce its
   * own time limit.
   *
   * The default waits for the pending calls of `submit`, `propose` and `retry`. It gives up early enough to leave time
   * for the rest of the shutdown: a third of `timeoutMs` or 5 seconds, whichever is less. A call made during this wait
   * is either handled as usual, or refused with `CLOSED` and has no effect. On a leader, the default also waits for the
   * writes that other nodes have forwarded.
   */
  readonly drain?: (() => Promise<void>) | undefined;
}

/**
 * One node of a cluster. Created by `openSystemNode` or {@link openNode}.
 *
 * @remarks Every promise settles: with a value, with a definite error (`effect: 'none'`), or with an error whose effect
 * is unknown. Besides the errors that it names, a call can be refused with {@link NotAdmittedError},
 * {@link StateDivergedError}, {@link ClosedError} or {@link ReplicaFailedError}.
 */
export interface ClusterNode<Result> {
  /** Id of this node. */
  readonly id: NodeId;
  /** Name of the cluster, from the transport; empty if the transport has none. */
  readonly cluster: string;
  /** The leader as far as this node knows; it can be this node. */
  readonly leader: NodeId | undefined;
  /** Whether this node is the leader, as far as it knows. */
  readonly isLeader: boolean;
  /** Index of the last entry that the state machine has applied. */
  readonly appliedIndex: LogIndex;
  /** Lists and changes the members, and transfers the leadership. */
  readonly members: NodeMembers;
  /**
   * Never resolves. Rejects when this node has stopped for good, for example because its disk has failed. A node whose
   * state has diverged from that of the other nodes still votes, so divergence does not reject this promise.
   *
   * With `openSystemNode`, a rejection that you do not handle ends the process, unless you have called `close` or `stop`.
   * With {@link openNode}, an unhandled rejection of this promise never ends the process.
   */
  readonly failed: Promise<never>;

  /** Waits until this node has caught up with a leader, by default without a time limit. Rejects when it is closed or has failed. */
  ready(options?: CallOptions): Promise<void>;

  /**
   * Sends a command from any node to the leader, without retrying. Concurrent commands share rounds of the consensus
   * protocol. The command's result is not returned. To get it, watch for the command in this node's state machine.
   *
   * @param command - The command. Its bytes are copied.
   * @param options - Time limit, by default five seconds plus two election timeouts, and signal.
   * @returns The index of the command in the log, once the leader has applied it. This node may apply it later.
   * @throws SynodError whose `effect` says whether the command may be applied. To wait for a leader, call this method
   * within {@link ClusterNode.retry}.
   */
  submit(command: Uint8Array, options?: SubmitOptions): Promise<LogIndex>;

  /**
   * Proposes a command on the leader, and resolves when it is committed and this node has applied it. Unlike
   * {@link ClusterNode.submit}, it is not forwarded.
   *
   * @param command - The command. Its bytes are copied.
   * @returns Position of the command in the log, and the result of the state machine.
   * @throws {@link NotLeaderError} naming the leader, {@link OverloadedError}, or a SynodError with the code `TOO_LARGE`
   * or `SUPERSEDED` (another entry was committed in its place). Until the command is passed to the engine,
   * {@link TimedOutError} and {@link AbortedError} are also possible. After any of these, the command never takes effect.
   * @throws {@link OutcomeUnknownError} when the call times out, is aborted or is ended by a shutdown after the command
   * was passed to the engine: the command may take effect.
   *
   * @example
   * ```ts
   * const { index, result } = await node.propose(new Uint8Array([1]), { timeoutMs: 1000 });
   * ```
   */
  propose(command: Uint8Array, options?: SubmitOptions): Promise<Applied<Result>>;

  /**
   * Calls `attempt` again as long as it fails with a temporary error that had no effect, as during an election. Some
   * temporary errors, such as `OVERLOADED`, are not retried.
   *
   * @param attempt - Receives the time that is left, in milliseconds. Pass this time and your signal to the calls that
   * it makes. If an attempt does not end soon after the timeout or abort, `retry` rejects with the effect `unknown`. The
   * whole function is repeated, so it must make at most one write, as its last step.
   * @param options - Time limit, by default five seconds plus two election timeouts, and signal.
   * @throws any error of `attempt` that is not retried; TimedOutError, which names the last failure; AbortedError;
   * OverloadedError when too many attempts wait; ClosedError; or the error with which the node has failed.
   */
  retry<Value>(attempt: (timeoutMs: number) => Promise<Value>, options?: CallOptions): Promise<Value>;

  /**
   * Resolves when the local state contains every command that was acknowledged, on any node, before this call. It keeps
   * waiting while an election is in progress or this node is still starting.
   *
   * @param options - Time limit, by default five seconds plus two election timeouts, and signal.
   * @throws the errors of {@link ClusterNode.retry}.
   */
  barrier(options?: CallOptions): Promise<void>;

  /**
   * Makes a linearizable read, on any node: the answer reflects every command that was acknowledged on any node before
   * this call. It is not repeated after an election; call it within {@link ClusterNode.retry} for that.
   *
   * @param query - Reads from the state machine, synchronously. It runs when the read barrier (Raft's read index) is
   * confirmed and this node has applied all entries up to the barrier.
   * @returns Result of `query`. If `query` throws, the promise rejects with that error.
   * @throws {@link NotLeaderError}, {@link OverloadedError}, {@link TimedOutError} or {@link AbortedError}.
   *
   * @example
   * ```ts
   * const total = await node.read(() => counter.total);
   * ```
   */
  read<Value>(query: () => Value, options?: ReadOptions): Promise<Value>;

  /**
   * Makes a read with bounded staleness, on any node. If the local state is known to be fresh enough, the answer is
   * immediate and needs no message to other nodes. Otherwise the read is linearizable, like {@link ClusterNode.read},
   * and also proves to later bounded reads how fresh the local state is. Bounded reads are not linearizable in general:
   * a later read on one node can return an older state than an earlier read on another node.
   *
   * @param query - Reads from the state machine, synchronously.
   * @returns Result of `query` and its maximum staleness. If `query` throws, the promise rejects with that error.
   * @throws InvalidArgumentError for a negative bound. If the local state is too old, also the errors of `read`.
   *
   * @example
   * ```ts
   * const { value, stalenessMs } = await node.readBounded(() => counter.total, { stalenessMsMax: 500 });
   * ```
   */
  readBounded<Value>(query: () => Value, options: BoundedReadOptions): Promise<BoundedAnswer<Value>>;

  /**
   * Starts a task whenever this node becomes leader, and aborts its signal when the node no longer leads. A node that is
   * cut off learns this only after an election timeout, so the task can run on two nodes at once. It must therefore
   * fence its side effects, for example with a fencing token that it has obtained through the log.
   *
   * @param task - The task to run. The first error that it throws is reported by `process.emitWarning`.
   * @returns A function that aborts the task and prevents further runs.
   */
  whileLeading(task: (signal: AbortSignal) => void): () => void;

  /**
   * Replaces the state machine's state by a snapshot from the leader, even if the log would suffice. Use it on a node
   * whose state is damaged, such as a node whose hash differs from that of the other nodes. Until the snapshot arrives,
   * nothing more is applied here, so calls wait; the node still votes, stores entries and acknowledges them. A pending
   * request is dropped when this node is closed, and at an election, because the next leader's state may be the wrong one.
   *
   * The nodes compare their states first, because the leader's state could be the wrong one. If the state machine has no
   * `digest()`, only a node that has diverged waits for a comparison, which then covers the commands. A voter that
   * has restored a snapshot can be missing from such comparisons for up to 4096 entries. So a wrong state can still
   * replace a correct one: see "When replicas hold different states" in the guide "Troubleshooting".
   *
   * @returns Resolves when the snapshot has been requested.
   * @throws `NotReadyError` after 1.5 seconds, unless a majority has confirmed the leader's state, or all voters have been
   * compared and the state is not disputed. Also on the leader, and without a leader. Its message says what to do.
   * @throws SynodError `UNSUPPORTED` with Multi-Paxos.
   */
  requestSnapshot(): Promise<void>;

  /**
   * Declares the state of this voter correct when no majority agrees on one, as after {@link StateDisputedError}, or
   * when only diverged voters agree. The node serves again, and the nodes with other states count as diverged. Does
   * nothing if the node already serves.
   *
   * **If this state is the wrong one, acknowledged writes are lost**, so copy the data directories first.
   *
   * @throws `NotReadyError` if the states cannot be compared within 1.5 seconds, for example without a leader.
   * @throws InvalidArgumentError on a learner, or if a majority with an unmarked voter has another state.
   */
  keepState(): Promise<void>;

  /** Returns the state of this node. */
  status(): NodeStatus;

  /** Returns the counters of this node. */
  metrics(): NodeCounters;

  /**
   * Subscribes to the events of this node, such as elections and snapshots. Writes and reads are not reported.
   *
   * @param listener - Called while the node is updating its state, so it must return quickly and must not call the
   * node. Its errors do not affect the node: the first one is reported by `process.emitWarning`.
   * @returns A function that ends the subscription.
   */
  onEvent(listener: (event: NodeEvent) => void): () => void;

  /**
   * Shuts down so that clients see no errors: transfers the leadership if this node leads, drains, and stops.
   *
   * @throws SynodError `TIMED_OUT` or `ABORTED`. The node is then stopped, but its data directory stays locked while a
   * disk write may still complete. Call again to wait longer.
   */
  close(options?: CloseOptions): Promise<void>;
  /** Calls `close`, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;

  /**
   * Stops at once, as in a crash. Requests in flight fail. Resolves when the transport and the storage are closed.
   *
   * @throws the errors of {@link ClusterNode.close}.
   */
  stop(options?: Omit<CloseOptions, 'drain'>): Promise<void>;
}
