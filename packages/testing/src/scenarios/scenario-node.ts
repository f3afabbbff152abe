/**
 * One node of a scenario: an engine, a disk and a state machine. By default, the disk and the state machine do their
 * work immediately. If the scenario makes them slow, they work only on request.
 */
import {
  type ConsensusEngine,
  type DurableWrite,
  EffectExecutor,
  type Effects,
  type EngineInput,
  type EngineMessage,
  type Membership,
  type NodeId,
  type PendingSave,
  type ProposalId,
  type ReadContext,
  type RecoveredState,
  type Refusal,
  votersOf,
} from '@synod/core';
import {
  describeEvent,
  formatCommand,
  formatEntry,
  formatMembership,
  formatPosition,
  formatWrite,
} from './format.js';
import type { SafetyChecker } from './safety-check.js';
import { ScenarioDisk, type StoredSnapshot } from './scenario-disk.js';
import { ScenarioMachine } from './scenario-machine.js';
import { ScenarioError } from './script.js';

/** The functions of the environment that a node needs. */
export interface ScenarioEnvironment<Message extends EngineMessage> {
  readonly safety: SafetyChecker;
  print(line: string): void;
  send(message: Message, snapshot: StoredSnapshot | undefined): void;
  describeMessage(message: Message): string;
  describeHardState(bytes: Uint8Array): string;
  start(id: NodeId, recovered: RecoveredState, restarts: number): ConsensusEngine<Message>;
}

interface SnapshotReport {
  readonly peer: NodeId;
  readonly delivered: boolean;
}

/** One node. */
export class ScenarioNode<Message extends EngineMessage> {
  readonly id: NodeId;
  disk = new ScenarioDisk();
  backup: ScenarioDisk | undefined;
  engine: ConsensusEngine<Message>;
  machine: ScenarioMachine;
  up = true;
  slowDisk = false;
  slowMachine = false;
  /** Whether the node is busy: it accepts inputs but executes no effects. */
  busy = false;
  /** Whether reports about the delivery of this node's snapshots are held back until the scenario releases them. */
  slowReports = false;
  reports: SnapshotReport[] = [];
  /** Number of times that the node campaigned. */
  campaigns = 0;
  /** Result of each read and proposal of this node, by its name in the script. */
  readonly outcomes = new Map<string, string>();
  readonly #proposals = new Map<ProposalId, string>();
  readonly #founding: Membership;
  readonly #environment: ScenarioEnvironment<Message>;
  #executor: EffectExecutor<Message>;
  #restarts = 0;
  #proposalsMade = 0;

  constructor(
    id: NodeId,
    disk: ScenarioDisk,
    founding: Membership,
    environment: ScenarioEnvironment<Message>,
  ) {
    this.id = id;
    this.disk = disk;
    this.#founding = founding;
    this.#environment = environment;
    this.engine = environment.start(id, disk.recover(), 0);
    this.machine = new ScenarioMachine(founding);
    this.#executor = this.#newExecutor();
  }

  /** Saves that are not durable yet, oldest first. */
  get unsaved(): readonly PendingSave<Message>[] {
    return this.#executor.pending;
  }

  crash(): void {
    this.up = false;
    this.#executor.stop();
  }

  restart(): void {
    this.up = true;
    this.busy = false;
    this.#restarts++;
    this.machine = new ScenarioMachine(this.#founding);
    this.engine = this.#environment.start(this.id, this.disk.recover(), this.#restarts);
    this.#executor = this.#newExecutor();
    this.settle();
  }

  step(input: EngineInput<Message>): void {
    this.engine.step(input);
    this.settle();
  }

  /** Assigns a proposal id to a command and remembers the command's text. */
  nameProposal(text: string): ProposalId {
    this.#proposals.set(++this.#proposalsMade, text);
    this.outcomes.set(text, 'waiting');
    return this.#proposalsMade;
  }

  nameRead(context: ReadContext): void {
    this.outcomes.set(`read.${context}`, 'waiting');
  }

  /** Executes effects until there are none left. */
  settle(): void {
    while (this.up && !this.busy) {
      const effects = this.engine.takeEffects();
      const { role, term } = this.engine.status();
      if (role === 'leader') this.#environment.safety.recordLeader(this.id, term);
      if (effects === undefined) return;
      this.#execute(effects);
    }
  }

  #execute(effects: Effects<Message>): void {
    for (const event of effects.events) {
      if (event.type === 'campaignStarted') this.campaigns++;
      this.#print(describeEvent(event));
    }
    this.#executor.execute(effects);
    if (!this.slowMachine) this.applyAll();
    this.#answerReads();
    for (const refusal of effects.refused) this.#refuse(refusal);
  }

  #newExecutor(): EffectExecutor<Message> {
    return new EffectExecutor({
      step: (input) => this.engine.step(input),
      send: (messages) => {
        for (const message of messages) this.#environment.send(message, undefined);
      },
      save: (save) => this.#save(save),
      sendSnapshot: ({ message }) => this.#environment.send(message, this.#stored()),
      install: () => this.machine.waiting.push({ type: 'restore', snapshot: this.#stored() }),
      apply: (entries) => this.machine.waiting.push({ type: 'apply', entries }),
      answer: (reads) => this.machine.reads.push(...reads),
    });
  }

  #stored(): StoredSnapshot {
    if (this.disk.stored === undefined) throw new ScenarioError(`${this.id} has no stored snapshot`);
    return this.disk.stored;
  }

  #save(save: PendingSave<Message>): void {
    if (!this.slowDisk && this.unsaved.length === 1) return this.#finish(save, 'saves');
    const { write, messages } = save;
    if (write !== undefined) this.#print(`starts to save: ${this.#formatWrite(write)}`);
    for (const message of messages) {
      this.#print(
        `delays until this is saved: -> ${message.to}  ${this.#environment.describeMessage(message)}`,
      );
    }
  }

  /** Completes the oldest save in progress. */
  saveOldest(): void {
    const [save] = this.unsaved;
    if (save === undefined) throw new ScenarioError(`${this.id} has nothing to save`);
    this.#finish(save, 'finishes saving:');
    this.settle();
  }

  #finish(save: PendingSave<Message>, verb: string): void {
    if (save.write !== undefined) {
      this.#print(`${verb} ${this.#formatWrite(save.write)}`);
      this.disk.apply(save.write);
    }
    this.#executor.saved(save);
  }

  #formatWrite(write: DurableWrite): string {
    return formatWrite(write, (bytes) => this.#environment.describeHardState(bytes));
  }

  /**
   * Reports to the engine whether a snapshot was delivered. The resulting effects are executed by the next call of
   * `settle`.
   */
  reportSnapshot(peer: NodeId, delivered: boolean): void {
    if (!this.up) return;
    if (this.slowReports) this.reports.push({ peer, delivered });
    else this.engine.step({ type: 'snapshotSent', peer, delivered });
  }

  /** Passes all delayed snapshot reports to the engine. */
  deliverReports(): void {
    this.slowReports = false;
    for (const { peer, delivered } of this.reports.splice(0)) this.reportSnapshot(peer, delivered);
    this.settle();
  }

  /** Executes the pending work of the state machine. If `entriesMax` is given, applies at most that many entries. */
  applyAll(entriesMax?: number): void {
    for (const work of this.machine.takeWork(entriesMax)) {
      if (work.type === 'restore') {
        this.machine.restore(work.snapshot);
        this.#print(`restores its state machine from the snapshot ${formatPosition(work.snapshot.meta)}`);
      } else {
        for (const entry of work.entries) {
          this.#environment.safety.recordApplied(this.id, entry);
          this.machine.apply(entry);
        }
        this.#print(
          `applies ${work.entries.map((entry) => this.#answer(entry.proposal, formatEntry(entry))).join(', ')}`,
        );
      }
      this.engine.step({ type: 'applied', through: this.machine.index });
    }
    this.#answerReads();
  }

  #answer(proposal: ProposalId | undefined, text: string): string {
    const name = proposal === undefined ? undefined : this.#proposals.get(proposal);
    if (name === undefined) return text;
    this.outcomes.set(name, 'applied');
    return `${text} and answers its caller`;
  }

  #answerReads(): void {
    for (const { context, index } of this.machine.takeReads()) {
      this.outcomes.set(`read.${context}`, 'answered');
      this.#print(`answers read ${context}: all entries up to ${index} are applied`);
    }
  }

  #refuse({ subject, code, effect, leader, reason }: Refusal): void {
    let what = 'the leadership transfer';
    if (subject.type === 'proposal') {
      const name = this.#proposals.get(subject.proposal) ?? `proposal ${subject.proposal}`;
      this.outcomes.set(name, code);
      what = formatCommand(name);
    } else if (subject.type === 'read') {
      what = `read ${subject.context}`;
      this.outcomes.set(`read.${subject.context}`, code);
    } else {
      this.outcomes.set('transfer', code);
    }
    const verb = effect === 'none' ? 'refuses' : 'does not know the outcome of';
    const hint = leader === undefined ? '' : ` (try ${leader})`;
    this.#print(`${verb} ${what} with ${code}${hint}: ${reason}`);
  }

  /** Stores a snapshot of the current state. */
  takeSnapshot(): void {
    this.disk.store(this.machine.snapshot());
    const { meta } = this.#stored();
    this.#print(`stores a snapshot at ${formatPosition(meta)}, members ${formatMembership(meta.membership)}`);
    this.step({ type: 'snapshotSaved', meta });
  }

  /** Describes the log on the disk, including the saves in progress. */
  describeLog(): string {
    const after = this.disk.copy();
    for (const { write } of this.unsaved) if (write !== undefined) after.apply(write);
    const start =
      after.discarded.index === 0 ? [] : [`(through ${formatPosition(after.discarded)} discarded)`];
    const entries = after.recover().entries.map((entry) => {
      const durable = this.disk.entries.get(entry.index)?.term === entry.term;
      return durable ? formatEntry(entry) : `${formatEntry(entry)} (being saved)`;
    });
    return [...start, ...entries].join(', ') || 'empty';
  }

  /** Returns the terms of the log entries, oldest first, as the figures of the Raft paper show them. */
  termsOfLog(): readonly number[] {
    const after = this.disk.copy();
    for (const { write } of this.unsaved) if (write !== undefined) after.apply(write);
    return after.recover().entries.map((entry) => entry.term);
  }

  get voters(): readonly NodeId[] {
    return votersOf(this.engine.status().membership);
  }

  #print(what: string): void {
    this.#environment.print(`${this.id} ${what}`);
  }
}
