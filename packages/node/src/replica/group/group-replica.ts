/**
 * The replica of one group. It accepts calls, runs the engine through the driver, and passes each kind of effect to the
 * component that executes it.
 */
import {
  type Clock,
  type ConsensusEngine,
  type Defer,
  type Effects,
  type EngineMessage,
  InvalidArgumentError,
  type LogIdentity,
  type LogIndex,
  type LogPosition,
  type Membership,
  type MessageCodec,
  type NodeId,
  type NodeStorage,
  type SnapshotMeta,
  type StorageSpace,
  type Transport,
  votersOf,
} from '@synod/core';
import { type CheckedStateMachine, deferred, describeValue } from '@synod/core/toolkit';
import type { Scheduler } from '../../scheduler.js';
import { LeaderWatch } from '../calls/leader-watch.js';
import { copyMembership, Proposals } from '../calls/proposals.js';
import { Reads } from '../calls/reads.js';
import {
  ClosedError,
  NotAdmittedError,
  OverloadedError,
  ReplicaFailedError,
  StateDivergedError,
} from '../errors.js';
import type { EventStream, HostEventListener, RuntimeEvent } from '../events.js';
import type { StateMessage } from '../host/host-payload.js';
import type { Marks } from '../host/marks.js';
import type { ReplicaSettings } from '../limits.js';
import { SnapshotReceiver } from '../snapshots/snapshot-receiver.js';
import { SnapshotSender } from '../snapshots/snapshot-sender.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { type ApplyHooks, ApplyLoop } from './apply-loop.js';
import { EngineDriver, type TurnHooks } from './engine-driver.js';
import { type PayloadWriters, PeerOutbox } from './payload.js';
import { PayloadIntake } from './payload-intake.js';
import type {
  Applied,
  BoundedAnswer,
  BoundedReadOptions,
  CallOptions,
  ChangeOptions,
  ProposeOptions,
  ReadOptions,
  Replica,
  ReplicaMetrics,
  ReplicaState,
  ReplicaStatus,
} from './replica.js';
import { SkipAgreement } from './skip-agreement.js';
import { StateCheck, type StateDifference } from './state-check.js';

/** Components that a {@link GroupReplica} needs. */
interface GroupParts<Message extends EngineMessage, Result> {
  readonly id: NodeId;
  readonly group: number;
  readonly engine: ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
  readonly stateMachine: CheckedStateMachine<Result>;
  /** Returns the digest of the state; `undefined` if the state machine has none. */
  readonly digest: (() => string | undefined) | undefined;
  readonly membership: Membership;
  readonly snapshots: SnapshotStore;
  readonly storage: Pick<NodeStorage, 'save'>;
  readonly marks: Marks;
  /** Identity that the first save adds to the storage. */
  readonly identityToRecord: LogIdentity | undefined;
  /** State of the disk space; `undefined` if the storage does not report it. */
  readonly space: StorageSpace | undefined;
  readonly transport: Transport;
  readonly settings: ReplicaSettings;
  /** Commands that are not passed to the state machine. */
  readonly skips: readonly LogPosition[];
  readonly snapshotEveryEntries: number;
  readonly snapshotEveryBytes: number;
  readonly clock: Clock;
  readonly writers: PayloadWriters;
  readonly defer: Defer;
  readonly scheduler: Scheduler;
  readonly tickMs: number;
  /**
   * Number of ticks that the replica must wait before it takes part, because the node may have granted a longer lease
   * before it restarted.
   */
  readonly ticksToWait: number;
  readonly events: EventStream;
  /** Explains why the node does not take part yet. */
  readonly admissionGap: () => string;
  /** Called when the replica has stopped because of an error. A `storage` error affects the whole node. */
  readonly stopped: (what: 'storage' | 'replica', error: ReplicaFailedError) => void;
  /** Called when the engine has found that the disk lacks acknowledged data. */
  readonly dataLost: (reason: string) => void;
  /** Sends a state comparison message to the replica on another node. */
  readonly sendState: (to: NodeId, message: StateMessage) => void;
  /** Called when the replica is closed. */
  readonly closed: () => void;
}

/** The current members, and the index of the entry that contains them. */
interface CurrentMembership {
  readonly membership: Membership;
  readonly index: LogIndex;
}

/**
 * Bounds the log while snapshots keep failing: proposals are refused once the entries or bytes since the last snapshot
 * reach this multiple of the snapshot interval.
 */
const overdueFactorMax = 10;

/** Interval in ticks at which a diverged leader retries transferring its leadership. */
const transferRetryTicks = 20;

/** The replica of one group on one node. */
export class GroupReplica<Message extends EngineMessage, Result> implements Replica<Result> {
  readonly id: NodeId;
  readonly group: number;
  readonly #failed = deferred<never>();
  readonly failed = this.#failed.promise;
  readonly #parts: GroupParts<Message, Result>;
  readonly #driver: EngineDriver<Message>;
  readonly #outbox: PeerOutbox<Message>;
  readonly #proposals: Proposals<Result>;
  readonly #reads: Reads;
  readonly #leader: LeaderWatch;
  readonly #applyLoop: ApplyLoop<Result>;
  readonly #skips: SkipAgreement;
  readonly #taker: SnapshotTaker;
  readonly #check: StateCheck;
  readonly #sender: SnapshotSender<Message>;
  readonly #receiver: SnapshotReceiver<Message>;
  readonly #intake: PayloadIntake<Message>;
  #state: ReplicaState = 'waitingForAdmission';
  #currentMembership: CurrentMembership;
  #diverged: StateDivergedError | undefined;
  /** Index of the snapshot that was stored when this replica was opened. A newer one to restore comes from a peer. */
  readonly #recoveredIndex: LogIndex;
  /** Number of ticks for which this replica has been a diverged leader. */
  #divergedLeaderTicks = 0;
  #isAdmitted = false;
  #ticksToWait: number;
  #failure: ReplicaFailedError | undefined;
  #closing: Promise<void> | undefined;

  constructor(parts: GroupParts<Message, Result>) {
    const { id, group, engine, settings, tickMs, snapshots, stateMachine, clock } = parts;
    this.#parts = parts;
    this.#ticksToWait = parts.ticksToWait;
    this.#recoveredIndex = snapshots.newestIndex;
    this.id = id;
    this.group = group;
    const emit = (event: RuntimeEvent) => parts.events.emit(group, event);
    const failed = (cause: unknown) => this.#fail('replica', cause);
    this.#proposals = new Proposals(settings, tickMs, parts.space);
    this.#reads = new Reads(settings, tickMs, clock);
    this.#leader = new LeaderWatch(id, settings, tickMs);
    const status = engine.status();
    this.#currentMembership = { membership: status.membership, index: status.membershipIndex ?? 0 };
    this.#leader.changed(status.leader);
    this.#outbox = new PeerOutbox({ dropped: (peer) => this.#driver.unreachable(peer), ...parts });
    this.#driver = new EngineDriver({ outbox: this.#outbox, hooks: this.#turnHooks(), ...parts });
    this.#check = new StateCheck({
      id,
      tickMs,
      digest: parts.digest,
      isReadable: () => this.#applyLoop.isReadable,
      members: () => this.#currentMembership.membership.members,
      leader: () => this.#leader.leader,
      lastIndex: () => engine.status().lastIndex,
      sendState: parts.sendState,
      found: (difference) => this.#stateDiffers(difference),
      confirmed: () => this.#repaired(),
    });
    const hooks = this.#applyHooks();
    this.#applyLoop = new ApplyLoop(
      stateMachine,
      this.#proposals,
      parts.membership,
      settings,
      parts.scheduler,
      hooks,
    );
    this.#skips = new SkipAgreement({
      applied: this.#applyLoop,
      ...parts,
      agreed: (index) => {
        this.#applyLoop.skipAgreed(index);
        this.#driver.schedule();
      },
      currentMembership: () => this.#currentMembership.membership,
      missed: (index) => this.#suspect(index),
      hasDigest: parts.digest !== undefined,
      failed,
    });
    const saved = (meta: SnapshotMeta) => this.#snapshotSaved(meta);
    this.#taker = new SnapshotTaker({ applyLoop: this.#applyLoop, emit, saved, failed, ...parts });
    this.#sender = new SnapshotSender({
      emit,
      ended: (peer, delivered) => this.#driver.step({ type: 'snapshotSent', peer, delivered }),
      ...parts,
    });
    this.#receiver = new SnapshotReceiver({
      emit,
      ...parts,
      durable: (message) => this.#driver.step({ type: 'receive', message }),
      failed,
      appliedIndex: () => this.#applyLoop.index,
    });
    this.#intake = new PayloadIntake({
      driver: this.#driver,
      ...parts,
      sender: this.#sender,
      receiver: this.#receiver,
      skips: this.#skips,
      dropped: (peer, reason) => emit({ type: 'payloadDropped', peer, reason }),
    });
    const mark = parts.marks.get(`diverged-${group}`);
    if (mark !== undefined) void this.#suspect(Number(mark) || 0);
  }

  get divergence(): StateDivergedError | undefined {
    return this.#diverged;
  }

  get leader(): NodeId | undefined {
    return this.#leader.leader;
  }

  get isLeader(): boolean {
    return this.#leader.leader === this.id;
  }

  propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Applied<Result>> {
    const { failure } = this.#taker;
    const isDue = failure !== undefined && this.#taker.isDue(overdueFactorMax);
    // On a full disk, snapshots may keep failing until the state shrinks. Commands that free space are therefore still
    // accepted. The storage's reserved disk space limits how many of them can be written.
    if (isDue && !(options?.freesSpace === true && this.#parts.space?.isFull === true)) {
      const reason = `the log has reached its maximum size without a snapshot, and snapshots fail: ${failure}`;
      return Promise.reject(new OverloadedError(reason));
    }
    return this.#take(() => this.#proposals.propose(command, options));
  }

  read<Value>(query: () => Value, options: ReadOptions = {}): Promise<Value> {
    return this.#take(() => this.#reads.read(query, options));
  }

  readBounded<Value>(query: () => Value, options: BoundedReadOptions): Promise<BoundedAnswer<Value>> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    const answer = this.#reads.readBounded(query, options, this.#applyLoop);
    // The engine is needed only if the read requires a barrier.
    if (this.#reads.isQueued) this.#driver.schedule();
    return answer;
  }

  waitForLeader(options: CallOptions = {}): Promise<NodeId> {
    const end = this.#end();
    return end === undefined ? this.#leader.wait(options) : Promise.reject(end);
  }

  transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    if (to !== undefined && typeof to !== 'string')
      return Promise.reject(
        new InvalidArgumentError(`the argument "to" is ${describeValue(to)}: it must be a node id`),
      );
    const input = { type: 'transferLeadership', ...(to === undefined ? {} : { to }) } as const;
    return this.#take(() => this.#leader.transfer(options, () => this.#driver.step(input)));
  }

  changeMembership(target: Membership, options: ChangeOptions = {}): Promise<Applied<undefined>> {
    return this.#take(() => this.#proposals.changeMembership(target, options));
  }

  campaign(): void {
    if (this.#diverged === undefined) this.#driver.step({ type: 'campaign' });
  }

  forgetLeader(): void {
    this.#driver.step({ type: 'forgetLeader' });
  }

  requestSnapshot(): void {
    this.#driver.step({ type: 'requestSnapshot' });
  }

  async takeSnapshot(): Promise<void> {
    // A snapshot that is in progress may lack the latest commands.
    await this.#taker.idle();
    while (this.#applyLoop.longCommand !== undefined) await this.#applyLoop.longCommand;
    this.shortenLog();
    await this.#taker.idle();
  }

  status(): ReplicaStatus {
    const engine = this.#parts.engine.status();
    return {
      state: this.#state,
      explanation: this.#explain(engine.explanation),
      engine: { ...engine, membership: copyMembership(engine.membership) },
      ...this.#applyLoop.progress,
      diverged: this.#diverged !== undefined,
      snapshotFailure: this.#taker.failure,
      pendingProposals: this.#proposals.pending,
      pendingReads: this.#reads.pending,
      savesInFlight: this.#driver.savesInFlight,
      sendingSnapshotTo: this.#sender.peers,
      receivingSnapshotFrom: this.#receiver.peer,
    };
  }

  metrics(): ReplicaMetrics {
    return {
      ...this.#proposals.metrics,
      ...this.#reads.metrics,
      ...this.#driver.metrics,
      payloadsSent: this.#outbox.payloads,
      messagesSent: this.#outbox.messages,
      messagesReceived: this.#intake.messages,
      payloadsDropped: this.#intake.dropped,
      entriesApplied: this.#applyLoop.entries,
      snapshotsSaved: this.#taker.saved,
      snapshotsSent: this.#sender.sent,
      snapshotsReceived: this.#receiver.received,
      appliedIndex: this.#applyLoop.index,
    };
  }

  onEvent(listener: HostEventListener): () => void {
    return this.#parts.events.subscribe(listener, this.group);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Starts the engine. Called when the node has been admitted. */
  start(): void {
    this.#isAdmitted = true;
    if (this.#state !== 'waitingForAdmission' || this.#ticksToWait > 0) return;
    this.#state = 'running';
    this.#driver.start();
  }

  /** The current members, and the index of the entry that contains them. */
  get currentMembership(): CurrentMembership {
    return this.#currentMembership;
  }

  /** Processes a state comparison message from another node's replica. */
  receiveState(from: NodeId, message: StateMessage): void {
    if (this.#state === 'running') this.#check.receive(from, message);
  }

  /** Advances the time by one tick. */
  tick(): void {
    if (this.#state === 'failed' || this.#state === 'closed') return;
    this.#proposals.tick();
    this.#reads.tick();
    this.#leader.tick();
    if (this.#ticksToWait > 0 && --this.#ticksToWait === 0 && this.#isAdmitted) this.start();
    if (!this.#driver.isRunning) return;
    this.#check.tick();
    this.#transferIfDiverged();
    this.#sender.tick();
    this.#receiver.tick();
    this.#skips.tick();
    // Retry a failed snapshot, or start one that became due while the previous one was being written.
    this.#snapshotIfDue();
    this.#driver.tick();
  }

  /** Estimated disk space that the next snapshot still needs, in bytes. */
  get snapshotBytesNeeded(): number {
    return this.#taker.bytesNeeded(this.#parts.space?.isFull === true);
  }

  /** Takes a snapshot now, if that is possible and there are new entries to cover. Otherwise uses the stored one. */
  shortenLog(): void {
    if (this.#state !== 'running' || this.#diverged !== undefined) return;
    const { state } = this.#applyLoop;
    const { snapshot, firstIndex } = this.#parts.engine.status();
    if (snapshot.index !== state.index) this.#taker.take();
    else if (firstIndex <= state.index) this.#snapshotSaved(state);
  }

  /**
   * Called when the disk has space again. Clears the last snapshot failure if no snapshot is due. In that case, the
   * failed snapshot was only an attempt to free space. It is not retried, so its failure would stay in the status.
   */
  spaceAvailable(): void {
    if (!this.#taker.isDue()) this.#taker.failure = undefined;
    // A snapshot that was started on the full disk may still fail.
    this.#taker.afterCurrent(() => this.spaceAvailable());
  }

  /** Processes a payload from a peer. The bytes are valid only during the call. */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#intake.receive(from, payload);
  }

  /** Processes the loss of the connection to a peer. */
  peerDown(peer: NodeId): void {
    this.#sender.peerDown(peer);
    this.#receiver.peerDown(peer);
    this.#skips.peerDown(peer);
    this.#driver.unreachable(peer);
  }

  /** Stops the replica because of an error elsewhere on the node. */
  failWith(error: ReplicaFailedError): void {
    if (this.#state === 'failed' || this.#state === 'closed') return;
    this.#state = 'failed';
    this.#failure = error;
    void this.#stop(error, 'the replica stopped');
    this.#parts.events.emit(this.group, { type: 'failed', reason: error.reason, cause: error.cause });
    this.#failed.reject(error);
  }

  /** Accepts a call, or rejects it if this replica is not running or has diverged. */
  #take<Value>(call: () => Promise<Value>): Promise<Value> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    this.#driver.schedule();
    return call();
  }

  #applyHooks(): ApplyHooks {
    return {
      restore: (meta) => this.#restore(meta),
      beforeCommand: (index, command) => this.#check.beforeCommand(index, command),
      applied: (from, to) => this.#applied(from, to),
      skipAt: (index) => this.#skips.termAt(index),
      requestSkip: (index, membership) => this.#skips.ask(index, membership),
      skipped: ({ index, term, data }) => {
        this.#parts.events.emit(this.group, {
          type: 'commandSkipped',
          at: { index, term },
          bytes: data.length,
        });
        // Without a digest, no comparison can confirm a state that diverged because this command was applied.
        if (this.#parts.digest === undefined && this.#diverged?.index === index) this.#repaired();
      },
      resumed: () => this.#driver.schedule(),
      failed: (cause) => this.#fail('replica', cause),
    };
  }

  #turnHooks(): TurnHooks<Message> {
    return {
      submit: () => {
        this.#proposals.submit<Message>((input) => this.#parts.engine.step(input));
        if (this.#reads.trustsTime) this.#driver.reportTime();
        this.#reads.submit<Message>((input) => this.#parts.engine.step(input));
      },
      sendSnapshot: (offer) => {
        // A diverged replica sends no snapshot, because the stored one may have been taken after the state diverged.
        if (this.#diverged === undefined) this.#sender.send(offer);
        else this.#driver.step({ type: 'snapshotSent', peer: offer.to, delivered: false });
      },
      install: (meta) => this.#applyLoop.install(meta),
      apply: (entries) => this.#applyLoop.commit(entries),
      answer: (reads) => {
        for (const ready of reads) this.#reads.ready(ready);
      },
      report: (effects) => this.#report(effects),
      advance: () => {
        const hasMore = this.#applyLoop.advance();
        if (this.#applyLoop.isReadable) this.#reads.answer(this.#applyLoop.index);
        return hasMore;
      },
      failed: (what, cause) => this.#fail(what, cause),
    };
  }

  #report({ events, refused }: Effects<Message>): void {
    for (const event of events) {
      if (event.type === 'leaderChanged') this.#leader.changed(event.leader);
      else if (event.type === 'membershipChanged') this.#currentMembership = event;
      else if (event.type === 'dataLossFound' && event.isMisconfigured !== true)
        this.#parts.dataLost(event.reason);
      else if (
        event.type === 'snapshotWanted' &&
        this.#diverged === undefined &&
        this.#applyLoop.index >= event.index
      )
        this.#taker.take();
      this.#parts.events.emit(this.group, event);
    }
    for (const refusal of refused) {
      const { subject } = refusal;
      if (subject.type === 'proposal') this.#proposals.refused(subject.proposal, refusal);
      else if (subject.type === 'read') this.#reads.refused(subject.context, refusal);
      else this.#leader.transferRefused(refusal);
    }
  }

  #applied(from: LogIndex, to: LogIndex): void {
    if (this.#parts.events.hasListeners) this.#parts.events.emit(this.group, { type: 'applied', from, to });
    this.#driver.step({ type: 'applied', through: to });
    // Use the index of the apply loop instead of `to`: a restored snapshot can be newer than the one that the engine
    // requested.
    this.#check.applied(this.#applyLoop.index);
    this.#snapshotIfDue();
  }

  /** Restores the state from a snapshot. A peer's snapshot also ends a divergence from the other replicas. */
  async #restore(meta: SnapshotMeta): Promise<SnapshotMeta> {
    this.#check.restoring();
    const restored = await this.#taker.restore(meta, () => this.#driver.isRunning);
    this.#check.restored(restored.index);
    if (restored.index > this.#recoveredIndex && this.#driver.isRunning) this.#repaired();
    return restored;
  }

  /** On a full disk, the entries that are normally kept for lagging peers are discarded too. */
  #snapshotSaved(meta: SnapshotMeta): void {
    const isFull = this.#parts.space?.isFull === true;
    this.#driver.step({ type: 'snapshotSaved', meta, ...(isFull ? { retainsNothing: true } : {}) });
  }

  /** Handles a difference between the states of members. */
  #stateDiffers({ index, differing, isOwn }: StateDifference): void {
    const emit = () => this.#parts.events.emit(this.group, { type: 'stateDiverged', index, differing });
    if (!isOwn) return emit();
    // A listener may end the process, so the mark must be durable first.
    void this.#diverge(index).then(() => this.#diverged !== undefined && emit());
  }

  /** Counts this replica as diverged until a comparison, which it asks for now, has confirmed its state. */
  #suspect(index: LogIndex): Promise<void> {
    this.#check.needsResult = true;
    return this.#diverge(index);
  }

  /** Stops answering, leading, and taking and sending snapshots. Resolves when this is recorded. */
  #diverge(index: LogIndex): Promise<void> {
    const { engine, digest } = this.#parts;
    const awaitsComparison = this.#check.needsResult && digest !== undefined;
    this.#diverged = new StateDivergedError(
      this.id,
      this.#diverged?.index ?? index,
      engine.kind,
      awaitsComparison,
    );
    this.#check.isDiverged = true;
    this.#reads.endAll(this.#diverged);
    // Their results would come from the wrong state.
    this.#proposals.endAll(this.#diverged);
    void this.#taker.abandon('the state has diverged');
    return this.#parts.marks.set(`diverged-${this.group}`, String(this.#diverged.index));
  }

  #repaired(): void {
    if (this.#diverged === undefined) return;
    this.#diverged = undefined;
    this.#check.isDiverged = false;
    this.#check.needsResult = false;
    void this.#parts.marks.set(`diverged-${this.group}`, undefined);
    this.#parts.events.emit(this.group, { type: 'stateRepaired' });
  }

  /**
   * Transfers the leadership away from a diverged replica, which as leader refuses all writes of the group. It must be
   * able to win elections, because it may be the only running voter that has all committed entries.
   */
  #transferIfDiverged(): void {
    if (this.#diverged === undefined || !this.isLeader) {
      this.#divergedLeaderTicks = 0;
      return;
    }
    if (this.#divergedLeaderTicks++ % transferRetryTicks !== 0) return;
    const { membership, peers } = this.#parts.engine.status();
    const [target] = peers
      .filter(
        ({ id }) =>
          id !== this.id && votersOf(membership).includes(id) && !this.#check.divergedMembers.has(id),
      )
      .sort((left, right) => left.silentTicks - right.silentTicks);
    if (target !== undefined) this.#driver.step({ type: 'transferLeadership', to: target.id });
  }

  #snapshotIfDue(): void {
    if (this.#diverged === undefined && this.#taker.isDue()) this.#taker.take();
  }

  #refusal() {
    if (this.#state === 'running') return this.#diverged;
    return this.#end() ?? new NotAdmittedError(this.#gap());
  }

  #gap(): string {
    if (!this.#isAdmitted || this.#ticksToWait === 0) return this.#parts.admissionGap();
    const waitMs = this.#ticksToWait * this.#parts.tickMs;
    return `${this.id} takes part after ${waitMs} ms: before it restarted, it may have granted a leader a longer lease with its earlier settings`;
  }

  #end() {
    if (this.#failure !== undefined) return this.#failure;
    return this.#state === 'closed' ? new ClosedError(`replica of group ${this.group}`) : undefined;
  }

  #fail(what: 'storage' | 'replica', cause: unknown): void {
    if (this.#state === 'failed' || this.#state === 'closed') return;
    const reason = cause instanceof Error ? cause.message : String(cause);
    const error = new ReplicaFailedError(reason, 'none', cause);
    this.failWith(error);
    this.#parts.stopped(what, error);
  }

  /** Stops all components and ends all calls. Resolves when no command and no snapshot is in progress. */
  #stop(error: ClosedError | ReplicaFailedError, reason: string): Promise<unknown> {
    this.#driver.stop();
    const applied = this.#applyLoop.stop();
    for (const calls of [this.#proposals, this.#reads, this.#leader]) calls.endAll(error);
    this.#sender.stop();
    return Promise.all([applied, this.#receiver.stop(), this.#taker.abandon(reason)]);
  }

  async #close(): Promise<void> {
    const wasFailed = this.#state === 'failed';
    this.#state = 'closed';
    await this.#stop(new ClosedError(`replica of group ${this.group}`), 'the replica is closed');
    await this.#driver.idle();
    if (!wasFailed) this.#parts.events.emit(this.group, { type: 'closed' });
    this.#parts.closed();
  }

  /** Explains what this replica is doing or waiting for. `ofEngine` is the engine's own explanation. */
  #explain(ofEngine: string): string {
    if (this.#failure !== undefined) return this.#failure.message;
    if (this.#state === 'closed') return 'the replica is closed';
    if (this.#state === 'waitingForAdmission') return this.#gap();
    if (this.#diverged !== undefined) return this.#diverged.message;
    if (this.#parts.space?.isFull === true)
      return `the disk is full: only proposals that free space are accepted; ${ofEngine}`;
    if (this.#applyLoop.isRestoring) return 'the state machine is being restored from a snapshot';
    const { failure } = this.#taker;
    const grows = failure === undefined ? '' : `the log grows because the last snapshot failed: ${failure}; `;
    return this.#skips.waitsFor ?? grows + ofEngine;
  }
}
