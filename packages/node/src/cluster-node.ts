/** A running node: delivers commands to the leader, reads, runs the leader's tasks, and shuts down. */
import {
  ByteReader,
  ByteWriter,
  type EngineKind,
  isSynodError,
  type LogIndex,
  type NodeId,
  type SynodError,
} from '@synod/core';
import { BytePool } from '@synod/core/toolkit';
import { BatchWindow } from './batch-window.js';
import { EarlyElections, handOver } from './leadership.js';
import type { AddressBook } from './members/address-book.js';
import type { NodeUrls } from './members/addresses.js';
import { MemberService } from './members/member-service.js';
import type { NodeEvent, NodeOptions, NodeTiming, TimedSettings } from './node-options.js';
import type { PeerCalls } from './peer-calls.js';
import type { Platform } from './platform.js';
import {
  type CallOptions,
  ClosedError,
  type EventStream,
  type HostStatus,
  NotLeaderError,
  type Replica,
  type ReplicaHost,
  type ReplicaStatus,
} from './replica/index.js';
import { Retries } from './retries.js';
import { describeWaiting, type PeerProblems, WaitingReport } from './waiting-report.js';

/** Lifecycle state of a node. It is `starting` until its peers have admitted it. */
export type NodeState = 'starting' | 'running' | 'stopping' | 'failed' | 'closed';

/** The state of a node at one moment. */
export interface NodeStatus
  extends Omit<ReplicaStatus, 'state'>,
    Pick<HostStatus, 'founders' | 'admission' | 'mismatches' | 'connected'> {
  /** Lifecycle state. */
  readonly state: NodeState;
  /** Whether the node should get requests: it is a running member, knows a leader, and has caught up since its start. */
  readonly isReady: boolean;
  /** Whether the node knows that its removal from the cluster is complete. */
  readonly isRemoved: boolean;
  /** Why the node has failed, what it waits for, or which peers it cannot work with; `undefined` if all is well. */
  readonly reason: string | undefined;
}

/** Options of {@link ClusterNode.submit}. */
export interface SubmitOptions {
  /** Whether the command may use the reserved space of a full disk, as deletions do. Default `false`. */
  readonly freesSpace?: boolean | undefined;
}

/** Options of {@link ClusterNode.close}. */
export interface CloseOptions {
  /** Completes the requests in flight. Called after the leadership was transferred; it must limit its own time. */
  readonly drain?: () => Promise<void>;
}

/** What `openNode` has assembled. */
interface NodeParts<Result> {
  readonly options: NodeOptions<Result>;
  readonly settings: TimedSettings;
  readonly host: ReplicaHost;
  readonly replica: Replica<Result>;
  readonly peers: PeerCalls;
  readonly addresses: AddressBook;
  readonly events: EventStream<NodeEvent['event']>;
  readonly problems: PeerProblems;
}

/** Maximum time to wait until another node has taken over the leadership, in milliseconds. */
const transferMs = 1500;
/** Maximum time to wait until the peers have received the last messages and answers, in milliseconds. */
const drainMs = 500;
const methods = { submit: 'submit', submitFreeing: 'submitFreeing' } as const;
const indexWriter = new ByteWriter(16);
const delayedCommands = new BytePool();

/** One node of a cluster. Created by {@link openNode}. */
export class ClusterNode<Result> {
  /** This node. */
  readonly id: NodeId;
  /** Name of the cluster, from the transport; empty if the transport has none. */
  readonly cluster: string;
  /** Consensus protocol. */
  readonly engine: EngineKind;
  /** Timing of the engine, with the defaults filled in. */
  readonly timing: NodeTiming;
  /** Default time limit of a request in milliseconds: five seconds, plus the time for an election. */
  readonly requestTimeoutMs: number;
  /** The platform with which the node was opened. Code on top of the node takes its clock from here. */
  readonly platform: Platform;
  /** The replica, for metrics, snapshots and reads that need no retry. */
  readonly replica: Replica<Result>;
  /** The host of the replica, which is group 0. Further groups can share its storage and connections. */
  readonly host: ReplicaHost;
  /** Lists and changes the members, and transfers the leadership. */
  readonly members: MemberService;
  /** Named calls to other nodes. */
  readonly peers: PeerCalls;
  /** Never resolves. Rejects when the node can no longer take part, for example because its disk has failed. */
  readonly failed: Promise<never>;
  /** Aborted at the moment at which the node fails or is stopped. Its reason is the SynodError that calls get then. */
  readonly ended: AbortSignal;
  /** Resolves when the peers have admitted this node. */
  readonly admitted: Promise<void>;
  /** See {@link Replica.propose}. */
  readonly propose: Replica<Result>['propose'];
  /** See {@link Replica.read}. */
  readonly read: Replica<Result>['read'];
  /** See {@link Replica.readBounded}. */
  readonly readBounded: Replica<Result>['readBounded'];
  /** See {@link Replica.waitForLeader}. */
  readonly waitForLeader: Replica<Result>['waitForLeader'];
  /** See {@link Replica.transferLeadership}. */
  readonly transferLeadership: Replica<Result>['transferLeadership'];
  /** See {@link Replica.changeMembership}. */
  readonly changeMembership: Replica<Result>['changeMembership'];
  /** See {@link Replica.campaign}. */
  readonly campaign: Replica<Result>['campaign'];
  /** See {@link Replica.forgetLeader}. */
  readonly forgetLeader: Replica<Result>['forgetLeader'];
  /** See {@link Replica.requestSnapshot}. */
  readonly requestSnapshot: Replica<Result>['requestSnapshot'];
  /** See {@link Replica.takeSnapshot}. */
  readonly takeSnapshot: Replica<Result>['takeSnapshot'];
  /** See {@link Replica.metrics}. */
  readonly metrics: Replica<Result>['metrics'];
  readonly #parts: NodeParts<Result>;
  readonly #ending = new AbortController();
  readonly #retries: Retries;
  readonly #writes: BatchWindow;
  readonly #reads: BatchWindow;
  readonly #elections: EarlyElections;
  readonly #report: WaitingReport;
  /** The tasks of {@link ClusterNode.whileLeading}, each with the controller of its current run. */
  readonly #tasks = new Map<(signal: AbortSignal) => void, AbortController | undefined>();
  #state: NodeState = 'starting';
  #failure: SynodError | undefined;
  #hasCaughtUp = false;
  #catchingUp: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  /** @internal */
  constructor(parts: NodeParts<Result>) {
    const { options, settings, host, replica, peers, addresses, events } = parts;
    const { platform } = options;
    this.#parts = parts;
    this.id = options.id;
    this.cluster = platform.transport.clusterId ?? '';
    this.engine = settings.engine;
    this.timing = settings.timing;
    this.requestTimeoutMs = 5000 + 2 * this.timing.tickMs * this.timing.electionTicks;
    this.platform = platform;
    this.replica = replica;
    this.host = host;
    this.peers = peers;
    this.failed = host.failed;
    this.admitted = host.admitted;
    this.propose = replica.propose.bind(replica);
    this.read = replica.read.bind(replica);
    this.readBounded = replica.readBounded.bind(replica);
    this.waitForLeader = replica.waitForLeader.bind(replica);
    this.transferLeadership = replica.transferLeadership.bind(replica);
    this.changeMembership = replica.changeMembership.bind(replica);
    this.campaign = replica.campaign.bind(replica);
    this.forgetLeader = replica.forgetLeader.bind(replica);
    this.requestSnapshot = replica.requestSnapshot.bind(replica);
    this.takeSnapshot = replica.takeSnapshot.bind(replica);
    this.metrics = replica.metrics.bind(replica);
    this.ended = this.#ending.signal;
    this.#retries = new Retries(platform, this.ended);
    this.#writes = new BatchWindow(platform);
    this.#reads = new BatchWindow(platform);
    this.#elections = new EarlyElections(replica, platform, this.timing);
    this.#report = new WaitingReport(
      platform.clock,
      () => (this.#failure === undefined ? this.status().reason : undefined),
      (event) => events.emit(undefined, event),
    );
    const { cluster, engine } = this;
    const retries = this.#retries;
    this.members = new MemberService({ cluster, engine, platform, host, replica, peers, addresses, retries });
    const { membership, membershipIndex = 0 } = replica.status().engine;
    addresses.setMembership(membership, membershipIndex);
    peers.handle(methods.submit, (command) => this.#proposeForwarded(command, false));
    peers.handle(methods.submitFreeing, (command) => this.#proposeForwarded(command, true));
    host.onEvent((event) => this.#follow(event));
    host.admitted.then(
      () => this.#admitted(),
      () => undefined,
    );
    host.failed.catch((error: unknown) => {
      if (this.#state === 'closed') return;
      this.#failure = isSynodError(error) ? error : new ClosedError(`node ${this.id}`);
      this.#end('failed', this.#failure);
    });
  }

  /** The leader as far as this node knows; it can be this node. */
  get leader(): NodeId | undefined {
    return this.#hasEnded ? undefined : this.replica.leader;
  }

  /** Whether this node is the leader, as far as it knows. */
  get isLeader(): boolean {
    return this.leader === this.id;
  }

  /** See {@link Replica.divergence}. */
  get divergence(): Replica<Result>['divergence'] {
    return this.replica.divergence;
  }

  /** Index of the last entry that the state machine has applied. */
  get appliedIndex(): LogIndex {
    return this.replica.metrics().appliedIndex;
  }

  /** Lifecycle state. */
  get state(): NodeState {
    return this.#state;
  }

  /** Whether this node has completed a linearizable read since its start. Until then, its state may be very old. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  /**
   * Delivers a command to the leader once, from any node. Concurrent commands share rounds of the consensus protocol.
   * The caller recognizes the result when its own state machine applies the command.
   *
   * @param command - The command. Its bytes are copied.
   * @returns The index of the command in the log, once the leader has applied it. This node may apply it later.
   * @throws SynodError whose `effect` says whether the command may be applied. To wait for a leader, call this method
   * within {@link ClusterNode.retry}.
   */
  submit(command: Uint8Array, { freesSpace = false }: SubmitOptions = {}): Promise<LogIndex> {
    const outcome = this.#inWindow(command, (bytes) => {
      const { leader } = this;
      // The caller would take the result from the wrong state.
      if (this.replica.divergence !== undefined) return Promise.reject(this.replica.divergence);
      if (leader === this.id) return this.#propose(bytes, freesSpace);
      if (leader === undefined) return Promise.reject(this.#noLeader());
      const method = freesSpace ? methods.submitFreeing : methods.submit;
      return this.peers.callFor(readIndex, leader, method, bytes, this.requestTimeoutMs);
    });
    this.#parts.options.onSubmit?.(outcome);
    return outcome;
  }

  /**
   * Resolves when the local state contains every command that was acknowledged, on any node, before this call. It waits
   * through elections and through the start of this node.
   *
   * @param options - Time limit, by default {@link ClusterNode.requestTimeoutMs}, and signal.
   * @throws the errors of {@link ClusterNode.retry}.
   */
  barrier(options: CallOptions = {}): Promise<void> {
    const { signal } = options;
    return this.retry(
      (timeoutMs) =>
        this.#reads.run(() =>
          this.replica.read(this.#markCaughtUp, signal === undefined ? { timeoutMs } : { timeoutMs, signal }),
        ),
      options,
    );
  }

  /**
   * Repeats an attempt while it fails without effect for a reason that passes, such as an election.
   *
   * @param attempt - Receives the time that is left, in milliseconds.
   * @param options - Time limit, by default {@link ClusterNode.requestTimeoutMs}, and signal.
   * @throws the attempt's other errors, TimedOutError with the last reason, AbortedError, OverloadedError when too many
   * attempts wait, and the error with which the node has failed or ClosedError.
   */
  retry<Value>(attempt: (timeoutMs: number) => Promise<Value>, options: CallOptions = {}): Promise<Value> {
    return this.#retries.run(attempt, options.timeoutMs ?? this.requestTimeoutMs, options.signal);
  }

  /** Waits, without a time limit, until this node has caught up with a leader. Rejects when it is closed or has failed. */
  async ready(): Promise<void> {
    while (!this.#hasCaughtUp || this.#hasEnded)
      await this.barrier().catch((error: unknown) => {
        if (!isSynodError(error) || !error.retryable || this.#hasEnded) throw error;
        return this.#retries.pause(this.timing.tickMs);
      });
  }

  /**
   * Starts a task whenever this node becomes leader, and aborts its signal when the node no longer leads. A node that is
   * cut off learns this only after an election timeout, so the task must fence its effects through the log.
   *
   * @param task - Must not throw.
   * @returns A function that aborts the task and prevents further runs.
   */
  whileLeading(task: (signal: AbortSignal) => void): () => void {
    const own = (signal: AbortSignal) => task(signal);
    this.#tasks.set(own, undefined);
    this.#restartTask(own);
    return () => {
      const run = this.#tasks.get(own);
      this.#tasks.delete(own);
      run?.abort();
    };
  }

  /** Returns the addresses of a node, as far as they are known. */
  urlsOf(id: NodeId): NodeUrls {
    const { addresses } = this.#parts;
    return id === this.id ? addresses.own : addresses.of(id);
  }

  /** Returns the other nodes to which this one connects, with their addresses. */
  knownPeers(): readonly { readonly id: NodeId; readonly address: string | undefined }[] {
    return this.#parts.addresses.others();
  }

  /** Returns the state of this node. */
  status(): NodeStatus {
    const { addresses, problems } = this.#parts;
    const [host, replica] = [this.#parts.host.status(), this.replica.status()];
    const { membership, membershipIndex = 0, isMembershipPending } = replica.engine;
    const isMember = membership.members.some(({ id }) => id === this.id);
    const isRemoved =
      !isMember && !isMembershipPending && membershipIndex >= Math.max(1, addresses.knownIndex);
    const isReady = this.#state === 'running' && isMember && this.#hasCaughtUp && this.leader !== undefined;
    const peers = addresses.others().map(({ id }) => id);
    const reason = this.#hasEnded
      ? (this.#failure?.message ?? `${this.id} is closed`)
      : describeWaiting({ host, replica, isRemoved }, peers, problems);
    const { founders, admission, mismatches, connected } = host;
    return {
      ...replica,
      founders,
      admission,
      mismatches,
      connected,
      state: this.#state,
      isReady: isReady && !replica.diverged,
      isRemoved,
      reason,
    };
  }

  /**
   * Subscribes to the events of this node.
   *
   * @param listener - Called in the middle of a step, so it must not call the node.
   * @returns A function that ends the subscription.
   */
  onEvent(listener: (event: NodeEvent) => void): () => void {
    return this.#parts.events.subscribe(listener);
  }

  /** Shuts down so that clients see no errors: transfers the leadership if this node leads, drains, and stops. */
  close({ drain }: CloseOptions = {}): Promise<void> {
    this.#closed ??= this.#drain(drain).finally(() => this.#stop(this.#hasEnded ? 0 : drainMs));
    return this.#closed;
  }

  /** Stops at once, as in a crash, and closes the transport and the storage. Requests in flight fail. */
  stop(): Promise<void> {
    return this.#stop(0);
  }

  #stop(drainMs: number): Promise<void> {
    if (this.#stopped !== undefined) return this.#stopped;
    this.#end('closed', this.#failure ?? new ClosedError(`node ${this.id}`));
    this.#stopped = this.#parts.addresses.close().then(() => this.#parts.host.close({ drainMs }));
    return this.#stopped;
  }

  get #hasEnded(): boolean {
    return this.#state === 'failed' || this.#state === 'closed';
  }

  readonly #markCaughtUp = (): void => {
    this.#hasCaughtUp = true;
  };

  #noLeader(): SynodError {
    if (this.#hasEnded) return this.ended.reason;
    return new NotLeaderError('no leader is known', undefined);
  }

  #inWindow(command: Uint8Array, start: (command: Uint8Array) => Promise<LogIndex>): Promise<LogIndex> {
    const bytes = this.#writes.isDelaying ? delayedCommands.copy(command) : command;
    return this.#writes.run(() => start(bytes));
  }

  #proposeForwarded(command: Uint8Array, freesSpace: boolean): Promise<Uint8Array> {
    return this.#inWindow(command, (bytes) => this.#propose(bytes, freesSpace)).then(writeIndex);
  }

  async #propose(command: Uint8Array, freesSpace: boolean): Promise<LogIndex> {
    if (this.replica.divergence !== undefined)
      throw new NotLeaderError(`the state of the leader ${this.id} has diverged`, undefined);
    if (!this.replica.isLeader) throw new NotLeaderError(`${this.id} is not the leader`, this.replica.leader);
    const { prepare } = this.#parts.options;
    return (await this.replica.propose(prepare?.(command) ?? command, { freesSpace })).index;
  }

  #admitted(): void {
    if (this.#state !== 'starting') return;
    this.#state = 'running';
    this.#elections.plan();
  }

  #follow({ group = 0, event }: NodeEvent): void {
    if (group !== 0) return;
    if (event.type === 'peerDown') this.#elections.peerDown(event.peer);
    else if (event.type === 'peerUp') this.#elections.plan();
    else if (event.type === 'membershipChanged')
      this.#parts.addresses.setMembership(event.membership, event.index);
    // Deferred, because the replica reports events in the middle of a step.
    else if (event.type === 'leaderChanged' || this.#changesDivergence(event))
      void Promise.resolve().then(() => this.#leaderChanged());
  }

  #changesDivergence(event: NodeEvent['event']): boolean {
    return (
      event.type === 'stateRepaired' || (event.type === 'stateDiverged' && event.differing.includes(this.id))
    );
  }

  #leaderChanged(): void {
    for (const task of [...this.#tasks.keys()]) this.#restartTask(task);
    if (this.leader === undefined) return;
    this.#retries.wake();
    // Stale reads need one barrier after the start. Request it now, so that they work even if the quorum is lost before
    // the first request. It is repeated until it succeeds, because a node that is not ready may get no request.
    this.#catchingUp ??= this.ready().catch(() => undefined);
  }

  #restartTask(task: (signal: AbortSignal) => void): void {
    this.#tasks.get(task)?.abort();
    // A listener of this signal or of another task's may have stopped the task.
    if (!this.#tasks.has(task)) return;
    const run =
      this.leader === this.id && this.replica.divergence === undefined ? new AbortController() : undefined;
    this.#tasks.set(task, run);
    if (run !== undefined) task(run.signal);
  }

  async #drain(drain: CloseOptions['drain']): Promise<void> {
    if (this.#hasEnded) return;
    this.#state = 'stopping';
    this.#elections.close();
    await handOver(this.replica, this.platform, transferMs);
    await drain?.();
    // Another node that is shutting down may have transferred the leadership to this node in the meantime.
    await handOver(this.replica, this.platform, transferMs / 2);
  }

  #end(state: 'failed' | 'closed', error: SynodError): void {
    this.#state = state;
    this.#elections.close();
    this.#report.close();
    this.#leaderChanged();
    this.#ending.abort(error);
    this.#retries.wake();
  }
}

function writeIndex(index: LogIndex): Uint8Array {
  indexWriter.clear();
  indexWriter.varint(index);
  return indexWriter.copy();
}

function readIndex(answer: Uint8Array): LogIndex {
  return new ByteReader(answer).varint();
}
