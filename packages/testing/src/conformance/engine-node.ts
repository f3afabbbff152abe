/** One node of a cluster that a test controls step by step: its engine, its disk, and its output. */
import {
  ByteReader,
  type ConsensusEngine,
  decodeUtf8,
  EffectExecutor,
  type Effects,
  type EngineEvent,
  type EngineMessage,
  type Entry,
  invariant,
  type LogIndex,
  type Membership,
  type NodeId,
  type PendingSave,
  type RecoveredState,
  type Refusal,
  readMembership,
} from '@synod/core';
import type { DiskModel } from './disk-model.js';

/** Creates a node's engine from its disk. `restarts` is the number of restarts, from 0. */
export type StartEngine<Message extends EngineMessage> = (
  recovered: RecoveredState,
  restarts: number,
) => ConsensusEngine<Message>;

/** A node. Tests may read all fields and clear the lists. */
export class EngineNode<Message extends EngineMessage> {
  /** The node's id. */
  readonly id: NodeId;
  /** State that survives a crash. */
  readonly disk: DiskModel;
  /** The current engine. */
  engine: ConsensusEngine<Message>;
  /** Entries that were applied since the last start. */
  applied: Entry[] = [];
  /** Index of the state machine: the last applied entry or installed snapshot. */
  machineIndex: LogIndex = 0;
  /** Membership in effect at that index. */
  machineMembership: Membership;
  /** Confirmed read barriers: index by read context. */
  reads = new Map<number, LogIndex>();
  /** Refusals since the last start. */
  refused: Refusal[] = [];
  /** Events since the last start. */
  events: EngineEvent[] = [];
  /** Number of restarts. */
  restarts = 0;
  readonly #membership: Membership;
  readonly #start: StartEngine<Message>;
  readonly #send: (messages: readonly Message[]) => void;
  #executor: EffectExecutor<Message>;

  constructor(
    id: NodeId,
    disk: DiskModel,
    membership: Membership,
    start: StartEngine<Message>,
    send: (messages: readonly Message[]) => void,
  ) {
    this.id = id;
    this.disk = disk;
    this.machineMembership = membership;
    this.#membership = membership;
    this.#start = start;
    this.#send = send;
    this.engine = start(disk.recover(), 0);
    this.#executor = this.#newExecutor();
  }

  /** Saves that are not durable yet, oldest first. */
  get unsaved(): readonly PendingSave<Message>[] {
    return this.#executor.pending;
  }

  /** Restarts the node from its disk; all other state is lost. */
  restart(): void {
    this.applied = [];
    this.machineIndex = 0;
    this.machineMembership = this.#membership;
    this.restarts++;
    this.engine = this.#start(this.disk.recover(), this.restarts);
    this.#executor = this.#newExecutor();
  }

  /**
   * Executes effects of the engine. Any save among them stays pending until {@link EngineNode.saveOldest} is called.
   */
  execute(effects: Effects<Message>): void {
    this.#executor.execute(effects);
    if (this.machineIndex > 0) this.engine.step({ type: 'applied', through: this.machineIndex });
    this.refused.push(...effects.refused);
    this.events.push(...effects.events);
  }

  /** Makes the oldest pending save durable. Returns `false` when there is none. */
  saveOldest(): boolean {
    const [save] = this.unsaved;
    if (save === undefined) return false;
    if (save.write !== undefined) this.disk.apply(save.write);
    this.#executor.saved(save);
    return true;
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

  /** Returns the index at which a proposal of this node was applied, or `undefined` if it has not been applied. */
  answered(proposal: number): LogIndex | undefined {
    return this.applied.find((entry) => entry.proposal === proposal)?.index;
  }

  /** The log on disk, as `term:text` for each entry; a no-op is `term:-`, and a membership is in braces. */
  get log(): string[] {
    const { entries } = this.disk.recover();
    return entries.map((entry) => `${entry.term}:${describeEntry(entry)}`);
  }

  /** Commands that were applied since the last start, as strings. */
  get commands(): string[] {
    return this.applied.filter((entry) => entry.kind === 'command').map((entry) => decodeUtf8(entry.data));
  }

  #newExecutor(): EffectExecutor<Message> {
    return new EffectExecutor({
      step: (input) => this.engine.step(input),
      send: this.#send,
      save: () => undefined,
      sendSnapshot: ({ message }) => this.#send([message]),
      install: ({ index, membership }) => {
        this.machineIndex = index;
        this.machineMembership = membership;
      },
      apply: (entries) => {
        for (const entry of entries) this.#apply(entry);
      },
      answer: (reads) => {
        for (const { context, index } of reads) this.reads.set(context, index);
      },
    });
  }

  #apply(entry: Entry): void {
    invariant(
      entry.index === this.machineIndex + 1,
      `${this.id} must apply entries in order, not ${entry.index} after ${this.machineIndex}`,
    );
    this.machineIndex = entry.index;
    if (entry.kind === 'membership') this.machineMembership = readMembership(new ByteReader(entry.data));
    this.applied.push(entry);
  }
}

function describeEntry(entry: Entry): string {
  if (entry.kind === 'noop') return '-';
  if (entry.kind === 'command') return decodeUtf8(entry.data);
  return `{${describeMembers(readMembership(new ByteReader(entry.data)))}}`;
}

function describeMembers({ members, outgoingVoters }: Membership): string {
  const voters = members.filter((member) => member.role === 'voter').map((member) => member.id);
  const learners = members.filter((member) => member.role === 'learner').map((member) => `(${member.id})`);
  const outgoing = outgoingVoters.length === 0 ? '' : ` / ${outgoingVoters.join(' ')}`;
  return `${[...voters, ...learners].join(' ')}${outgoing}`;
}

/**
 * Parses a member list such as `n1 n2 (n4)`: learners are in parentheses, and the number in an id is the ordinal.
 *
 * @param list - The list.
 */
export function membersOf(list: string): Membership {
  const members = list.split(' ').map((item) => {
    const learner = item.startsWith('(');
    const id = learner ? item.slice(1, -1) : item;
    return { id, ordinal: Number(id.replace(/\D/g, '')), role: learner ? 'learner' : 'voter' } as const;
  });
  return { members: members.sort((left, right) => left.ordinal - right.ordinal), outgoingVoters: [] };
}
