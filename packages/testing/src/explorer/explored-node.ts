/**
 * State of one node in an exploration: its engine, its disk, its pending writes, and the history that the invariants
 * need. This file applies an input to a node and runs the checks that involve only that node. The result is computed
 * once and shared by all cluster states that contain the same node state.
 */
import {
  type Bytes,
  type ConsensusEngine,
  type DurableWrite,
  EffectExecutor,
  type Effects,
  type EngineInput,
  type EngineMessage,
  type EngineStart,
  type EngineStatus,
  type Entry,
  type LogIndex,
  logStart,
  type Membership,
  type NodeId,
  type PendingSave,
  type Term,
} from '@synod/core';
import { invariant } from '@synod/core/internal';
import { check, guardEngine } from '../simulation/checks/violation.js';
import { isSameEntry } from '../simulation/cluster/simulated-disk.js';
import type { CheckedEngine, DurableVote } from '../simulation/subject.js';

/** An engine to explore. */
export interface ExploredEngine<Message extends EngineMessage> extends CheckedEngine<Message> {
  /**
   * Creates an engine whose timeouts never expire during an exploration. The explorer triggers heartbeats by ticks and
   * elections by the input `campaign`.
   *
   * @param start - Parameters as in production.
   */
  create(start: EngineStart): ConsensusEngine<Message>;
  /**
   * Renames the node ids in a hard state. If present, states that differ only in node ids count as one.
   *
   * @param hardState - Bytes that the engine has saved.
   * @param rename - Returns the new name of a node.
   */
  renameHardState?(hardState: Uint8Array, rename: (id: NodeId) => string): Uint8Array;
}

/** Immutable state of a node. */
export interface ExploredNode<Message extends EngineMessage> {
  readonly id: NodeId;
  readonly engine: ConsensusEngine<Message>;
  readonly status: EngineStatus;
  readonly hardState: Bytes | undefined;
  /** The durable log, from index 1 on. */
  readonly disk: readonly Entry[];
  readonly saves: readonly PendingSave<Message>[];
  /** Last index that was applied since the last start. */
  readonly machineIndex: LogIndex;
  /** All terms that the node ever led, in ascending order. */
  readonly termsLed: readonly Term[];
  /** All its past votes, by term. */
  readonly votes: ReadonlyMap<Term, NodeId>;
  /** The longest sequence of entries that the node ever applied. */
  readonly applied: readonly Entry[];
}

/** Result of an input to a node. */
export interface NodeOutcome<Message extends EngineMessage> {
  readonly node: ExploredNode<Message>;
  readonly sent: readonly Message[];
}

/** Settings of all nodes of an exploration. */
export interface NodeSetting<Message extends EngineMessage> {
  readonly engine: ExploredEngine<Message>;
  readonly membership: Membership;
  /** Whether writes are durable immediately. */
  readonly savesAtOnce: boolean;
}

/** Returns the state of a node that starts for the first time. */
export function newNode<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  id: NodeId,
): NodeOutcome<Message> {
  const initial = { id, hardState: undefined, disk: [], termsLed: [], votes: new Map(), applied: [] };
  return started(setting, initial);
}

/** Returns a node's state after an input. */
export function stepped<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  node: ExploredNode<Message>,
  input: EngineInput<Message>,
): NodeOutcome<Message> {
  const turn = new Turn(setting, node, node.engine.clone(), node);
  turn.step(input);
  return turn.end();
}

/** Returns a node's state after its oldest pending write became durable. */
export function saved<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  node: ExploredNode<Message>,
): NodeOutcome<Message> {
  const turn = new Turn(setting, node, node.engine.clone(), node);
  turn.completeSave();
  return turn.end();
}

/**
 * Returns a node's state after a crash and restart. The first `savesKept` pending writes are durable, the others are
 * lost.
 */
export function restarted<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  node: ExploredNode<Message>,
  savesKept: number,
): NodeOutcome<Message> {
  let { hardState, disk } = node;
  for (const { write } of node.saves.slice(0, savesKept)) {
    if (write === undefined) continue;
    disk = written(disk, write);
    hardState = write.hardState ?? hardState;
  }
  const durable = promiseOf(setting, hardState);
  const outcome = started(setting, { ...node, hardState, disk });
  const { term } = outcome.node.status;
  check(
    durable === undefined || term >= durable.term,
    'monotonicity',
    () => `${node.id} restarts in term ${term}, but its disk contains term ${durable?.term}`,
  );
  return outcome;
}

/** Returns the log that results from applying a write. */
export function written(log: readonly Entry[], write: DurableWrite): readonly Entry[] {
  const { discardThrough, truncateFrom, entries } = write;
  invariant(discardThrough === undefined, 'explored nodes must not use snapshots');
  if (truncateFrom === undefined && entries.length === 0) return log;
  const changed = truncateFrom === undefined ? [...log] : log.slice(0, truncateFrom - 1);
  for (const { index, term, kind, data } of entries) {
    check(index <= changed.length + 1, 'engine', () => `a write leaves a gap before index ${index}`);
    changed[index - 1] = { index, term, kind, data };
  }
  return changed;
}

type PersistentState<Message extends EngineMessage> = Pick<
  ExploredNode<Message>,
  'id' | 'hardState' | 'disk' | 'termsLed' | 'votes' | 'applied'
>;

/**
 * Starts a node. The first write after a start is durable immediately: a crash before that write would leave the disk
 * unchanged.
 */
function started<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  { id, hardState, disk, termsLed, votes, applied }: PersistentState<Message>,
): NodeOutcome<Message> {
  const recovered = {
    discarded: logStart,
    entries: disk,
    ...(hardState === undefined ? {} : { hardState }),
  };
  const { membership } = setting;
  const engine = guardEngine(id, () =>
    setting.engine.create({ id, group: 0, membership, recovered, seed: 1 }),
  );
  const status = engine.status();
  const fresh = { id, engine, status, hardState, disk, saves: [], machineIndex: 0, termsLed, votes, applied };
  const turn = new Turn(setting, fresh, engine, fresh);
  turn.settle();
  while (turn.isSaving) turn.completeSave();
  return turn.end();
}

function promiseOf<Message extends EngineMessage>(
  { engine }: NodeSetting<Message>,
  hardState: Bytes | undefined,
): DurableVote | undefined {
  if (engine.readHardState === undefined) return undefined;
  return hardState === undefined ? { term: 0, votedFor: undefined } : engine.readHardState(hardState);
}

/** Executes one input on a copy of the engine. */
class Turn<Message extends EngineMessage> {
  readonly #setting: NodeSetting<Message>;
  readonly #engine: ConsensusEngine<Message>;
  readonly #before: ExploredNode<Message>;
  readonly #executor: EffectExecutor<Message>;
  readonly #sent: Message[] = [];
  #hardState: Bytes | undefined;
  #disk: readonly Entry[];
  #machineIndex: LogIndex;
  #termsLed: readonly Term[];
  #votes: ReadonlyMap<Term, NodeId>;
  #applied: readonly Entry[];

  constructor(
    setting: NodeSetting<Message>,
    before: ExploredNode<Message>,
    engine: ConsensusEngine<Message>,
    { hardState, disk, saves, machineIndex, termsLed, votes, applied }: ExploredNode<Message>,
  ) {
    this.#setting = setting;
    this.#before = before;
    this.#engine = engine;
    this.#hardState = hardState;
    this.#disk = disk;
    this.#machineIndex = machineIndex;
    this.#termsLed = termsLed;
    this.#votes = votes;
    this.#applied = applied;
    const step = (input: EngineInput<Message>) => guardEngine(before.id, () => engine.step(input));
    this.#executor = new EffectExecutor<Message>(
      {
        step,
        send: (messages) => {
          for (const message of messages) this.#send(message);
        },
        // The explorer completes the write later.
        save: () => undefined,
        sendSnapshot: () => invariant(false, 'explored nodes must not use snapshots'),
        install: () => invariant(false, 'explored nodes must not use snapshots'),
        apply: (entries) => {
          for (const entry of entries) this.#apply(entry);
          step({ type: 'applied', through: this.#machineIndex });
        },
        answer: () => invariant(false, 'explored nodes must not receive reads'),
      },
      saves,
    );
  }

  get isSaving(): boolean {
    return this.#executor.pending.length > 0;
  }

  step(input: EngineInput<Message>): void {
    guardEngine(this.#before.id, () => this.#engine.step(input));
    this.settle();
  }

  completeSave(): void {
    const [save] = this.#executor.pending;
    invariant(save !== undefined, 'a completed write must have been pending');
    if (save.write !== undefined) {
      this.#disk = written(this.#disk, save.write);
      this.#hardState = save.write.hardState ?? this.#hardState;
    }
    this.#executor.saved(save);
    this.settle();
  }

  settle(): void {
    for (let rounds = 0; ; rounds++) {
      const effects = guardEngine(this.#before.id, () => this.#engine.takeEffects());
      if (effects === undefined) return;
      check(rounds < 1_000, 'engine', () => `the engine of ${this.#before.id} never stops returning effects`);
      this.#execute(effects);
    }
  }

  end(): NodeOutcome<Message> {
    const { id, status: before } = this.#before;
    const status = this.#engine.status();
    check(
      status.term >= before.term && status.commitIndex >= before.commitIndex,
      'monotonicity',
      () =>
        `${id} changes from term ${before.term} to ${status.term} and from commit index ${before.commitIndex} to ${status.commitIndex}`,
    );
    const node = {
      id,
      engine: this.#engine,
      status,
      hardState: this.#hardState,
      disk: this.#disk,
      saves: [...this.#executor.pending],
      machineIndex: this.#machineIndex,
      termsLed: this.#termsLed,
      votes: this.#votes,
      applied: this.#applied,
    };
    return { node, sent: this.#sent };
  }

  #execute(effects: Effects<Message>): void {
    for (const event of effects.events) {
      if (event.type === 'roleChanged' && event.to === 'leader') this.#leads(event.term);
    }
    this.#executor.execute(effects);
    if (this.#setting.savesAtOnce && this.isSaving) this.completeSave();
  }

  #leads(term: Term): void {
    if (!this.#termsLed.includes(term))
      this.#termsLed = [...this.#termsLed, term].sort((left, right) => left - right);
  }

  #apply({ index, term, kind, data }: Entry): void {
    const { id } = this.#before;
    check(
      index === this.#machineIndex + 1,
      'apply order',
      () => `${id} applies index ${index} after index ${this.#machineIndex}`,
    );
    check(
      this.#disk[index - 1]?.term === term,
      'committed is durable',
      () => `${id} applies index ${index} of term ${term}, which is not on its disk`,
    );
    this.#machineIndex = index;
    const entry = { index, term, kind, data };
    const earlier = this.#applied[index - 1];
    if (earlier === undefined) {
      this.#applied = [...this.#applied, entry];
      return;
    }
    check(
      isSameEntry(earlier, entry),
      'state machine safety',
      () =>
        `${id} applies an entry of term ${term} at index ${index}, where it previously applied another entry of term ${earlier.term}`,
    );
  }

  /**
   * Checks that the state on which a message relies is durable, and that the message does not contradict an earlier
   * vote.
   */
  #send(message: Message): void {
    this.#sent.push(message);
    const { id } = this.#before;
    const claim = this.#setting.engine.claim?.(message);
    if (claim === undefined) return;
    if (claim.type === 'leads') return this.#leads(claim.term);
    const { type, term } = claim;
    const durable = promiseOf(this.#setting, this.#hardState);
    check(
      durable === undefined || durable.term >= term,
      'durable before promised',
      () => `${id} sends a ${type} of term ${term}, but its disk contains term ${durable?.term}`,
    );
    if (claim.type === 'holds') {
      check(
        claim.through <= this.#disk.length,
        'durable before promised',
        () => `${id} acknowledges index ${claim.through}, which is not on its disk`,
      );
      return;
    }
    const candidate = claim.type === 'vote' ? claim.candidate : id;
    check(
      durable === undefined || durable.term !== term || durable.votedFor === candidate,
      'durable before promised',
      () =>
        `${id} votes for ${candidate} in term ${term}, but its disk contains a vote for ${durable?.votedFor ?? 'nobody'}`,
    );
    const earlier = this.#votes.get(term);
    check(
      earlier === undefined || earlier === candidate,
      'one vote',
      () => `${id} votes for ${candidate} in term ${term}, but it already voted for ${earlier}`,
    );
    if (earlier === undefined) this.#votes = new Map(this.#votes).set(term, candidate);
  }
}
