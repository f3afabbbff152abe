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
import { invariant } from '@synod/core/toolkit';
import { checkClaim, checkRestartTerm, durableVote } from '../simulation/checks/claims.js';
import { check, guardEngine } from '../simulation/checks/violation.js';
import type { CheckedEngine } from '../simulation/subject.js';
import { isSameEntry } from '../stepped/disk-model.js';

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
  const turn = new Turn(setting, { ...node, engine: node.engine.clone() });
  turn.step(input);
  return turn.end();
}

/** Returns a node's state after its oldest pending write became durable. */
export function saved<Message extends EngineMessage>(
  setting: NodeSetting<Message>,
  node: ExploredNode<Message>,
): NodeOutcome<Message> {
  const turn = new Turn(setting, { ...node, engine: node.engine.clone() });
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
  const outcome = started(setting, { ...node, hardState, disk });
  checkRestartTerm(node.id, outcome.node.status.term, durableVote(setting.engine, hardState));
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
  const turn = new Turn(setting, fresh);
  turn.settle();
  while (turn.isSaving) turn.completeSave();
  return turn.end();
}

/** Executes one input on a node whose engine nothing else uses. */
class Turn<Message extends EngineMessage> {
  readonly #setting: NodeSetting<Message>;
  /** The node as the turn changes it. Its `status` and `saves` are those from before the turn. */
  readonly #node: { -readonly [Name in keyof ExploredNode<Message>]: ExploredNode<Message>[Name] };
  readonly #executor: EffectExecutor<Message>;
  readonly #sent: Message[] = [];

  constructor(setting: NodeSetting<Message>, node: ExploredNode<Message>) {
    this.#setting = setting;
    this.#node = node;
    const step = (input: EngineInput<Message>) => guardEngine(node.id, () => node.engine.step(input));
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
          step({ type: 'applied', through: this.#node.machineIndex });
        },
        answer: () => invariant(false, 'explored nodes must not receive reads'),
      },
      node.saves,
    );
  }

  get isSaving(): boolean {
    return this.#executor.pending.length > 0;
  }

  step(input: EngineInput<Message>): void {
    guardEngine(this.#node.id, () => this.#node.engine.step(input));
    this.settle();
  }

  completeSave(): void {
    const [save] = this.#executor.pending;
    invariant(save !== undefined, 'a completed write must have been pending');
    if (save.write !== undefined) {
      this.#node.disk = written(this.#node.disk, save.write);
      this.#node.hardState = save.write.hardState ?? this.#node.hardState;
    }
    this.#executor.saved(save);
    this.settle();
  }

  settle(): void {
    for (let rounds = 0; ; rounds++) {
      const effects = guardEngine(this.#node.id, () => this.#node.engine.takeEffects());
      if (effects === undefined) return;
      check(rounds < 1_000, 'engine', () => `the engine of ${this.#node.id} never stops returning effects`);
      for (const event of effects.events)
        if (event.type === 'roleChanged' && event.to === 'leader') this.#leads(event.term);
      this.#executor.execute(effects);
      if (this.#setting.savesAtOnce && this.isSaving) this.completeSave();
    }
  }

  end(): NodeOutcome<Message> {
    const { id, status: before } = this.#node;
    const status = this.#node.engine.status();
    check(
      status.term >= before.term && status.commitIndex >= before.commitIndex,
      'monotonicity',
      () =>
        `${id} changes from term ${before.term} to ${status.term} and from commit index ${before.commitIndex} to ${status.commitIndex}`,
    );
    return { node: { ...this.#node, status, saves: [...this.#executor.pending] }, sent: this.#sent };
  }

  #leads(term: Term): void {
    if (!this.#node.termsLed.includes(term))
      this.#node.termsLed = [...this.#node.termsLed, term].sort((left, right) => left - right);
  }

  #apply({ index, term, kind, data }: Entry): void {
    const { id } = this.#node;
    check(
      index === this.#node.machineIndex + 1,
      'apply order',
      () => `${id} applies index ${index} after index ${this.#node.machineIndex}`,
    );
    check(
      this.#node.disk[index - 1]?.term === term,
      'committed is durable',
      () => `${id} applies index ${index} of term ${term}, which is not on its disk`,
    );
    this.#node.machineIndex = index;
    const entry = { index, term, kind, data };
    const earlier = this.#node.applied[index - 1];
    if (earlier === undefined) {
      this.#node.applied = [...this.#node.applied, entry];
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
    const { engine } = this.#setting;
    const claim = engine.claim?.(message);
    if (claim === undefined) return;
    if (claim.type === 'leads') return this.#leads(claim.term);
    const { id, hardState, disk } = this.#node;
    const votes = new Map(this.#node.votes);
    checkClaim(id, claim, durableVote(engine, hardState), (index) => index <= disk.length, votes);
    if (votes.size > this.#node.votes.size) this.#node.votes = votes;
  }
}
