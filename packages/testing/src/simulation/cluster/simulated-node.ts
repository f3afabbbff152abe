/**
 * A simulated node: an engine, a disk and a state machine. Replaces the production runtime with a fast model in virtual
 * time that can crash between any two steps. The engine does no I/O: it returns effects (writes, messages, committed
 * entries and events), which the node executes.
 */

import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  type Effects,
  type EngineEvent,
  type EngineInput,
  type EngineMessage,
  type EngineStatus,
  type EngineTiming,
  type MembershipChange,
  type NodeId,
  type Random,
  type ReadMode,
  type SnapshotOffer,
  type Term,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { beginFrame, endFrame } from '@synod/integrity';
import { isRefused } from '../../refused-start.js';
import { checkRestartTerm, durableVote } from '../checks/claims.js';
import type { LeaseWatch } from '../checks/lease-watch.js';
import { ReportedState } from '../checks/reported-state.js';
import { check, guardEngine } from '../checks/violation.js';
import { exponential } from '../drawing.js';
import type { OptionsEdit, Script } from '../scripts/script.js';
import type { RunOptions } from '../subject.js';
import { AppliedMachine, type CallResult, type ChangeResult, type MachineWorld } from './applied-machine.js';
import { editFounders } from './edited-options.js';
import type { Links, LinkWorld } from './links.js';
import { ModelledStore, type StopReason } from './modelled-store.js';
import { ProcessPause } from './process-pause.js';
import type { SimulatedDisk, StoredSnapshot } from './simulated-disk.js';

/** The parts of the simulation that a node uses. */
export interface NodeWorld extends MachineWorld, LinkWorld {
  readonly script: Script;
  readonly links: Links;
  readonly leases: LeaseWatch;
  readonly nodes: readonly SimulatedNode[];
  /** Timing set by an operator; `undefined` for the timing in the engine's options. */
  readonly timing: EngineTiming | undefined;
  /** Called with every engine event. */
  readonly onEvent: ((node: NodeId, isLeader: boolean, event: EngineEvent) => void) | undefined;
  readonly options: RunOptions<EngineMessage>;
}

/** A removed node's campaign counts as harmless if the leader still leads the same term this many ticks later. */
const undisturbedTicks = 100;

/** A node of the simulated cluster. */
export class SimulatedNode {
  readonly id: NodeId;
  /** Index of this node in `world.nodes`. `Links` identifies nodes by this number. */
  readonly position: number;
  readonly store: ModelledStore;
  readonly pause: ProcessPause;
  /** The state machine of the current process. */
  applied: AppliedMachine;
  /** `lost` if the node never returns. */
  state: 'up' | 'down' | 'lost' = 'down';
  /** Whether clients avoid this node because it is faulty. They still use it while it is the leader. */
  isAvoided = false;
  /** Number of times that the process was started. */
  starts = 0;
  /** Additional time for every input in microseconds, set by faults. */
  slowTurnUs = 0;
  slowSyncUs = 0;
  tickRate = 1;
  /** Ticks that occurred during a pause. They are reported to the engine later, as missed. */
  missedTicks = 0;
  /** How long the node stays down after its next stop. Default: one second. */
  downUs: number | undefined;
  readonly #world: NodeWorld;
  readonly #settings: Random;
  readonly #random: Random;
  readonly #readModes: Random;
  readonly #reported: ReportedState;
  readonly #writer = new ByteWriter();
  #engine: ConsensusEngine<EngineMessage> | undefined;
  #isTurnPlanned = false;
  #isApplyPlanned = false;
  #isInTurn = false;
  #calls = 0;
  /** Equals `starts` while the current process is storing its own snapshot. A restart thus invalidates the value. */
  #snapshotSince: number | undefined;

  /** @param random - The cluster's random generator, from which the node forks its own. */
  constructor(id: NodeId, position: number, world: NodeWorld, random: Random) {
    this.id = id;
    this.position = position;
    this.#world = world;
    this.#settings = random.fork('engine settings');
    this.#random = random.fork(`node ${id}`);
    this.#readModes = this.#random.fork('read modes');
    this.pause = new ProcessPause(world.queue);
    this.store = new ModelledStore({
      random: this.#random,
      coverage: world.coverage,
      savesInFlightMax: () => world.conditions.savesInFlightMax,
      restartLater: () => this.#later(this.downUs ?? 1_000_000, () => this.#restartNow()),
      meanSyncUs: () => world.conditions.syncUs + this.slowSyncUs,
      later: (delayUs, run, otherwise) => this.#later(delayUs, run, otherwise),
      stop: (reason) => this.stop(reason),
      settle: () => this.#settle(),
    });
    this.#reported = new ReportedState(id, world.ledger, world.coverage);
    this.applied = new AppliedMachine(this, world);
    world.ledger.addDisk(id, this.disk);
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

  /** Digest of the engine's state, used to check that a run is reproducible. */
  fingerprint(): string {
    return this.#engine?.fingerprint() ?? '';
  }

  /**
   * Starts the process with the state on disk.
   *
   * @param edit - A mistake in the options, which the engine has been seen to accept.
   */
  start(edit?: OptionsEdit): void {
    invariant(this.state === 'down', `${this.id} must be down before it starts`);
    this.state = 'up';
    this.starts++;
    const { id, starts, disk } = this;
    const { subject, coverage, ledger, timing } = this.#world;
    this.applied = new AppliedMachine(this, this.#world);
    this.#reported.commitIndex = 0;
    if (disk.snapshot !== undefined && starts > 1) coverage.reach('restart from a snapshot');
    ledger.started(id, disk);
    this.#engine = guardEngine(id, () => this.#createEngine(edit));
    const { term, membership } = this.#engine.status();
    checkRestartTerm(id, term, durableVote(subject.engine, disk.hardState));
    this.#reported.begin(term, membership);
    if (timing !== undefined) this.retime(timing);
    this.#settle();
  }

  /**
   * Restarts the process with a mistake in its options, and returns whether it did. A node with an empty disk is left
   * alone, because nothing can tell it that its options are wrong.
   */
  restartEdited(edit: OptionsEdit): boolean {
    const { subject, coverage } = this.#world;
    const { entries, snapshot } = this.disk.recover();
    if (entries.length === 0 && snapshot === undefined) return false;
    if (edit === 'otherRule' && subject.engine.createWithOtherRule === undefined) return false;
    this.shutDown();
    if (guardEngine(this.id, () => isRefused(() => this.#createEngine(edit))))
      coverage.reach('edited options refused');
    else this.start(edit);
    return true;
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
    this.#isTurnPlanned = false;
    this.#isApplyPlanned = false;
    this.applied.abandon();
    this.pause.end();
    this.missedTicks = 0;
    this.#world.coverage.reach(`node ${reason}`);
    // A process supervisor restarts the node.
    this.#world.queue.after(this.downUs ?? 1_000_000, () => {
      if (this.state === 'down') this.start();
    });
    this.downUs = undefined;
  }

  /** Proposes a client's command. */
  propose(data: Uint8Array, end: (result: CallResult) => void): void {
    const proposal = ++this.#calls;
    this.applied.awaitProposal(proposal, data, end);
    this.step({ type: 'propose', commands: [{ proposal, data }] });
  }

  /** Executes a client's read, by default in a random mode. */
  read(input: unknown, end: (result: CallResult) => void, mode = this.#drawReadMode()): void {
    const context = ++this.#calls;
    this.applied.awaitRead(context, input, end);
    // As in production, the engine must know the elapsed time before it uses a lease.
    if (mode === 'lease') this.catchUp();
    this.step({ type: 'read', context, mode });
    // Check the lease only after `step`. If an invalid lease causes a stale read in `step`, the run then fails with the
    // stale read, which is the more precise error.
    if (mode === 'lease') this.#world.leases.asked(this);
  }

  /** Requests a membership change. */
  changeMembership(change: MembershipChange, end: (result: ChangeResult) => void): void {
    const proposal = ++this.#calls;
    this.applied.awaitChange(proposal, end);
    this.step({ type: 'changeMembership', change, proposal });
  }

  /** Status of its engine; `undefined` while the process is stopped. */
  status(): EngineStatus | undefined {
    return this.#engine?.status();
  }

  /** Called at every tick of its clock. */
  tick(): void {
    if (this.state !== 'up') return;
    this.missedTicks++;
    if (!this.pause.isActive) this.catchUp();
  }

  /** Passes all ticks to the engine that it has not been told about yet, as one input. */
  catchUp(): void {
    if (this.missedTicks === 0) return;
    const missed = this.missedTicks - 1;
    this.missedTicks = 0;
    this.step(missed === 0 ? { type: 'tick' } : { type: 'tick', missed });
  }

  /** Changes the timing of the engine. */
  retime(timing: EngineTiming): void {
    this.#world.coverage.reach('timing changed');
    this.step({ type: 'retime', timing });
  }

  /**
   * Passes an input to the engine. Its effects are executed immediately, or later together with those of other inputs.
   */
  step(input: EngineInput<EngineMessage>): void {
    if (this.#engine === undefined) return;
    this.#input(input);
    const turnUs = this.#world.conditions.turnUs + this.slowTurnUs;
    if (turnUs === 0) return this.#settle();
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    this.#later(turnUs, () => {
      this.#isTurnPlanned = false;
      this.#settle();
    });
  }

  /** Decodes the payload of a frame and passes the message to the engine. */
  receive(sender: SimulatedNode, payload: Uint8Array): void {
    if (this.state !== 'up') return;
    // To the engine, this is an ordinary loss of a message. All rules are still checked.
    if (sender.state === 'lost') return this.#world.coverage.reach('message from a refused node');
    if (this.pause.isActive) return this.pause.delay(() => this.receive(sender, payload));
    const reader = new ByteReader(payload);
    const message = guardEngine(this.id, () =>
      this.#world.subject.engine.codec.decode(reader, sender.id, this.id),
    );
    guardEngine(this.id, () => reader.end());
    this.step({ type: 'receive', message });
  }

  /** Takes a snapshot now, as requested by an operator, a peer or the snapshot policy. */
  takeSnapshot(): void {
    const { starts, applied } = this;
    const isNewer = applied.index > (this.disk.snapshot?.index ?? 0);
    const status =
      this.#snapshotSince !== starts && isNewer ? guardEngine(this.id, () => this.status()) : undefined;
    if (status === undefined) return;
    const membership = status.appliedMembership ?? status.membership;
    this.#world.ledger.memberships.snapshotTaken(this.id, applied.index, membership);
    const meta = { index: applied.index, term: applied.term, membership };
    this.#snapshotSince = starts;
    this.store.storeSnapshot({ meta, bytes: applied.bytes() }, (outcome) => {
      if (this.starts !== starts) return;
      this.#snapshotSince = undefined;
      if (outcome !== 'stored') return;
      this.#world.coverage.reach('snapshot taken');
      this.step({ type: 'snapshotSaved', meta });
    });
  }

  #createEngine(edit: OptionsEdit | undefined): ConsensusEngine<EngineMessage> {
    const { id, starts, disk } = this;
    const { subject, script, conditions, ledger } = this.#world;
    const start = {
      id,
      membership: editFounders(ledger.memberships.at(0), id, edit),
      recovered: disk.recover(),
      seed: `${script.seed}/${id}/${starts}`,
      savesInFlightMax: conditions.savesInFlightMax,
    };
    const parameters = [start, this.#settings.clone(), { clockDriftMax: conditions.clockDriftMax }] as const;
    const edited = edit === 'otherRule' ? subject.engine.createWithOtherRule?.(...parameters) : undefined;
    return edited ?? subject.engine.create(...parameters);
  }

  /** With bounded clock drift, half of the reads use the leader's lease. All other reads use a quorum. */
  #drawReadMode(): ReadMode {
    const special = this.#world.conditions.clockDriftMax === undefined ? 'quorum' : 'lease';
    return this.#readModes.chance(0.5) ? special : 'index';
  }

  #restartNow(): void {
    this.downUs = 0;
    this.stop('failed');
  }

  #input(input: EngineInput<EngineMessage>): void {
    this.#world.options.onInput?.(this.#world.queue.nowUs, this.id, this.starts, input);
    guardEngine(this.id, () => this.#requireEngine().step(input));
  }

  /** Collects and executes the engine's effects until none are left. */
  #settle(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    for (let rounds = 0; ; rounds++) {
      const engine = this.#engine;
      if (engine === undefined) break;
      this.#world.options.onInput?.(this.#world.queue.nowUs, this.id, this.starts, { type: 'takeEffects' });
      const effects = guardEngine(this.id, () => engine.takeEffects());
      if (effects === undefined) break;
      check(rounds < 10_000, 'engine', () => `the engine of ${this.id} never stops returning effects`);
      this.#execute(effects);
    }
    this.#isInTurn = false;
    if (this.#world.ledger.isChangePending) this.#reportCompletedChange();
  }

  #execute(effects: Effects<EngineMessage>): void {
    const { save } = effects;
    if (save !== undefined) {
      // If this node has created a membership entry as leader, check that it was allowed to. `isLeader` may be
      // outdated, so compare the entry's term too, to exclude entries received from a newer leader.
      const { isLeader, term } = this;
      if (isLeader && save.entries.some((entry) => entry.kind === 'membership' && entry.term === term))
        this.#world.ledger.changesMembers(this.id, term, this.#requireEngine().status().commitIndex);
      this.#world.ledger.wrote(this.id, save);
    }
    for (const event of effects.events) {
      if (event.type === 'roleChanged' && event.to === 'leader')
        this.#world.leases.elected(this.id, event.term);
      this.#world.onEvent?.(this.id, this.isLeader, event);
      // Deferred to a separate event, because the node is still executing its effects.
      if (event.type === 'snapshotWanted') this.#world.queue.after(1, () => this.takeSnapshot());
      if (event.type === 'readConfirmed' && event.index > this.applied.index)
        this.#world.coverage.reach('read waited for entries to be applied');
      if (event.type === 'campaignStarted') this.#watchCampaign();
      this.#reported.apply(event);
    }
    // `endTurn` compares the reported membership with the log. Skip it while the engine has more to save, because an
    // event may refer to entries that are only in a later write.
    if (effects.hasMore !== true) this.#reported.endTurn();
    for (const message of effects.send) this.#send(message);
    if (save !== undefined) this.store.save(save, () => this.step({ type: 'saved', receipt: save.receipt }));
    for (const work of effects.snapshots) {
      if (work.type === 'send') this.#offerSnapshot(work);
      else this.applied.install(work.meta);
    }
    this.applied.commit(effects.committed);
    this.applied.answer(effects.reads);
    for (const refusal of effects.refused) this.applied.refuse(refusal);
    this.#planApply();
  }

  /** Tells the ledger if the status shows a change as complete. Only the leader and removed nodes track that. */
  #reportCompletedChange(): void {
    const status = guardEngine(this.id, () => this.status());
    if (status?.isMembershipPending !== false) return;
    const isMember = status.membership.members.some(({ id }) => id === this.id);
    if (isMember && status.role !== 'leader') return;
    this.#world.ledger.changeCompleted(status.membershipIndex ?? status.commitIndex);
  }

  /** Counts, for the coverage report, how often a removed node campaigns, and how often the leader survives that. */
  #watchCampaign(): void {
    const { ledger, coverage, nodes, queue, conditions } = this.#world;
    if (ledger.memberships.isMember(this.id)) return;
    coverage.reach('removed node campaigned');
    const leader = nodes.find(({ isLeader }) => isLeader);
    if (leader === undefined) return;
    const { term } = leader;
    queue.after(undisturbedTicks * conditions.tickUs, () => {
      if (leader.isLeader && leader.term === term) coverage.reach('removed node caused no election');
    });
  }

  #send(message: EngineMessage): void {
    const { subject, ledger, nodes, links, coverage, conditions, queue } = this.#world;
    ledger.sends(this.id, message, this.disk);
    const writer = this.#writer;
    writer.clear();
    const start = beginFrame(writer);
    subject.engine.codec.encode(message, writer);
    endFrame(writer, start);
    const to = nodes.findIndex(({ id }) => id === message.to);
    // Operators can name a node that does not exist.
    if (to < 0) return coverage.reach('message to an unknown node');
    if (links.send(this.position, to, writer.view()) || !conditions.tellsUnreachable) return;
    // Deferred to a separate event, because the engine is still returning its effects.
    queue.after(0, () => {
      if (this.isResponsive) this.step({ type: 'peerUnreachable', peer: message.to });
    });
  }

  /** Sends the newest snapshot to a peer. That snapshot can be newer than the one that the engine requested. */
  #offerSnapshot({ to, meta, message }: SnapshotOffer<EngineMessage>): void {
    const { subject, nodes } = this.#world;
    const { stored } = this.disk;
    if (stored === undefined) return this.step({ type: 'snapshotSent', peer: to, delivered: false });
    check(
      stored.meta.index >= meta.index,
      'engine',
      () => `${this.id} offers a snapshot at index ${meta.index} that it does not have`,
    );
    const isRequested = stored.meta.index === meta.index;
    const offer = isRequested ? message : subject.engine.codec.withSnapshot(message, stored.meta);
    const receiver = nodes.find(({ id }) => id === to);
    if (receiver !== undefined) this.#transferSnapshot(receiver, stored, offer);
  }

  /**
   * Simulates a transfer, which takes time and can fail. The receiver stores the snapshot before its engine gets
   * `message`, unless it already has this snapshot or a newer one.
   */
  #transferSnapshot(receiver: SimulatedNode, snapshot: StoredSnapshot, message: EngineMessage): void {
    const { links, coverage, queue } = this.#world;
    const { starts, position: from } = this;
    const { id: peer, position: to } = receiver;
    const report = (delivered: boolean) => {
      coverage.reach(delivered ? 'snapshot delivered' : 'snapshot not delivered');
      queue.after(links.delayUs(to, from), () => {
        if (this.starts === starts) this.step({ type: 'snapshotSent', peer, delivered });
      });
    };
    queue.after(links.delayUs(from, to) * 3 + snapshot.bytes.length, () => {
      const passes = this.isIntact && !links.isCut(from, to) && !links.isCut(to, from);
      if (!passes || !receiver.isResponsive) return report(false);
      receiver.store.storeSnapshot(snapshot, (outcome) => {
        if (outcome !== 'failed') receiver.step({ type: 'receive', message });
        report(outcome !== 'failed');
      });
    });
  }

  #planApply(): void {
    const { applyUs } = this.#world.conditions;
    if (applyUs === 0) return this.#apply();
    if (this.#isApplyPlanned || !this.applied.hasWork) return;
    this.#isApplyPlanned = true;
    this.#later(exponential(this.#random, applyUs), () => {
      this.#isApplyPlanned = false;
      if (this.#engine !== undefined) this.#apply();
      this.#settle();
    });
  }

  #apply(): void {
    if (!this.applied.hasWork) return;
    this.applied.apply();
    // The engine also waits for the report of entries that were skipped because a restored snapshot contains them.
    const through = this.applied.appliedThrough;
    this.#input({ type: 'applied', through });
    const { snapshotEvery } = this.#world.conditions;
    if (snapshotEvery > 0 && through >= (this.disk.snapshot?.index ?? 0) + snapshotEvery) this.takeSnapshot();
  }

  /** Schedules a callback for the current process. The callback is delayed while the process is paused. */
  #later(delayUs: number, run: () => void, otherwise?: () => void): void {
    const { starts } = this;
    const attempt = () => {
      if (this.starts !== starts || this.state !== 'up') return otherwise?.();
      if (this.pause.isActive) this.pause.delay(attempt);
      else run();
    };
    this.#world.queue.after(delayUs, attempt);
  }

  #requireEngine(): ConsensusEngine<EngineMessage> {
    invariant(this.#engine !== undefined, `the engine of ${this.id} must be running`);
    return this.#engine;
  }
}
