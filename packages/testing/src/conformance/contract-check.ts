/** Checks an engine's effects against the invariants that apply to all engines. */
import {
  compareBytes,
  type Effects,
  type EngineMessage,
  type EngineStatus,
  type Entry,
  type LogIndex,
  type NodeId,
  SynodError,
  type Term,
} from '@synod/core';
import type { DiskModel } from './disk-model.js';

/** An engine, storage or transport violated its contract; the message says which rule, and how. */
export class ConformanceError extends SynodError {
  /** @param message - The rule and what was found. */
  constructor(message: string) {
    super({ code: 'NOT_COMPLIANT', message });
  }
}

/**
 * Asserts a rule of the contract.
 *
 * @param condition - Whether it holds.
 * @param message - The rule, and what was found.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new ConformanceError(`the contract requires: ${message}`);
}

/** Checks all nodes of one cluster. */
export class ContractChecker {
  readonly #applied = new Map<LogIndex, Entry>();
  readonly #leaders = new Map<Term, NodeId>();
  readonly #sequences = new Map<NodeId, number>();

  /** Called when a node restarts: its saves are numbered from 1 again. */
  restarted(id: NodeId): void {
    this.#sequences.delete(id);
  }

  /** Called after effects were collected from the engine, before any of them is executed. */
  taken<Message extends EngineMessage>(id: NodeId, disk: DiskModel, effects: Effects<Message>): void {
    const { save, committed, sendNow, sendAfterSave } = effects;
    if (save !== undefined) {
      const sequence = (this.#sequences.get(id) ?? 0) + 1;
      assert(
        save.receipt.sequence === sequence,
        `saves are numbered consecutively from 1: ${id} uses ${save.receipt.sequence} instead of ${sequence}`,
      );
      this.#sequences.set(id, sequence);
      assertAscending(id, save.entries);
    }
    for (const { from, to } of [...sendNow, ...sendAfterSave])
      assert(
        from === id && to !== id,
        `the messages of ${id} are from it and to other nodes, not from ${from} to ${to}`,
      );
    for (const entry of committed) {
      assert(
        disk.holds(entry),
        `committed entries are durable on the node that applies them: ${id} applies ${entry.index}, which is not on its disk`,
      );
      this.#agree(id, entry);
    }
  }

  /** Called after each step of a node. */
  stepped({ id, role, term, commitIndex, appliedIndex }: EngineStatus): void {
    assert(
      appliedIndex <= commitIndex,
      `appliedIndex is at most commitIndex: on ${id} they are ${appliedIndex} and ${commitIndex}`,
    );
    if (role !== 'leader') return;
    const other = this.#leaders.get(term) ?? id;
    assert(other === id, `a term has one leader: ${other} and ${id} both lead ${term}`);
    this.#leaders.set(term, id);
  }

  /** Checks that all nodes apply the same entry at each index, even across restarts. */
  #agree(id: NodeId, entry: Entry): void {
    const known = this.#applied.get(entry.index);
    if (known === undefined) {
      this.#applied.set(entry.index, entry);
      return;
    }
    assert(
      known.kind === entry.kind && compareBytes(known.data, entry.data) === 0,
      `all nodes apply the same entry at an index: ${id} applies a different one at ${entry.index}`,
    );
  }
}

function assertAscending(id: NodeId, entries: readonly Entry[]): void {
  let previous = 0;
  for (const { index } of entries) {
    assert(
      index > previous,
      `the entries of a save are in ascending order: ${id} saves ${index} after ${previous}`,
    );
    previous = index;
  }
}
