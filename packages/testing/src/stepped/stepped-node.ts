/** One node of a stepped cluster: an engine, a disk, and a state machine that records the applied entries. */
import {
  type ConsensusEngine,
  type DurableWrite,
  decodeUtf8,
  type Effects,
  type EngineEvent,
  type EngineInput,
  type EngineMessage,
  type Entry,
  type LogIndex,
  type Membership,
  type NodeId,
  type ReadReady,
  type RecoveredState,
  type Refusal,
  type SnapshotMeta,
  type Term,
} from '@synod/core';
import { membershipOf } from '../format.js';
import { type ContractChecker, fail } from './contract-check.js';
import type { DiskModel } from './disk-model.js';

/** Something that a node does. */
export type NodeActivity<Message extends EngineMessage> =
  /** The node has taken effects (writes, messages and other output) from its engine, and executes them next. */
  | { readonly type: 'effects'; readonly effects: Effects<Message> }
  /** The node has sent a message, which is now the last element of the cluster's `network`. */
  | { readonly type: 'sent'; readonly message: Message }
  /** The node has started a save that is not durable immediately. */
  | { readonly type: 'saving'; readonly write: DurableWrite }
  /** A write has become durable: immediately, or after it was pending. */
  | { readonly type: 'saved'; readonly write: DurableWrite; readonly wasPending: boolean }
  /** The node has restored its state machine from a snapshot. */
  | { readonly type: 'restored'; readonly snapshot: SnapshotMeta }
  /** The node has applied entries. */
  | { readonly type: 'applied'; readonly entries: readonly Entry[] }
  /** The node answers a read. */
  | { readonly type: 'answered'; readonly read: ReadReady }
  /** The node has refused a request. */
  | { readonly type: 'refused'; readonly refusal: Refusal };

/** What all nodes of a cluster share. */
export interface NodeEnvironment<Message extends EngineMessage> {
  /** The founding members. */
  readonly membership: Membership;
  readonly create: (id: NodeId, recovered: RecoveredState, restarts: number) => ConsensusEngine<Message>;
  readonly send: (message: Message) => void;
  readonly checker: ContractChecker | undefined;
  readonly observe: ((node: SteppedNode<Message>, activity: NodeActivity<Message>) => void) | undefined;
}

/** A snapshot to restore, or entries to apply. */
type MachineWork = SnapshotMeta | readonly Entry[];

/**
 * A node that by default does all its work immediately. Turn off one of the `auto` fields to hold back that kind of
 * work until you request it: with `autoSave` off, for example, saves wait for `saveOldest`. You may clear the recorded
 * results (`applied`, `reads`, `refused` and `events`).
 */
export class SteppedNode<Message extends EngineMessage> {
  /** The node's id. */
  readonly id: NodeId;
  /** State that survives a crash. It may be replaced while the node is down. */
  disk: DiskModel;
  /** The current engine. */
  engine: ConsensusEngine<Message>;
  /** Whether the node is running. A node that is down ignores inputs, and loses its pending saves when it restarts. */
  up = true;
  /** Whether the engine's effects are executed after each input. If not, they accumulate, as on a busy node. */
  autoExecute = true;
  /** Whether saves are durable immediately. If not, they wait for {@link SteppedNode.saveOldest}. */
  autoSave = true;
  /** Whether committed entries are applied immediately. If not, they wait for {@link SteppedNode.apply}. */
  autoApply = true;
  /** Whether the engine learns immediately how a snapshot transfer ended; see {@link SteppedNode.releaseReports}. */
  autoReport = true;
  /** Entries that were applied since the last start. */
  applied: Entry[] = [];
  /** Index of the state machine: the last applied entry or installed snapshot. */
  machineIndex: LogIndex = 0;
  /** The read index of each answered read, keyed by the `context` number that identifies the read. */
  readonly reads = new Map<number, LogIndex>();
  /** All refusals. */
  refused: Refusal[] = [];
  /** All events. */
  events: EngineEvent[] = [];
  readonly #environment: NodeEnvironment<Message>;
  readonly #reports: EngineInput<Message>[] = [];
  #unsaved: DurableWrite[] = [];
  #restarts = 0;
  #machineTerm: Term = 0;
  #machineMembership: Membership;
  /** Work that waits for the state machine, oldest first. */
  #unapplied: MachineWork[] = [];

  /** @internal */
  constructor(id: NodeId, disk: DiskModel, environment: NodeEnvironment<Message>) {
    this.id = id;
    this.disk = disk;
    this.#environment = environment;
    this.#machineMembership = environment.membership;
    this.engine = environment.create(id, disk.recover(), 0);
  }

  /** Its role. */
  get role(): string {
    return this.engine.status().role;
  }

  /** Its term, or the highest ballot that it promised. */
  get term(): number {
    return this.engine.status().term;
  }

  /** The current members as text: voter ids, with outgoing voters after a slash and learners in parentheses. */
  get members(): string {
    return describeMembers(this.engine.status().membership);
  }

  /** The log on disk, as `term:text` for each entry; a no-op is `term:-`, and a membership is in braces. */
  get log(): string[] {
    return this.disk.recover().entries.map((entry) => `${entry.term}:${describeEntry(entry)}`);
  }

  /** Commands that were applied since the last start, as strings. */
  get commands(): string[] {
    return this.applied.filter((entry) => entry.kind === 'command').map((entry) => decodeUtf8(entry.data));
  }

  /** Index, term and membership of the state machine: the metadata of a snapshot that is taken now. */
  get machine(): SnapshotMeta {
    return { index: this.machineIndex, term: this.#machineTerm, membership: this.#machineMembership };
  }

  /** Saves that are not durable yet, oldest first. */
  get unsaved(): readonly DurableWrite[] {
    return this.#unsaved;
  }

  /** Returns the index at which a proposal of this node was applied, or `undefined` if it has not been applied. */
  answered(proposal: number): LogIndex | undefined {
    return this.applied.find((entry) => entry.proposal === proposal)?.index;
  }

  /** Passes an input to the engine and executes the resulting effects. */
  step(input: EngineInput<Message>): void {
    if (!this.up) return;
    this.engine.step(input);
    this.executeEffects();
  }

  /** Executes effects until none are left. Does nothing while `autoExecute` is off. */
  executeEffects(): void {
    if (!this.autoExecute) return;
    const { engine } = this;
    const { checker, observe } = this.#environment;
    for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects()) {
      checker?.taken(this.id, this.disk, effects);
      observe?.(this, { type: 'effects', effects });
      if (effects.events.length > 0) for (const event of effects.events) this.events.push(event);
      this.#execute(effects);
    }
    checker?.stepped(engine.status());
  }

  /** Makes the oldest pending save durable, if there is one. */
  saveOldest(): void {
    const save = this.#unsaved.shift();
    if (save === undefined) return;
    this.#finishSave(save, true);
    this.executeEffects();
  }

  /**
   * Applies all waiting snapshots and entries. With `entriesMax`, applies only the next snapshot, or at most that many
   * entries of the next batch.
   */
  apply(entriesMax?: number): void {
    for (const work of this.#unapplied.splice(0, entriesMax === undefined ? Infinity : 1)) {
      const isSplit = entriesMax !== undefined && isEntries(work) && work.length > entriesMax;
      if (isSplit) this.#unapplied.unshift(work.slice(entriesMax));
      this.#applyNow(isSplit ? work.slice(0, entriesMax) : work);
    }
    this.executeEffects();
  }

  /** Stores a snapshot of the state machine and notifies the engine. */
  snapshot(): void {
    const meta = this.machine;
    this.disk.snapshot = meta;
    this.step({ type: 'snapshotSaved', meta });
  }

  /** Tells the engine how a snapshot transfer ended. Does not execute the resulting effects. */
  reportSnapshot(peer: NodeId, delivered: boolean): void {
    const report = { type: 'snapshotSent', peer, delivered } as const;
    if (this.autoReport) this.engine.step(report);
    else this.#reports.push(report);
  }

  /** Turns `autoReport` on, and tells the engine the outcomes of the snapshot transfers that ended while it was off. */
  releaseReports(): void {
    this.autoReport = true;
    for (const report of this.#reports.splice(0)) this.engine.step(report);
    this.executeEffects();
  }

  /** Starts a new engine from the disk, with an empty state machine, and turns `autoExecute` on. */
  restart(): void {
    this.up = true;
    this.autoExecute = true;
    this.applied = [];
    this.#unapplied = [];
    this.#unsaved = [];
    this.#restore({ index: 0, term: 0, membership: this.#environment.membership });
    this.#environment.checker?.restarted(this.id);
    this.engine = this.#environment.create(this.id, this.disk.recover(), ++this.#restarts);
    this.executeEffects();
  }

  #execute({ send, save, snapshots, committed, reads, refused }: Effects<Message>): void {
    // Avoid `for...of`: this loop sees both frozen and normal arrays, so V8 would allocate at each step.
    for (let position = 0; position < send.length; position++) {
      const message = send[position];
      if (message !== undefined) this.#send(message);
    }
    if (save !== undefined) this.#startSave(save);
    if (snapshots.length > 0)
      for (const work of snapshots) {
        if (work.type === 'send') this.#send(work.message);
        else this.#applyOrQueue(work.meta);
      }
    if (committed.length > 0) this.#applyOrQueue(committed);
    if (reads.length > 0) this.#answer(reads);
    if (refused.length > 0) this.#refuse(refused);
  }

  #send(message: Message): void {
    this.#environment.send(message);
    this.#environment.observe?.(this, { type: 'sent', message });
  }

  #startSave(write: DurableWrite): void {
    if (this.autoSave && this.#unsaved.length === 0) return this.#finishSave(write, false);
    this.#unsaved.push(write);
    this.#environment.observe?.(this, { type: 'saving', write });
  }

  #finishSave(write: DurableWrite, wasPending: boolean): void {
    this.disk.apply(write);
    this.#environment.observe?.(this, { type: 'saved', write, wasPending });
    this.engine.step({ type: 'saved', receipt: write.receipt });
  }

  #applyOrQueue(work: MachineWork): void {
    if (this.autoApply && this.#unapplied.length === 0) this.#applyNow(work);
    else this.#unapplied.push(work);
  }

  #applyNow(work: MachineWork): void {
    if (!isEntries(work)) {
      this.#restore(work);
      this.#environment.observe?.(this, { type: 'restored', snapshot: work });
    } else {
      for (const entry of work) this.#applyEntry(entry);
      this.#environment.observe?.(this, { type: 'applied', entries: work });
    }
    this.engine.step({ type: 'applied', through: this.machineIndex });
  }

  #restore({ index, term, membership }: SnapshotMeta): void {
    this.machineIndex = index;
    this.#machineTerm = term;
    this.#machineMembership = membership;
  }

  #applyEntry(entry: Entry): void {
    if (entry.index !== this.machineIndex + 1)
      fail(`${this.id} applies entries in order, not ${entry.index} after ${this.machineIndex}`);
    this.machineIndex = entry.index;
    this.#machineTerm = entry.term;
    if (entry.kind === 'membership') this.#machineMembership = membershipOf(entry);
    this.applied.push(entry);
  }

  #answer(reads: readonly ReadReady[]): void {
    for (const read of reads) {
      if (read.index > this.machineIndex)
        fail(`a read waits until its index is applied: ${this.id} has not applied ${read.index}`);
      this.reads.set(read.context, read.index);
      this.#environment.observe?.(this, { type: 'answered', read });
    }
  }

  #refuse(refusals: readonly Refusal[]): void {
    this.refused.push(...refusals);
    for (const refusal of refusals) this.#environment.observe?.(this, { type: 'refused', refusal });
  }
}

function isEntries(work: MachineWork): work is readonly Entry[] {
  return Array.isArray(work);
}

function describeEntry(entry: Entry): string {
  if (entry.kind === 'noop') return '-';
  return entry.kind === 'command' ? decodeUtf8(entry.data) : `{${describeMembers(membershipOf(entry))}}`;
}

function describeMembers({ members, outgoingVoters }: Membership): string {
  const voters = members.filter((member) => member.role === 'voter').map((member) => member.id);
  const learners = members.filter((member) => member.role === 'learner').map((member) => `(${member.id})`);
  const outgoing = outgoingVoters.length === 0 ? '' : ` / ${outgoingVoters.join(' ')}`;
  return `${[...voters, ...learners].join(' ')}${outgoing}`;
}
