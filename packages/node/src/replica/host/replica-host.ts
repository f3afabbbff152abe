/**
 * One node of a cluster: runs its ticks, admits its peers, tracks its own admission, and contains the replicas of its
 * groups.
 */

import {
  ByteReader,
  type Clock,
  createMembership,
  type Defer,
  type EngineMessage,
  FingerprintBuilder,
  type HelloRefusal,
  type Incarnation,
  InvalidArgumentError,
  isSynodError,
  type LogIndex,
  type LogPosition,
  type NodeId,
  type NodeIdentity,
  type NodeStorage,
  type PeerHello,
  type SynodError,
  type Transport,
  type TransportHandler,
  votersOf,
} from '@synod/core';
import {
  CheckedStateMachine,
  deferred,
  parseArray,
  parseFunction,
  parseFunctions,
  parseInteger,
  parseKnown,
  parseNodeId,
  parseObject,
} from '@synod/core/toolkit';
import { Scheduler } from '../../scheduler.js';
import {
  ClosedError,
  DataLostError,
  IdentityMismatchError,
  IncarnationLostError,
  ReplicaFailedError,
} from '../errors.js';
import { EventStream, type HostEventListener, type RuntimeEvent } from '../events.js';
import { GroupReplica } from '../group/group-replica.js';
import { type PayloadWriters, payloadKinds } from '../group/payload.js';
import type { GroupOptions, Replica } from '../group/replica.js';
import { recordSkips } from '../group/skip-agreement.js';
import { checkRecoveredEntries, engineLimits, resolveLimits, resolveSnapshotInterval } from '../limits.js';
import { sharedTurns, systemClock, systemDefer, Ticker } from '../scheduling.js';
import { SnapshotStore } from '../snapshots/snapshot-store.js';
import { Admission, answerHello, IncarnationCorrections } from './admission.js';
import { type DiskSpaceUser, DiskSpaceWatch } from './disk-space-watch.js';
import {
  checkEngine,
  checkSettings,
  digestOf,
  identityOf,
  identityToRecord,
  sharedSettings,
  ticksToWait,
} from './group-identity.js';
import type { HostOptions, HostStatus, ReplicaHost } from './host.js';
import { type HostMessage, HostOutbox, readHostMessages, type SharedSettings } from './host-payload.js';
import { Marks } from './marks.js';
import { checkSettingsFit, PeerIdentities, sharedSizes } from './peer-identities.js';
import { ReopenableStorage } from './reopenable-storage.js';
import { WriteCounts } from './write-counts.js';

/**
 * Opens one node of a cluster and starts its transport. The caller then opens the node's groups.
 *
 * @throws DataLostError or IncarnationLostError when an earlier run has found that the storage lacks
 * acknowledged data.
 * @throws InvalidArgumentError when an option is out of range. If the transport cannot start, rejects with the
 * transport's error. In all cases the caller must close storage and transport.
 *
 * @example
 * ```ts
 * const host = await openReplicaHost({ id: 'n1', membershipIds: ['n1', 'n2', 'n3'], storage, transport });
 * const replica = host.openGroup({ createEngine, codec, stateMachine });
 * const { result } = await replica.propose(command);
 * await host.close();
 * ```
 */
export async function openReplicaHost(options: HostOptions): Promise<ReplicaHost> {
  const host = new Host(options);
  await host.open();
  return host;
}

/** Methods that the host calls on a replica, independent of its engine and state machine. */
type HostedReplica = DiskSpaceUser &
  Pick<
    GroupReplica<EngineMessage, unknown>,
    'currentMembership' | 'start' | 'tick' | 'receive' | 'receiveState' | 'peerDown' | 'failWith' | 'close'
  >;

/** Voters, and the index of the entry that contains them. */
interface Voters {
  readonly ids: readonly NodeId[];
  readonly index: LogIndex;
}

class Host implements ReplicaHost, TransportHandler {
  readonly id: NodeId;
  readonly #admitted = deferred();
  readonly admitted = this.#admitted.promise;
  readonly #failed = deferred<never>();
  readonly failed = this.#failed.promise;
  readonly #storage: NodeStorage;
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #seed: number | string;
  readonly #events: EventStream;
  readonly #marks: Marks;
  readonly #writeCounts: WriteCounts;
  readonly #admission: Admission;
  /** Time until this node may be admitted. It passes in ticks, so time in which the process was blocked does not count. */
  #admissionDelayMs: number;
  readonly #corrections: IncarnationCorrections;
  readonly #ticker: Ticker;
  readonly #groups = new Map<number, HostedReplica>();
  readonly #writers: PayloadWriters = new Map();
  readonly #outbox: HostOutbox;
  readonly #diskSpaceWatch: DiskSpaceWatch;
  readonly #scheduler: Scheduler;
  readonly #turns: Defer;
  readonly #identity: NodeIdentity;
  readonly #identities: PeerIdentities;
  /** Settings of open groups. Groups with equal settings share one object. */
  readonly #settings = new Map<string, SharedSettings>();
  /**
   * Peer incarnations that are being saved. Prevents two concurrent connections of the same peer from recording
   * different incarnations.
   */
  readonly #recording = new Map<NodeId, Promise<void>>();
  /** The latest voters that a peer has reported. A new member knows them before its own log contains them. */
  #reportedVoters: Voters = { ids: [], index: 0 };
  #state: HostStatus['state'] = 'running';
  readonly #groupStorages = new Map<number, ReopenableStorage>();
  #failure: SynodError | undefined;
  /** Why this storage must not be used. Set before the mark is durable, so that nothing is answered meanwhile. */
  #loss: SynodError | undefined;
  #isAdmitting = false;
  #closing: Promise<void> | undefined;

  constructor(options: HostOptions) {
    const { storage, transport } = checkHostOptions(options);
    this.id = parseNodeId(options.id, 'id');
    if (transport.local !== this.id) {
      throw new InvalidArgumentError(
        `the transport has the id ${transport.local}: use a transport with the id ${this.id}`,
      );
    }
    const founders = foundersOf(options);
    const { clusterId } = transport;
    this.#identity = { id: this.id, founders, ...(clusterId === undefined ? {} : { clusterId }) };
    this.#storage = storage;
    this.#transport = transport;
    this.#outbox = new HostOutbox(transport);
    this.#clock = options.clock ?? systemClock;
    this.#tickMs = parseInteger(options.tickMs ?? 50, 'tickMs', 1, 60_000);
    this.#diskSpaceWatch = new DiskSpaceWatch(
      storage,
      this.#groups,
      this.#tickMs,
      (event) => this.#emit(event),
      (cause) => this.#fail(cause),
    );
    const { defer = systemDefer } = options;
    this.#scheduler = options.scheduler ?? new Scheduler(this.#clock, defer);
    this.#turns = sharedTurns(defer);
    this.#seed = options.seed ?? storage.incarnations.own;
    this.#events = new EventStream(this.id, this.#clock);
    if (options.onEvent !== undefined) this.#events.subscribe(options.onEvent);
    this.#marks = new Marks(storage.incarnations, (cause) => this.#fail(cause));
    this.#admission = new Admission(this.id, founders, storage.incarnations.admitted);
    this.#corrections = new IncarnationCorrections(storage.incarnations, transport);
    this.#admissionDelayMs = parseInteger(options.admissionDelayMs ?? 0, 'admissionDelayMs', 0);
    const process = processNumber(`${this.#seed}/${this.#clock.now()}`);
    this.#writeCounts = new WriteCounts(storage, this.#marks, this.#outbox, process);
    this.#identities = new PeerIdentities({
      id: this.id,
      process,
      transport,
      founders,
      voters: () => this.#voters(),
      seen: (peer) => this.#writeCounts.of(peer),
      introduced: (peer, { founders: theirs, voters, index, seen }) => {
        const missing = this.#writeCounts.check(peer, seen);
        if (missing === undefined) this.#learn(theirs, voters, index);
        else this.#recordLoss('lost', missing);
      },
      matched: (peer) => this.#acceptedBy(peer),
      refused: ({ peer, group, refusal }) => this.#events.emit(group, { type: 'peerRefused', peer, refusal }),
    });
    this.#ticker = new Ticker(this.#clock, this.#tickMs, () => this.#tick());
  }

  async open(): Promise<void> {
    const loss = this.#recordedLoss();
    if (loss !== undefined) throw loss;
    await this.#transport.start(this, this.#storage.incarnations.own);
    this.#storage.failed?.catch((cause: unknown) => this.#fail(cause));
    this.#ticker.start();
    if (this.#admission.admitted) this.#admitted.resolve();
    else this.#admitIfAccepted();
  }

  openGroup<Message extends EngineMessage, Result>(options: GroupOptions<Message, Result>): Replica<Result> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#state === 'closed') throw new ClosedError(`host ${this.id}`);
    checkGroupOptions(options);
    const group = parseInteger(options.group ?? 0, 'group', 0, 0);
    if (this.#groups.has(group)) throw new InvalidArgumentError(`group ${group} is already open`);
    const membership = createMembership(this.#identity.founders);
    const externalLimits = {
      payloadBytesMax: Math.min(this.#transport.payloadBytesMax, Number.MAX_SAFE_INTEGER),
      writeBytesMax: this.#storage.writeBytesMax ?? Number.MAX_SAFE_INTEGER,
    };
    const settings = resolveLimits(options.limits ?? {}, externalLimits);
    const limits = engineLimits(settings, externalLimits);
    const stateMachine = new CheckedStateMachine(options.stateMachine);
    const storage = this.#groupStorages.get(group) ?? new ReopenableStorage(this.#storage);
    this.#groupStorages.set(group, storage);
    const recovered = storage.recover();
    checkEngine(recovered.identity, options.codec.kind);
    const longestRecovered = checkRecoveredEntries(limits, recovered, membership);
    const seed = `${this.#seed}/${group}`;
    const engine = options.createEngine({ id: this.id, membership, recovered, seed, limits });
    checkEngine(recovered.identity, engine.kind);
    const identity = identityOf(engine, this.#tickMs, options.stateMachine);
    checkSettings(recovered, identity);
    const sizes = sharedSizes(limits, settings, longestRecovered);
    const shared = this.#shared(sharedSettings(engine.status(), this.#tickMs, options.stateMachine, sizes));
    checkSettingsFit(shared, externalLimits.payloadBytesMax);
    const listed = checkSkips(options.skipCommands ?? []);
    const { skips, recorded } = recordSkips(this.#marks, group, listed, recovered.snapshot?.index ?? 0);
    const replica = new GroupReplica({
      id: this.id,
      group,
      engine,
      codec: options.codec,
      stateMachine,
      digest: digestOf(options.stateMachine),
      membership,
      snapshots: new SnapshotStore(storage, recovered.snapshot, this.#scheduler, recorded),
      storage,
      marks: this.#marks,
      identityToRecord: identityToRecord(recovered.identity, identity),
      ticksToWait: ticksToWait(recovered.identity, identity, this.#tickMs),
      space: this.#storage.space,
      transport: this.#transport,
      settings,
      ...resolveSnapshotInterval(options),
      skips,
      clock: this.#clock,
      writers: this.#writers,
      defer: this.#turns,
      scheduler: this.#scheduler,
      tickMs: this.#tickMs,
      events: this.#events,
      admissionGap: () => this.#admissionGap(),
      stopped: (what, error) => this.#replicaStopped(what, error),
      dataLost: (reason) => this.#recordLoss('lost', reason),
      sendState: (to, content) => this.#outbox.send(to, { type: 'state', group, content }),
      closed: () => {
        this.#groups.delete(group);
        this.#identities.closed(group);
      },
    });
    this.#groups.set(group, replica);
    this.#identities.opened(group, shared);
    if (this.#admission.admitted) replica.start();
    return replica;
  }

  status(): HostStatus {
    return {
      id: this.id,
      incarnation: this.#storage.incarnations.own,
      state: this.#state,
      founders: this.#identity.founders,
      admission: this.#admission.status(),
      mismatches: this.#identities.mismatches,
      connected: this.#transport.connected(),
      groups: [...this.#groups.keys()].sort((left, right) => left - right),
    };
  }

  onEvent(listener: HostEventListener): () => void {
    return this.#events.subscribe(listener);
  }

  close(options?: { readonly drainMs?: number }): Promise<void> {
    this.#closing ??= this.#close(options);
    return this.#closing;
  }

  recordPeer(peer: PeerHello): Promise<HelloRefusal | undefined> {
    return this.admit(peer);
  }

  async admit(hello: PeerHello): Promise<HelloRefusal | undefined> {
    const pendingRecord = () => this.#recording.get(hello.id);
    for (let record = pendingRecord(); record !== undefined; record = pendingRecord()) await record;
    // There must be no `await` between this lookup and recording the incarnation. Otherwise two connections of one peer
    // could both find that no incarnation is recorded.
    const { incarnations } = this.#storage;
    const known = incarnations.known(hello.id);
    const answer = answerHello(hello, known);
    if (answer === 'accept') return undefined;
    if (answer !== 'record' && !this.#corrections.isConfirmed(hello, this.#latestVoters())) {
      this.#emit({ type: 'peerRefused', peer: hello.id, refusal: answer });
      return answer;
    }
    const recorded = incarnations.record(hello.id, hello.incarnation, known);
    this.#recording.set(
      hello.id,
      recorded.catch(() => undefined),
    );
    try {
      await recorded;
      if (known !== undefined) this.#emit({ type: 'incarnationCorrected', peer: hello.id });
      return undefined;
    } catch (cause) {
      const isFull = isStorageFull(cause);
      if (!isFull) this.#fail(cause);
      return {
        code: 'UNKNOWN_NODE',
        reason: `${this.id} cannot record the incarnation of ${hello.id}: its ${isFull ? 'disk is full' : 'storage failed'}`,
      };
    } finally {
      this.#recording.delete(hello.id);
    }
  }

  onPeerUp(peer: NodeId): void {
    if (this.#state !== 'running') return;
    this.#emit({ type: 'peerUp', peer });
    this.#identities.peerUp(peer);
  }

  onPeerDown(peer: NodeId, reason: string): void {
    this.#emit({ type: 'peerDown', peer, reason });
    this.#identities.peerDown(peer);
    if (this.#state === 'running') this.#writeCounts.save();
    for (const replica of [...this.#groups.values()]) replica.peerDown(peer);
  }

  onRefused(peer: NodeId, refusal: HelloRefusal): void {
    if (this.#state !== 'running') return;
    this.#emit({ type: 'refusedByPeer', peer, refusal });
    // The voters are known only once a group has read its log.
    const voters = this.#groups.size === 0 ? undefined : this.#voters().ids.length;
    if (this.#admission.refusedBy(peer, refusal, voters) === 'lost') {
      // Without a mark, a founder could admit itself at its next start. Other nodes need the peers that refuse them.
      if (this.#admission.admitted || this.#admissionDelayMs > 0 || this.#isAdmitting)
        return this.#recordLoss('wiped', peer);
      return this.#fail(new IncarnationLostError(this.id, peer, refusal.reason));
    }
    if (refusal.code === 'INCARNATION_LOST' && this.#admission.admitted)
      this.#corrections.reportRefusal(peer);
  }

  incarnationOf(peer: NodeId): Incarnation | undefined {
    // The records of a node that is not admitted, or that has failed, may be wrong.
    const isTrusted = this.#state === 'running' && this.#admission.admitted;
    return isTrusted ? this.#storage.incarnations.known(peer) : undefined;
  }

  onPayload(from: NodeId, payload: Uint8Array): void {
    if (payload[0] === payloadKinds.host) return this.#receiveHostPayload(from, payload.subarray(1));
    // A node that is not admitted must not process group messages, because it might answer with a vote or an
    // acknowledgement.
    if (!this.#admission.admitted || this.#loss !== undefined || !this.#identities.accepts(from, 0)) return;
    this.#groups.get(0)?.receive(from, payload);
  }

  #tick(): void {
    this.#marks.tick();
    this.#diskSpaceWatch.tick();
    this.#admissionDelayMs -= this.#tickMs;
    this.#admitIfAccepted();
    this.#writeCounts.tick(this.#tickMs);
    this.#identities.tick();
    for (const replica of this.#groups.values()) replica.tick();
  }

  #receiveHostPayload(from: NodeId, payload: Uint8Array): void {
    if (this.#state !== 'running') return;
    try {
      for (const message of readHostMessages(new ByteReader(payload)))
        this.#receiveHostMessage(from, message);
    } catch (error) {
      // Only decoding can throw here.
      const reason = error instanceof Error ? error.message : String(error);
      this.#emit({ type: 'payloadDropped', peer: from, reason });
    }
  }

  #receiveHostMessage(from: NodeId, message: HostMessage): void {
    if (message.type === 'writes') this.#writeCounts.receive(from, message);
    else if (message.type === 'incarnationRefused' || message.type === 'incarnationConfirmed') {
      if (this.#identities.matches(from)) this.#corrections.receive(from, message);
    } else if (message.type !== 'state') this.#identities.receive(from, message);
    else if (this.#identities.accepts(from, message.group))
      this.#groups.get(message.group)?.receiveState(from, message.content);
  }

  /** Processes the current voters that a peer reports. */
  #learn(founders: readonly NodeId[], voters: readonly NodeId[], index: LogIndex): void {
    // A peer with other founding members belongs to another cluster.
    if (voters.length === 0 || founders.join() !== this.#identity.founders.join()) return;
    if (index > this.#reportedVoters.index) this.#reportedVoters = { ids: voters, index };
    if (!this.#admission.admitted) this.#admission.votersAre(voters, index);
  }

  /** Returns the voters of the group with the latest membership change. */
  #voters(): Voters {
    let latest = { ids: this.#identity.founders, index: 0 };
    for (const group of this.#groups.values()) {
      const { membership, index } = group.currentMembership;
      if (index > latest.index) latest = { ids: votersOf(membership), index };
    }
    return latest;
  }

  #latestVoters(): readonly NodeId[] {
    const own = this.#voters();
    return own.index >= this.#reportedVoters.index ? own.ids : this.#reportedVoters.ids;
  }

  /** Counts a peer towards this node's admission, after the peer has recorded this node's incarnation. */
  #acceptedBy(peer: NodeId): void {
    if (this.#state !== 'running') return;
    this.#admission.acceptedBy(peer);
    if (this.#admission.admitted) return;
    const { acceptances, acceptancesNeeded: needed } = this.#admission;
    this.#emit({ type: 'acceptedByPeer', peer, acceptances, needed });
    this.#admitIfAccepted();
  }

  #shared(settings: SharedSettings): SharedSettings {
    const key = JSON.stringify(settings);
    const known = this.#settings.get(key);
    if (known !== undefined) return known;
    this.#settings.set(key, settings);
    return settings;
  }

  #admitIfAccepted(): void {
    if (this.#isAdmitting || this.#admission.admitted || !this.#admission.hasEnoughAcceptances) return;
    if (this.#admissionDelayMs > 0 || this.#loss !== undefined) return;
    this.#isAdmitting = true;
    this.#storage.incarnations.admit(this.#identity).then(
      () => this.#admittedNow(),
      (cause: unknown) => {
        // Recording the admission is retried at the next tick.
        this.#isAdmitting = false;
        if (!isStorageFull(cause)) this.#fail(cause);
      },
    );
  }

  #admittedNow(): void {
    if (this.#state !== 'running' || this.#loss !== undefined) return;
    this.#admission.admit();
    this.#emit({ type: 'admitted' });
    this.#admitted.resolve();
    for (const replica of this.#groups.values()) replica.start();
  }

  #admissionGap(): string {
    const { acceptances, acceptancesNeeded } = this.#admission;
    if (acceptances >= acceptancesNeeded && this.#admissionDelayMs > 0)
      return `${this.id} founds a new cluster in ${this.#admissionDelayMs} ms, unless a member of an existing one reaches it`;
    if (acceptances >= acceptancesNeeded)
      return `${this.id} was accepted by enough voters and is recording its admission`;
    return (
      `${this.id} does not take part yet: at its first start ${acceptancesNeeded} other voters must accept it, but only ` +
      `${acceptances} did. Start the other nodes`
    );
  }

  #replicaStopped(what: 'storage' | 'replica', error: ReplicaFailedError): void {
    this.#failed.reject(error);
    // Writing or reading a snapshot can also reveal that the storage, which all groups share, has failed.
    if (
      what === 'storage' ||
      (isSynodError(error.cause) && ['STORAGE_FAILED', 'STORAGE_LOST'].includes(error.cause.code))
    )
      this.#fail(error);
  }

  /** Stops the host for good. The mark is stored first, because the process may end as soon as the host has failed. */
  #recordLoss(name: 'lost' | 'wiped', text: string): void {
    if (this.#loss !== undefined) return;
    void this.#marks.set(name, text).then(() => this.#fail(this.#loss));
    this.#loss = this.#recordedLoss();
  }

  #recordedLoss(): SynodError | undefined {
    const [reason, peer] = [this.#marks.get('lost'), this.#marks.get('wiped')];
    if (reason !== undefined) return new DataLostError(this.id, reason);
    if (peer === undefined) return undefined;
    return new IncarnationLostError(this.id, peer, `${peer} has recorded another incarnation of ${this.id}`);
  }

  /** Stops the whole host, because the node has lost its storage or may not take part. */
  #fail(cause: unknown): void {
    if (this.#state !== 'running') return;
    this.#state = 'failed';
    const error = isSynodError(cause) ? cause : new ReplicaFailedError(String(cause), 'none', cause);
    this.#failure = error;
    this.#ticker.stop();
    this.#emit({ type: 'failed', reason: error.message, cause: error });
    this.#admitted.reject(error);
    this.#failed.reject(error);
    const forReplicas =
      error instanceof ReplicaFailedError ? error : new ReplicaFailedError(error.message, 'none', error);
    for (const replica of this.#groups.values()) replica.failWith(forReplicas);
  }

  async #close(options?: { readonly drainMs?: number }): Promise<void> {
    if (this.#state === 'running') this.#state = 'closed';
    this.#ticker.stop();
    this.#admitted.reject(new ClosedError(`host ${this.id}`));
    const closed = Promise.all([...this.#groups.values()].map((replica) => replica.close()));
    // Saves that wait for disk space would keep replicas open forever. Closing the storage rejects these saves.
    await this.#diskSpaceWatch.doneOrFull(closed, this.#clock);
    try {
      if (this.#state === 'closed') this.#writeCounts.report();
      await this.#transport.close(options);
    } finally {
      if (this.#state === 'closed') this.#writeCounts.save();
      await this.#storage.close();
    }
    await closed;
    this.#emit({ type: 'closed' });
  }

  #emit(event: RuntimeEvent): void {
    this.#events.emit(undefined, event);
  }
}

function isStorageFull(cause: unknown): boolean {
  return isSynodError(cause) && cause.code === 'STORAGE_FULL';
}

/**
 * Returns the founding voters: those recorded in the storage or, if there is no record, those in the options.
 *
 * @throws IdentityMismatchError when the storage belongs to another node or cluster.
 */
function foundersOf({ id, membershipIds, storage, transport }: HostOptions): readonly NodeId[] {
  const recorded = storage.incarnations.identity;
  // A string is iterable too, so it would be parsed as a list of one-letter node ids.
  const given = [
    ...parseArray(membershipIds ?? recorded?.founders ?? missingFounders(), 'membershipIds'),
  ].sort();
  createMembership(given);
  if (recorded === undefined) return given;
  const { clusterId = recorded.clusterId } = transport;
  if (recorded.id !== id) throw new IdentityMismatchError('id', recorded.id, id);
  if (recorded.clusterId !== undefined && clusterId !== undefined && clusterId !== recorded.clusterId)
    throw new IdentityMismatchError('clusterId', recorded.clusterId, clusterId);
  if (given.join() !== recorded.founders.join())
    throw new IdentityMismatchError('membershipIds', recorded.founders.join(', '), given.join(', '));
  return recorded.founders;
}

function missingFounders(): never {
  throw new InvalidArgumentError(
    'membershipIds is missing: a new storage needs the founding voters of the cluster',
  );
}

function processNumber(text: string): number {
  return Number.parseInt(new FingerprintBuilder().text(text).digest().slice(0, 12), 16);
}

function checkSkips(skips: readonly LogPosition[]): readonly LogPosition[] {
  for (const skip of parseArray(skips, 'skipCommands')) {
    const { index, term } = parseObject(skip, 'an element of skipCommands');
    parseInteger(index, 'index in skipCommands', 1);
    parseInteger(term, 'term in skipCommands', 0);
  }
  return skips;
}

/**
 * Checks the types of the options of a host, for callers without TypeScript. Ranges are checked where they are used.
 *
 * @returns The same options.
 * @throws InvalidArgumentError naming the first option of a wrong type.
 */
function checkHostOptions(options: HostOptions): HostOptions {
  const { storage, transport, clock, defer, onEvent } = parseKnown(options, 'the options of the host', [
    'id',
    'membershipIds',
    'storage',
    'transport',
    'clock',
    'defer',
    'scheduler',
    'tickMs',
    'admissionDelayMs',
    'seed',
    'onEvent',
  ]);
  parseFunctions(storage, 'storage', ['recover', 'save', 'beginSnapshot', 'openSnapshot', 'close']);
  parseFunctions(transport, 'transport', ['start', 'send', 'close']);
  if (clock !== undefined) parseFunctions(clock, 'clock', ['now', 'after']);
  if (defer !== undefined) parseFunction(defer, 'defer');
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  return options;
}

/**
 * Checks the types of the options of a group, except its state machine.
 *
 * @throws InvalidArgumentError naming the first option of a wrong type.
 */
function checkGroupOptions<Message extends EngineMessage, Result>(
  options: GroupOptions<Message, Result>,
): void {
  const { createEngine, codec, limits } = parseKnown(options, 'the options of the group', [
    ...['group', 'createEngine', 'codec', 'stateMachine', 'limits'],
    ...['snapshotEveryEntries', 'snapshotEveryBytes', 'skipCommands'],
  ]);
  parseFunction(createEngine, 'createEngine');
  parseFunctions(codec, 'codec', ['encode', 'decode']);
  if (limits !== undefined) parseObject(limits, 'limits');
}
