/**
 * The event loop of a node. Everything that happens in a node starts in this file:
 *
 * 1. **Inputs.** Ticks and the messages of peers are passed to the engine as they arrive. Calls are queued.
 * 2. **Turn.** Once per turn of the JavaScript event loop, the queued calls go to the engine, and its effects are taken.
 *    So everything that arrived during one turn shares one save, and one payload for each peer.
 * 3. **Effects.** Messages are sent and entries are saved. A finished save is the next input.
 * 4. **Apply.** Committed entries are applied, which answers their proposals and the reads that waited for them.
 *
 * The loop owns the parts that do the work and the lifecycle that they share. Each part gets the loop (see
 * `loop-core.ts`), and calls the loop and the other parts directly.
 */
import {
  ByteReader,
  type Clock,
  type ConsensusEngine,
  DecodeError,
  type DisconnectCode,
  type DurableWrite,
  EffectExecutor,
  type Effects,
  type EngineInput,
  type EngineMessage,
  type HelloDetails,
  type HelloRefusal,
  InvalidArgumentError,
  isSynodError,
  type LogIdentity,
  type Membership,
  type MessageCodec,
  type NodeId,
  type NodeStorage,
  type PeerHello,
  type PendingSave,
  type SynodError,
  type Transport,
  type TransportHandler,
} from '@synod/core';
import { deferred, describeValue, entryBytes } from '@synod/core/toolkit';
import { type CallOptions, checkCall } from '../calls/call-table.js';
import { LeaderWaits } from '../calls/leader-waits.js';
import type { PeerCalls } from '../calls/peer-calls.js';
import { type Applied, type ChangeOptions, Proposals, type ProposeOptions } from '../calls/proposals.js';
import { type BoundedAnswer, type BoundedReadOptions, type ReadOptions, Reads } from '../calls/reads.js';
import { ClosedError, NotAdmittedError, ReplicaFailedError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';
import type { Platform } from '../contracts/platform.js';
import { Marks } from '../disk/marks.js';
import { Repair } from '../disk/repair.js';
import type { AddressBook } from '../identity/address-book.js';
import { epochRefusal } from '../identity/epoch.js';
import { readIdentityMessage } from '../identity/identity-messages.js';
import { Incarnations } from '../identity/incarnations.js';
import { PeerAddresses } from '../identity/peer-addresses.js';
import { PeerIdentities } from '../identity/peer-identities.js';
import { WriteCounts } from '../identity/write-counts.js';
import type { Limits } from '../settings/limits.js';
import { readSnapshotMessage } from '../snapshots/snapshot-messages.js';
import { SnapshotReceiver } from '../snapshots/snapshot-receiver.js';
import { SnapshotScrubber } from '../snapshots/snapshot-scrubber.js';
import { SnapshotSender } from '../snapshots/snapshot-sender.js';
import { SnapshotStore } from '../snapshots/snapshot-store.js';
import { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { Applier } from '../state/applier.js';
import { Divergence } from '../state/divergence.js';
import { readStateMessage, StateCheck } from '../state/state-check.js';
import { guarded } from '../tasks/listener-warning.js';
import { DiskSpaceWatch, hasReserveFor } from './disk-space-watch.js';
import type { LoopCore } from './loop-core.js';
import { PeerOutbox, payloadKinds } from './payloads.js';
import { ProgressWatch } from './progress-watch.js';
import type { RecoveredNode } from './recovery.js';
import { Ticker } from './ticker.js';

/** Lifecycle state of a node. It is `starting` until it takes part, which at its first start needs its peers. */
export type NodeState = 'starting' | 'running' | 'stopping' | 'failed' | 'closed';

/** Maximum total size of the entries in the saves that wait for disk space, in bytes. */
const heldBytesMax = 32 * 1024 * 1024;

/** Runs the engine of one node, from its start until it is closed or fails. */
export class NodeLoop<Result = unknown> implements LoopCore, TransportHandler {
  readonly id: NodeId;
  readonly platform: Platform;
  readonly storage: NodeStorage;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly tickMs: number;
  readonly idleTicks: number;
  readonly limits: Limits;
  readonly engine: ConsensusEngine<EngineMessage>;
  readonly codec: MessageCodec<EngineMessage>;
  readonly events: EventStream;
  readonly peers: PeerCalls;
  readonly digest: LoopCore['digest'];

  readonly marks: Marks;
  readonly diskSpace: DiskSpaceWatch;
  readonly repair: Repair;
  readonly incarnations: Incarnations;
  readonly identities: PeerIdentities;
  readonly peerAddresses: PeerAddresses;
  readonly writeCounts: WriteCounts;
  readonly proposals: Proposals<Result>;
  readonly reads: Reads;
  readonly leaderWaits: LeaderWaits;
  readonly applier: Applier<Result>;
  readonly stateCheck: StateCheck;
  readonly divergence: Divergence;
  readonly snapshots: SnapshotStore;
  readonly taker: SnapshotTaker;
  readonly scrubber: SnapshotScrubber;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly outbox: PeerOutbox;
  readonly progress: ProgressWatch;

  state: NodeState = 'starting';
  isRunning = false;
  leader: NodeId | undefined;
  members: LoopCore['members'];
  /** Set while members say that this node was removed, which its own log may not contain. */
  removal: SynodError | undefined;
  savesInFlight = 0;
  readonly counts = { saves: 0, entriesSaved: 0, messagesReceived: 0, payloadsDropped: 0 };
  readonly #failed = deferred<never>();
  readonly failed = this.#failed.promise;
  readonly #ending = new AbortController();
  readonly ended: AbortSignal = this.#ending.signal;

  readonly #executor: EffectExecutor<EngineMessage>;
  readonly #ticker: Ticker;
  readonly #periodic = new Set<{ readonly ticks: number; readonly run: () => void }>();
  #ticks = 0;
  /** The timer fires at every tick up to this one. */
  #awakeUntil = 0;
  readonly #addresses: AddressBook;
  /** Peers that were reported to the engine as unreachable in this tick. */
  readonly #unreachable = new Set<NodeId>();
  /** The first save adds it, so it is durable before a message relies on it, and needs no sync of its own. */
  #identityToRecord: LogIdentity | undefined;
  /** Number of ticks until a lease has expired that this node may have granted before its restart. */
  #leaseTicks: number;
  #isScheduled = false;
  /** Bytes that have arrived from peers since the disk stalled the loop. */
  #stalledBytes = 0;
  /** The error of all calls, once the node has ended. */
  #endError: SynodError | undefined;
  /** Resolves when the node has ended, and no command and no snapshot is in progress. */
  #partsStopped: Promise<unknown> | undefined;
  readonly #savesEnded = deferred();

  constructor(
    platform: Platform,
    events: EventStream,
    peers: PeerCalls,
    addresses: AddressBook,
    node: RecoveredNode<Result>,
  ) {
    const { storage, transport, clock } = platform;
    const { leader, membership, membershipIndex = 0 } = node.engine.status();
    const { limits, tickMs } = node;
    this.id = node.identity.id;
    this.platform = platform;
    this.storage = storage;
    this.transport = transport;
    this.clock = clock;
    this.tickMs = tickMs;
    this.limits = limits;
    this.engine = node.engine;
    this.codec = node.codec;
    this.events = events;
    this.peers = peers;
    this.digest = node.digest;
    this.leader = leader;
    this.members = { membership, index: membershipIndex };
    this.#identityToRecord = node.identityToRecord;
    this.#leaseTicks = node.leaseTicks;
    this.#ticker = new Ticker(clock, tickMs, (count) => this.#runTicks(count));
    this.idleTicks = node.idleTicks;
    this.#addresses = addresses;
    this.marks = new Marks(this);
    this.peerAddresses = new PeerAddresses(this.marks, addresses);
    this.diskSpace = new DiskSpaceWatch(this);
    this.repair = new Repair(this);
    this.incarnations = new Incarnations(this, node.identity);
    this.writeCounts = new WriteCounts(this);
    this.identities = new PeerIdentities(this, node.identity.founders, node.sharedSettings);
    this.proposals = new Proposals(limits, tickMs, clock, storage.space);
    this.reads = new Reads(limits, tickMs, clock);
    this.leaderWaits = new LeaderWaits(this.id, limits, tickMs, clock);
    this.applier = new Applier(this, node.machine, node.foundingMembership);
    this.stateCheck = new StateCheck(this);
    this.divergence = new Divergence(this, node.snapshot?.index ?? 0);
    this.snapshots = new SnapshotStore(storage, node.snapshot, platform.scheduler);
    this.taker = new SnapshotTaker(this, node.machine, node.snapshotInterval);
    this.scrubber = new SnapshotScrubber(this);
    this.sender = new SnapshotSender(this);
    this.receiver = new SnapshotReceiver(this);
    this.outbox = new PeerOutbox(this);
    this.progress = new ProgressWatch(this, node.electionMs);
    // The executor calls these in the order that the engine requires: no message is sent before the save it relies on.
    this.#executor = new EffectExecutor({
      send: (messages) => this.outbox.send(messages),
      save: (save) => this.#save(save),
      step: (receipt) => this.step(receipt),
      sendSnapshot: (offer) => this.sender.send(offer),
      install: (meta) => this.applier.install(meta),
      apply: (entries) => this.applier.commit(entries),
      answer: (barriers) => this.reads.ready(barriers),
    });
  }

  // The turn.

  /** Passes one input to the engine. Its effects are executed in the next turn. */
  step(input: EngineInput<EngineMessage>): void {
    if (!this.isRunning) return;
    try {
      this.engine.step(input);
    } catch (cause) {
      this.fail(cause);
    }
    this.schedule();
  }

  /** Schedules a turn, unless one is already scheduled. */
  schedule(): void {
    if (this.#isScheduled || !this.isRunning) return;
    this.#isScheduled = true;
    this.platform.defer(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    if (!this.isRunning) return;
    if (this.#hasCalls) this.#ticker.wake();
    try {
      if (!this.#isStalled()) {
        this.#stalledBytes = 0;
        this.proposals.submit(this.engine);
        // After a pause of the process, the engine could serve a read from an expired lease before the timer fires.
        // A later pause is harmless: the read had already been requested when the lease was found to be valid.
        if (this.reads.trustsTime && this.#ticker.isBehind()) this.#tickEngine();
        this.reads.submit(this.engine);
        const effects = this.engine.takeEffects();
        if (effects !== undefined) this.#execute(effects);
      }
      if (this.applier.advance()) this.schedule();
      if (this.applier.isReadable) this.reads.answer(this.applier.index);
    } catch (cause) {
      this.fail(cause);
    }
  };

  /**
   * Returns whether the disk is so far behind that no more effects may be taken. The node then sends no messages either,
   * so a leader whose disk hangs loses its followers instead of continuing to lead without being able to write.
   */
  #isStalled(): boolean {
    if (this.savesInFlight >= this.limits.savesInFlightMax || this.progress.mustStopLeading) return true;
    if (this.storage.space?.isFull !== true) return false;
    let bytes = 0;
    for (const { write } of this.#executor.pending)
      for (const { data } of write?.entries ?? []) bytes += entryBytes(data.length);
    return bytes >= heldBytesMax;
  }

  #execute(effects: Effects<EngineMessage>): void {
    if (effects.hasMore === true) this.schedule();
    this.repair.follow(effects.events);
    this.#executor.execute(effects);
    for (const event of effects.events) {
      if (!this.isRunning) return;
      if (event.type === 'leaderChanged') {
        this.leader = event.leader;
        this.stayAwake();
        this.leaderWaits.changed(event.leader);
      } else if (event.type === 'membershipChanged') this.members = event;
      else if (event.type === 'snapshotWanted' && this.applier.index >= event.index) this.taker.take();
      else if (event.type === 'dataLossFound' && event.isMisconfigured !== true)
        this.incarnations.recordLoss('lost', event.reason);
      this.events.emit(event);
    }
    for (const refusal of effects.refused) {
      const { subject } = refusal;
      if (subject.type === 'proposal') this.proposals.refused(subject.proposal, refusal);
      else if (subject.type === 'read') this.reads.refused(subject.context, refusal);
      else this.leaderWaits.transferRefused(refusal);
    }
  }

  /** Several saves can be in flight. The storage makes them durable in order, and one sync can cover several. */
  #save(save: PendingSave<EngineMessage>): void {
    const { write } = save;
    if (write === undefined) return this.#executor.saved(save);
    const startedMs = this.clock.now();
    const identity = this.#identityToRecord;
    const repairRecord = this.repair.takeRecord();
    this.#identityToRecord = undefined;
    // Only the first save adds an identity, and it also has a record.
    this.storage.save(repairRecord === undefined ? write : { identity, repairRecord, ...write }).then(
      () => this.#saved(save, write, startedMs),
      (cause: unknown) => {
        this.fail(cause);
        this.savesInFlight = 0;
        this.#savesEnded.resolve();
      },
    );
    this.savesInFlight++;
  }

  #saved(save: PendingSave<EngineMessage>, { entries, receipt }: DurableWrite, startedMs: number): void {
    // The storage failed while this save was in flight.
    if (this.savesInFlight === 0) return;
    if (--this.savesInFlight === 0 && !this.isRunning) this.#savesEnded.resolve();
    this.counts.saves++;
    this.counts.entriesSaved += entries.length;
    const durationMs = this.clock.now() - startedMs;
    this.events.emit({ type: 'saved', sequence: receipt.sequence, entries: entries.length, durationMs });
    try {
      this.#executor.saved(save);
    } catch (cause) {
      this.fail(cause);
    }
  }

  // Inputs from callers. `ClusterNode` documents them.

  propose(command: Uint8Array, options: ProposeOptions): Promise<Applied<Result>> {
    const refusal = this.refusal() ?? this.taker.refusal(options?.freesSpace === true);
    if (refusal !== undefined) return Promise.reject(refusal);
    this.schedule();
    return this.proposals.propose(command, options);
  }

  read<Value>(query: () => Value, options: ReadOptions): Promise<Value> {
    const refusal = this.refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    this.schedule();
    return this.reads.read(query, options);
  }

  readBounded<Value>(query: () => Value, options: BoundedReadOptions): Promise<BoundedAnswer<Value>> {
    const refusal = this.refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    const answer = this.reads.readBounded(query, options, this.applier);
    // The engine is needed only if the read requires a barrier.
    if (this.reads.isQueued) this.schedule();
    return answer;
  }

  async transferLeadership(to: NodeId | undefined, options: CallOptions): Promise<NodeId> {
    if (to !== undefined && typeof to !== 'string')
      throw new InvalidArgumentError(`the argument "to" is ${describeValue(to)}: it must be a node id`);
    const refusal = this.refusal();
    if (refusal !== undefined) throw refusal;
    const input = { type: 'transferLeadership', ...(to === undefined ? {} : { to }) } as const;
    return await this.leaderWaits.wait(checkCall('the leadership transfer', options), () => this.step(input));
  }

  changeMembership(target: Membership, options: ChangeOptions): Promise<Applied<undefined>> {
    const refusal = this.refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    this.schedule();
    return this.proposals.changeMembership(target, options);
  }

  campaign(): void {
    if (this.divergence.error === undefined) this.step({ type: 'campaign' });
  }

  // Inputs from the clock.

  /** Implements `ClusterNode.every`. */
  every(intervalMs: number, task: () => void): () => void {
    const ticks = Math.max(1, Math.round(intervalMs / this.tickMs));
    const periodic = { ticks, run: guarded(`a periodic task of ${this.id}`, task) };
    this.#periodic.add(periodic);
    return () => void this.#periodic.delete(periodic);
  }

  /** Implements `ClusterNode.stayAwake`. */
  stayAwake(): void {
    this.#awakeUntil = this.#ticks + 2 * this.idleTicks;
    this.#ticker.wake();
  }

  get #hasCalls(): boolean {
    return this.proposals.pending + this.reads.pending + this.leaderWaits.pending > 0;
  }

  /** Runs the ticks that are due. Returns how many can wait, to be run together. */
  #runTicks(count: number): number {
    try {
      // Only once, because a call wakes the node: the earlier ticks were due before it.
      for (const calls of [this.proposals, this.reads, this.leaderWaits]) calls.tick();
      for (let left = count - 1; left >= 0 && !this.hasEnded; left--) this.#tick(left);
    } catch (cause) {
      this.fail(cause);
    }
    this.#ticks += count;
    for (const { ticks, run } of this.#periodic) if (this.#ticks % ticks < count && !this.hasEnded) run();
    const isIdle = this.leader !== undefined && !this.#hasCalls && this.#ticks >= this.#awakeUntil;
    return isIdle ? this.idleTicks - (this.#ticks % this.idleTicks) : 1;
  }

  #tick(following: number): void {
    this.marks.tick();
    this.diskSpace.tick();
    this.incarnations.tick();
    this.writeCounts.tick();
    this.identities.tick();
    if (this.#leaseTicks > 0 && --this.#leaseTicks === 0) this.startIfAllowed();
    if (!this.isRunning) return;
    this.stateCheck.tick();
    this.divergence.tick();
    this.scrubber.tick();
    this.sender.tick();
    this.receiver.tick();
    this.progress.tick();
    // Retries a failed snapshot, or starts one that became due while the previous one was being written.
    this.taker.takeIfDue();
    this.#tickEngine(following);
  }

  #tickEngine(following = 0): void {
    // clear() allocates a new table, even for an empty set.
    if (this.#unreachable.size > 0) this.#unreachable.clear();
    const missed = this.#ticker.countTick(following);
    this.step(missed === 0 ? { type: 'tick' } : { type: 'tick', missed });
  }

  // Inputs from the transport.

  /** The bytes are not trusted, and are valid only during the call. */
  onPayload(from: NodeId, payload: Uint8Array): void {
    try {
      this.#route(from, payload);
    } catch (error) {
      // Only decoding can throw here, because `step` handles the exceptions of the engine.
      this.#drop(from, error instanceof Error ? error.message : String(error));
    }
  }

  #route(from: NodeId, payload: Uint8Array): void {
    const kind = payload[0];
    // A node that has ended still answers calls, so that the caller can try another node at once.
    if (kind === payloadKinds.call) return this.peers.receive(from, new ByteReader(payload));
    if (this.hasEnded) return;
    if (kind === payloadKinds.identity) return this.identities.receive(from, readIdentityMessage(payload));
    // Any other payload may be answered with a vote or an acknowledgement.
    if (!this.isRunning || this.incarnations.loss !== undefined || !this.identities.accepts(from)) return;
    if (kind === payloadKinds.state) return this.stateCheck.receive(from, readStateMessage(payload));
    if (this.#isStalled()) {
      this.#stalledBytes += payload.length;
      if (this.#stalledBytes > this.limits.stalledBytesMax)
        return this.#drop(from, 'too many bytes arrived while the disk was busy');
    }
    if (kind === payloadKinds.messages) this.#receiveMessages(from, payload);
    else this.#receiveSnapshotMessage(from, new ByteReader(payload));
  }

  #receiveMessages(from: NodeId, payload: Uint8Array): void {
    const { codec } = this;
    const { space } = this.storage;
    // The payload is copied once for all messages, because the engine keeps views of their entries. `slice()` cannot be
    // used: for a `Buffer` it shares the memory.
    const reader = new ByteReader(new Uint8Array(payload));
    reader.u8();
    while (reader.remaining > 0) {
      const message = codec.decode(reader, from, this.id);
      if (codec.offeredSnapshot(message) !== undefined)
        this.#drop(from, 'a message offered a snapshot outside of a snapshot transfer');
      else if (space?.isFull && codec.carriesEntries?.(message) && !hasReserveFor(space, 'entries'))
        this.#drop(from, 'there is no space for entries on the disk');
      else {
        this.counts.messagesReceived++;
        this.step({ type: 'receive', message });
      }
    }
  }

  #receiveSnapshotMessage(from: NodeId, reader: ByteReader): void {
    const message = readSnapshotMessage(reader);
    if (message.type === 'snapshotBegin') {
      const rest = new ByteReader(new Uint8Array(reader.raw(reader.remaining)));
      const offer = this.codec.decode(rest, from, this.id);
      rest.end();
      const meta = this.codec.offeredSnapshot(offer);
      if (meta === undefined)
        throw new DecodeError('a snapshot transfer started with a message that offers no snapshot');
      return this.receiver.begin(from, message, meta, offer);
    }
    reader.end();
    if (message.type === 'snapshotChunk') this.receiver.chunk(from, message);
    else if (message.type === 'snapshotSeal') this.receiver.seal(from, message);
    else if (message.type === 'snapshotRestart') this.receiver.restart(from, message.transfer);
    else if (message.type === 'snapshotResume') this.sender.resume(from, message);
    else this.sender.progress(from, message);
  }

  #drop(peer: NodeId, reason: string): void {
    this.counts.payloadsDropped++;
    this.events.emit({ type: 'payloadDropped', peer, reason });
  }

  onPeerUp(peer: NodeId): void {
    if (this.hasEnded) return;
    this.events.emit({ type: 'peerUp', peer });
    this.identities.peerUp(peer);
  }

  onPeerDown(peer: NodeId, reason: string, code?: DisconnectCode): void {
    this.peers.peerDown(peer, reason);
    this.events.emit({ type: 'peerDown', peer, reason, code });
    this.identities.peerDown(peer);
    if (this.hasEnded) return;
    this.writeCounts.save();
    this.sender.peerDown(peer);
    this.receiver.peerDown(peer);
    this.reportUnreachable(peer);
  }

  /** Tells the engine that a peer gets no payloads, at most once per tick. */
  reportUnreachable(peer: NodeId): void {
    if (this.#unreachable.has(peer)) return;
    this.#unreachable.add(peer);
    this.step({ type: 'peerUnreachable', peer });
  }

  /** Nothing is recorded about a peer of another epoch. */
  async admit(hello: PeerHello): Promise<HelloRefusal | undefined> {
    const refusal =
      epochRefusal(this.incarnations.identity, hello) ??
      (await this.incarnations.recordPeer(hello)) ??
      (this.hasEnded ? undefined : this.peerAddresses.admit(hello));
    if (refusal !== undefined && refusal.code !== 'UNKNOWN_NODE')
      this.events.emit({ type: 'peerRefused', peer: hello.id, refusal });
    return refusal;
  }

  onRefused(peer: NodeId, refusal: HelloRefusal): void {
    if (!this.hasEnded) this.incarnations.refusedBy(peer, refusal);
  }

  helloDetails(): HelloDetails {
    return { epoch: this.incarnations.identity.epoch, address: this.#addresses.of(this.id).peer };
  }

  // The lifecycle.

  /** Starts the transport and the ticks. The engine starts as soon as the node is admitted. */
  async open(): Promise<void> {
    this.divergence.recover();
    await this.transport.start(this, this.storage.incarnations.own);
    this.storage.failed?.catch((cause: unknown) => this.failWith(cause));
    if (this.hasEnded) return;
    this.every(1000, () => this.storage.maintain?.());
    this.#ticker.start();
    this.incarnations.start();
  }

  /** Starts the engine if nothing has to be waited for any more. */
  startIfAllowed(): void {
    if (this.hasEnded || !this.incarnations.admission.admitted || this.#leaseTicks > 0) return;
    if (this.state === 'starting') this.state = 'running';
    this.isRunning = true;
    this.schedule();
  }

  get isLeader(): boolean {
    return this.leader === this.id;
  }

  /** Whether the node has failed or was closed. */
  get hasEnded(): boolean {
    return this.#endError !== undefined;
  }

  /** Returns the error with which calls are refused now, if any. */
  refusal(): SynodError | undefined {
    if (this.isRunning) return this.divergence.error ?? this.removal;
    if (this.#endError !== undefined) return this.#endError;
    if (!this.incarnations.admission.admitted) return new NotAdmittedError(this.incarnations.waitsFor());
    return new NotAdmittedError(
      `${this.id} takes part after ${this.#leaseTicks * this.tickMs} ms: before it restarted, it may have granted a ` +
        'leader a longer lease with its earlier settings',
    );
  }

  /** Ends the node with a ReplicaFailedError. After any exception in the middle of a step, continuing would be unsafe. */
  fail(cause: unknown): void {
    this.failWith(ReplicaFailedError.of(cause));
  }

  /** Ends the node with an error that says what to do, such as one of the storage. */
  failWith(cause: unknown): void {
    if (this.hasEnded) return;
    const error = isSynodError(cause) ? cause : ReplicaFailedError.of(cause);
    const ofCalls = error instanceof ReplicaFailedError ? error : ReplicaFailedError.of(error);
    this.state = 'failed';
    this.#failed.reject(error);
    this.#end(ofCalls, error);
    this.events.emit({ type: 'failed', reason: ofCalls.reason, cause: ofCalls.cause });
  }

  /** Ends the node at once: nothing is stepped, saved, sent or applied afterwards. {@link NodeLoop.close} must follow. */
  stop(): void {
    this.state = 'closed';
    if (!this.hasEnded) this.#end(new ClosedError(`node ${this.id}`));
  }

  #end(ofCalls: SynodError, reason = ofCalls): void {
    this.#endError = ofCalls;
    this.isRunning = false;
    this.leader = undefined;
    this.#ticker.stop();
    this.#executor.stop();
    this.incarnations.stop(reason);
    for (const calls of [this.proposals, this.reads, this.leaderWaits]) calls.endAll(ofCalls);
    this.sender.stop();
    const taken = this.taker.abandon('the node has stopped');
    this.#partsStopped = Promise.all([
      this.applier.finishCommand(),
      this.receiver.stop(),
      taken,
      this.scrubber.reading,
    ]);
    this.#ending.abort(reason);
  }

  /** Waits for the work in flight, and closes the transport and then the storage. */
  async close(drainMs: number): Promise<void> {
    if (this.savesInFlight === 0) this.#savesEnded.resolve();
    const idle = Promise.all([this.#partsStopped, this.#savesEnded.promise]);
    // Saves that wait for disk space would keep the node open forever. Closing the storage rejects them.
    await this.diskSpace.doneOrFull(idle);
    const hasFailed = this.#endError instanceof ReplicaFailedError;
    try {
      if (!hasFailed) this.writeCounts.report();
      await this.transport.close({ drainMs });
    } finally {
      this.peers.close();
      if (!hasFailed) this.writeCounts.save();
      await this.storage.close();
    }
    await idle;
    this.events.emit({ type: 'closed' });
  }
}
