/**
 * A simulated node: an engine, a disk and a state machine. Replaces the production runtime by a fast model in virtual
 * time that can crash between any two steps.
 */

import {
  type ConsensusEngine,
  EffectExecutor,
  type Effects,
  type EngineEvent,
  type EngineInput,
  type EngineMessage,
  type EngineStatus,
  type EngineTiming,
  type LogIndex,
  type LogPosition,
  type Membership,
  type MembershipChange,
  type NodeId,
  type Random,
  type SnapshotMeta,
  type SnapshotOffer,
  type StateMachine,
  type Term,
} from '@synod/core';
import { invariant } from '@synod/core/internal';
import type { EngineStep } from '@synod/core/recording';
import type { LeaseWatch } from '../checks/lease-watch.js';
import { ReportedState } from '../checks/reported-state.js';
import type { SafetyLedger } from '../checks/safety-ledger.js';
import { check, guardEngine, stepGuarded, takeEffectsGuarded } from '../checks/violation.js';
import type { Coverage } from '../coverage.js';
import { exponential } from '../drawing.js';
import type { EventQueue } from '../event-queue.js';
import type { Conditions } from '../scripts/script.js';
import type { CheckedEngine, DurableVote, Subject } from '../subject.js';
import { AppliedMachine, type CallResult, type ChangeResult } from './applied-machine.js';
import { ModelledStore, type StopReason, type StoreOwner } from './modelled-store.js';
import { NodeClock, ProcessPause } from './node-clock.js';
import type { SimulatedDisk, StoredSnapshot } from './simulated-disk.js';

/** The environment of a node: time, network, storage and checks. */
export interface NodeEnvironment<Message extends EngineMessage> {
  readonly queue: EventQueue;
  readonly conditions: Conditions;
  readonly coverage: Coverage;
  readonly ledger: SafetyLedger;
  readonly leases: LeaseWatch;
  /** Timing set by an operator; `undefined` for the timing in the engine's options. */
  readonly timing: () => EngineTiming | undefined;
  /** Sends a message. */
  readonly send: (message: Message) => void;
  /** Called with every engine event. */
  readonly onEvent: (node: NodeId, isLeader: boolean, event: EngineEvent) => void;
  /** Transfers a snapshot to a peer. */
  readonly transferSnapshot: (from: NodeId, to: NodeId, snapshot: StoredSnapshot, message: Message) => void;
  /** Called with every input before the engine processes it; for recordings. */
  readonly onInput: ((node: NodeId, starts: number, input: EngineStep<Message>) => void) | undefined;
  readonly createEngine: (id: NodeId, starts: number, disk: SimulatedDisk) => ConsensusEngine<Message>;
}

/** A node of the simulated cluster. */
export class SimulatedNode<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
> {
  readonly id: NodeId;
  readonly store: ModelledStore;
  readonly pause: ProcessPause;
  readonly snapshots: NodeSnapshots<Message>;
  /** `lost` if the node never returns. */
  state: 'up' | 'down' | 'lost' = 'down';
  /** Number of times that the process was started. */
  starts = 0;
  /** Additional time for every input in microseconds, set by faults. */
  slowTurnUs = 0;
  slowSyncUs = 0;
  tickRate = 1;
  readonly #subject: Subject<Message, Machine, Input, Output>;
  readonly #environment: NodeEnvironment<Message>;
  readonly #random: Random;
  readonly #readModes: Random;
  readonly #claims: ClaimCheck<Message>;
  readonly #reported: ReportedState;
  readonly #onStopped: (node: NodeId, reason: StopReason) => void;
  #engine: ConsensusEngine<Message> | undefined;
  #executor: EffectExecutor<Message>;
  #isTurnPlanned = false;
  #isApplyPlanned = false;
  #isInTurn = false;
  #applied: AppliedMachine<Machine, Input, Output>;
  #calls = 0;
  readonly clock = new NodeClock((missed) =>
    this.step(missed === 0 ? { type: 'tick' } : { type: 'tick', missed }),
  );

  constructor(
    id: NodeId,
    subject: Subject<Message, Machine, Input, Output>,
    environment: NodeEnvironment<Message>,
    random: Random,
    onStopped: (node: NodeId, reason: StopReason) => void,
  ) {
    this.id = id;
    this.#subject = subject;
    this.#environment = environment;
    this.#random = random;
    this.#readModes = random.fork('read modes');
    this.#onStopped = onStopped;
    this.pause = new ProcessPause(environment.queue);
    this.store = new ModelledStore(this.#owner());
    this.#reported = new ReportedState(id, environment.ledger, environment.coverage);
    this.#claims = new ClaimCheck(id, subject.engine, environment.ledger, this.disk);
    this.snapshots = new NodeSnapshots(this, environment, (message, meta) =>
      subject.engine.codec.withSnapshot(message, meta),
    );
    this.#applied = this.#emptyMachine();
    this.#executor = this.#newExecutor();
  }

  /** Whether the node is the leader, according to its latest event. */
  get isLeader(): boolean {
    return this.#reported.isLeader;
  }

  get term(): Term {
    return this.#reported.term;
  }

  /** Whether the process runs and is not paused. */
  get isResponsive(): boolean {
    return this.state === 'up' && !this.pause.isActive;
  }

  /** Whether the node's disk contains everything that the node has acknowledged. */
  get isIntact(): boolean {
    return this.state !== 'lost';
  }

  /** State that is known to be durable. */
  get disk(): SimulatedDisk {
    return this.store.disk;
  }

  /** Digest of the engine, for the trace hash. */
  fingerprint(): string {
    return this.#engine?.fingerprint() ?? '';
  }

  /** Whether its engine runs. */
  get isRunning(): boolean {
    return this.#engine !== undefined;
  }

  /** Index of the last applied entry. */
  get machineIndex(): LogIndex {
    return this.#applied.index;
  }

  /** Index and term of the last applied entry. */
  get machinePosition(): LogPosition {
    return { index: this.#applied.index, term: this.#applied.term };
  }

  /** Serializes the state machine. */
  stateBytes(): Uint8Array {
    return this.#applied.bytes();
  }

  /** The membership at the last applied index. */
  appliedMembership(): Membership {
    const status = guardEngine(this.id, () => this.#requireEngine().status());
    return status.appliedMembership ?? status.membership;
  }

  /** Digest of the state machine. */
  stateDigest(): string {
    return this.#applied.digest();
  }

  /** Starts the process with the state on disk. */
  start(): void {
    invariant(this.state === 'down', `${this.id} must be down before it starts`);
    this.state = 'up';
    this.starts++;
    this.#applied = this.#emptyMachine();
    this.#executor = this.#newExecutor();
    this.#reported.commitIndex = 0;
    if (this.disk.snapshot !== undefined && this.starts > 1)
      this.#environment.coverage.reach('restart from a snapshot');
    this.#environment.ledger.started(this.id, this.disk);
    const termBefore = this.#claims.durable()?.term ?? 0;
    this.#engine = guardEngine(this.id, () =>
      this.#environment.createEngine(this.id, this.starts, this.disk),
    );
    const { term, membership } = this.#engine.status();
    check(
      term >= termBefore,
      'monotonicity',
      () => `${this.id} restarts in term ${term}, but its disk contains term ${termBefore}`,
    );
    this.#reported.begin(term, membership);
    const timing = this.#environment.timing();
    if (timing !== undefined) this.retime(timing);
    this.settle();
  }

  /** Shuts the process down gracefully: pending writes are completed first. */
  shutDown(): void {
    if (this.state !== 'up') return;
    this.store.flush();
    this.stop('shut down');
  }

  /** Ends the process immediately. Pending writes are lost, or a prefix of them is kept. */
  stop(reason: StopReason): void {
    if (this.state !== 'up') return;
    this.state = 'down';
    this.#reported.isLeader = false;
    this.store.end();
    this.#engine = undefined;
    this.#executor.stop();
    this.#isTurnPlanned = false;
    this.#isApplyPlanned = false;
    this.#applied.abandon();
    this.pause.end();
    this.clock.restart();
    this.#onStopped(this.id, reason);
  }

  /** Proposes a client's command. */
  propose(data: Uint8Array, end: (result: CallResult<Output>) => void): void {
    const proposal = ++this.#calls;
    this.#applied.awaitProposal(proposal, data, end);
    this.step({ type: 'propose', commands: [{ proposal, data }] });
  }

  /**
   * Executes a client's read. With bounded clock drift, half of the reads use the leader's lease. All other reads use a
   * quorum.
   */
  read(input: Input, end: (result: CallResult<Output>) => void): void {
    const context = ++this.#calls;
    this.#applied.awaitRead(context, input, end);
    const special = this.#environment.conditions.clockDriftMax === undefined ? 'quorum' : 'lease';
    const mode = this.#readModes.chance(0.5) ? special : 'index';
    // As in production, the engine must know the elapsed time before it uses a lease.
    if (mode === 'lease') this.clock.catchUp();
    this.step({ type: 'read', context, mode });
    // The answer is checked first, because a stale answer is a more precise finding than an invalid lease.
    if (mode === 'lease') this.#environment.leases.asked(this);
  }

  /** Requests a membership change. */
  changeMembership(change: MembershipChange, end: (result: ChangeResult) => void): void {
    const proposal = ++this.#calls;
    this.#applied.awaitChange(proposal, end);
    this.step({ type: 'changeMembership', change, proposal });
  }

  /** Status of its engine; `undefined` while the process is stopped. */
  status(): EngineStatus | undefined {
    return this.#engine?.status();
  }

  /** Called at every tick of its clock. */
  tick(): void {
    if (this.state === 'up') this.clock.tick(this.pause.isActive);
  }

  /** Changes the timing of the engine. */
  retime(timing: EngineTiming): void {
    this.#environment.coverage.reach('timing changed');
    this.step({ type: 'retime', timing });
  }

  /**
   * Passes an input to the engine. Its effects are executed immediately, or later together with those of other inputs.
   */
  step(input: EngineInput<Message>): void {
    const engine = this.#engine;
    if (engine === undefined) return;
    this.#environment.onInput?.(this.id, this.starts, input);
    stepGuarded(this.id, engine, input);
    const turnUs = this.#environment.conditions.turnUs + this.slowTurnUs;
    if (turnUs === 0) return this.settle();
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    this.#later(turnUs, () => {
      this.#isTurnPlanned = false;
      this.settle();
    });
  }

  /** Collects and executes the engine's effects until none are left or too many writes are pending. */
  settle(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    for (let rounds = 0; ; rounds++) {
      const engine = this.#engine;
      if (engine === undefined || this.store.saving >= this.#environment.conditions.savesInFlightMax) break;
      this.#environment.onInput?.(this.id, this.starts, { type: 'takeEffects' });
      const effects = takeEffectsGuarded(this.id, engine);
      if (effects === undefined) break;
      check(rounds < 10_000, 'engine', () => `the engine of ${this.id} never stops returning effects`);
      this.#execute(effects);
    }
    this.#isInTurn = false;
  }

  #execute(effects: Effects<Message>): void {
    const { save } = effects;
    if (save !== undefined) {
      // Check only the entries that the node wrote as leader of its last reported term. It may have lost its leadership
      // since.
      const { isLeader, term } = this;
      if (isLeader && save.entries.some((entry) => entry.kind === 'membership' && entry.term === term))
        this.#environment.ledger.changesMembers(this.id, term, this.#requireEngine().status().commitIndex);
      this.#environment.ledger.wrote(this.id, save);
    }
    for (const event of effects.events) {
      this.#environment.onEvent(this.id, this.isLeader, event);
      this.#reported.apply(event);
    }
    // Wait for the remaining effects, because an event may refer to entries that are only in the next write.
    if (effects.hasMore !== true) this.#reported.endTurn();
    this.#executor.execute(effects);
    for (const refusal of effects.refused) this.#applied.refuse(refusal);
    this.#planApply();
  }

  /** Creates the executor for one start of the process. */
  #newExecutor(): EffectExecutor<Message> {
    const executor = new EffectExecutor<Message>({
      step: (input) => this.step(input),
      send: (messages) => {
        for (const message of messages) this.#send(message);
      },
      save: (save) => this.store.save(save.write, () => executor.saved(save)),
      sendSnapshot: (offer) => this.snapshots.offer(offer),
      install: (meta) => this.#applied.install(meta),
      apply: (entries) => this.#applied.commit(entries),
      answer: (reads) => this.#applied.confirm(reads),
    });
    return executor;
  }

  #send(message: Message): void {
    this.#claims.check(message);
    this.#environment.send(message);
  }

  #planApply(): void {
    const { applyUs } = this.#environment.conditions;
    if (applyUs === 0) return this.#apply();
    if (this.#isApplyPlanned || !this.#applied.hasWork) return;
    this.#isApplyPlanned = true;
    this.#later(exponential(this.#random, applyUs), () => {
      this.#isApplyPlanned = false;
      if (this.#engine !== undefined) this.#apply();
      this.settle();
    });
  }

  #apply(): void {
    const before = this.#applied.appliedThrough;
    this.#applied.apply();
    const through = this.#applied.appliedThrough;
    if (through > before) {
      this.#environment.onInput?.(this.id, this.starts, { type: 'applied', through });
      const engine = this.#requireEngine();
      guardEngine(this.id, () => engine.step({ type: 'applied', through }));
      const { snapshotEvery } = this.#environment.conditions;
      if (snapshotEvery > 0 && through >= (this.disk.snapshot?.meta.index ?? 0) + snapshotEvery)
        this.snapshots.take();
    }
    this.#applied.answerReads();
  }

  #emptyMachine(): AppliedMachine<Machine, Input, Output> {
    const { id, disk } = this;
    const { workload } = this.#subject;
    return new AppliedMachine({ ...this.#environment, id, workload, disk, isLeader: () => this.isLeader });
  }

  /** Schedules a callback for the current process. The callback is delayed while the process is paused. */
  #later(delayUs: number, run: () => void, otherwise?: () => void): void {
    const { starts } = this;
    const attempt = () => {
      if (this.starts !== starts || this.state !== 'up') return otherwise?.();
      if (this.pause.isActive) this.pause.delay(attempt);
      else run();
    };
    this.#environment.queue.after(delayUs, attempt);
  }

  #owner(): StoreOwner {
    const { coverage, conditions } = this.#environment;
    return {
      random: this.#random,
      coverage,
      meanSyncUs: () => conditions.syncUs + this.slowSyncUs,
      later: (delayUs, run, otherwise) => this.#later(delayUs, run, otherwise),
      stop: (reason) => this.stop(reason),
      settle: () => this.settle(),
    };
  }

  #requireEngine(): ConsensusEngine<Message> {
    invariant(this.#engine !== undefined, `the engine of ${this.id} must be running`);
    return this.#engine;
  }
}

/** The part of a node that its snapshots use. */
type SnapshotOwner<Message extends EngineMessage> = Pick<
  SimulatedNode<Message, StateMachine<unknown>, unknown, unknown>,
  | 'id'
  | 'store'
  | 'disk'
  | 'starts'
  | 'isRunning'
  | 'machinePosition'
  | 'stateBytes'
  | 'appliedMembership'
  | 'step'
>;

/** Takes, sends and stores snapshots for one node. */
class NodeSnapshots<Message extends EngineMessage> {
  readonly #node: SnapshotOwner<Message>;
  readonly #environment: NodeEnvironment<Message>;
  readonly #withSnapshot: (message: Message, meta: SnapshotMeta) => Message;
  /** Value of the node's `starts` when it began the snapshot that is in progress. */
  #takingSince: number | undefined;

  /** @param withSnapshot - Returns a copy of an offer that describes a different snapshot. */
  constructor(
    node: SnapshotOwner<Message>,
    environment: NodeEnvironment<Message>,
    withSnapshot: (message: Message, meta: SnapshotMeta) => Message,
  ) {
    this.#node = node;
    this.#environment = environment;
    this.#withSnapshot = withSnapshot;
  }

  /** Takes a snapshot now, as requested by an operator or by the snapshot policy. */
  take(): void {
    const node = this.#node;
    const { starts } = node;
    const position = node.machinePosition;
    const isNewer = position.index > (node.disk.snapshot?.meta.index ?? 0);
    if (!node.isRunning || this.#takingSince === starts || !isNewer) return;
    const membership = node.appliedMembership();
    this.#environment.ledger.memberships.snapshotTaken(node.id, position.index, membership);
    const meta: SnapshotMeta = { ...position, membership };
    this.#takingSince = starts;
    node.store.storeSnapshot({ meta, bytes: node.stateBytes() }, (outcome) => {
      if (node.starts !== starts) return;
      this.#takingSince = undefined;
      if (outcome !== 'stored') return;
      this.#environment.coverage.reach('snapshot taken');
      node.step({ type: 'snapshotSaved', meta });
    });
  }

  /** Stores a snapshot from a peer, and then passes the accompanying message to the engine. */
  receive(snapshot: StoredSnapshot, message: Message, done: (stored: boolean) => void): void {
    const node = this.#node;
    node.store.storeSnapshot(snapshot, (outcome) => {
      if (outcome === 'failed' || !node.isRunning) return done(false);
      node.step({ type: 'receive', message });
      done(true);
    });
  }

  /** Sends the newest snapshot to a peer. That snapshot can be newer than the one that the engine requested. */
  offer({ to, meta, message }: SnapshotOffer<Message>): void {
    const node = this.#node;
    const stored = node.disk.snapshot;
    if (stored === undefined) return node.step({ type: 'snapshotSent', peer: to, delivered: false });
    check(
      stored.meta.index >= meta.index,
      'engine',
      () => `${node.id} offers a snapshot at index ${meta.index} that it does not have`,
    );
    const offer = stored.meta.index === meta.index ? message : this.#withSnapshot(message, stored.meta);
    this.#environment.transferSnapshot(node.id, to, stored, offer);
  }
}

/** Checks that the state on which a node's messages rely is durable. */
class ClaimCheck<Message extends EngineMessage> {
  readonly #id: NodeId;
  readonly #engine: CheckedEngine<Message>;
  readonly #ledger: SafetyLedger;
  readonly #disk: SimulatedDisk;

  constructor(id: NodeId, engine: CheckedEngine<Message>, ledger: SafetyLedger, disk: SimulatedDisk) {
    this.#id = id;
    this.#engine = engine;
    this.#ledger = ledger;
    this.#disk = disk;
  }

  /** Checks a message before it is sent. */
  check(message: Message): void {
    const claim = this.#engine.claim?.(message);
    if (claim === undefined) return;
    // Leading a term requires no further durable state.
    const durable = claim.type === 'leads' ? undefined : this.durable();
    this.#ledger.checkClaim(this.#id, claim, this.#disk, durable);
  }

  /** Term and vote on the disk; `undefined` when the engine's hard state cannot be decoded. */
  durable(): DurableVote | undefined {
    const { readHardState } = this.#engine;
    if (readHardState === undefined) return undefined;
    const { hardState } = this.#disk;
    return hardState === undefined ? { term: 0, votedFor: undefined } : readHardState(hardState);
  }
}
