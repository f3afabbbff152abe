/**
 * Checks an engine's effects (its writes, messages and other output) against the invariants that apply to all engines.
 * These include the safety properties (Raft figure 3; Paxos Made Simple §2.2): at most one leader per term, and the
 * same committed entry at each index on all nodes.
 */
import {
  type Effects,
  type EngineMessage,
  type EngineStatus,
  type Entry,
  type LogIndex,
  type NodeId,
  SynodError,
  type Term,
} from '@synod/core';
import { formatEntry } from '../format.js';
import { type DiskModel, isSameEntry } from './disk-model.js';

/** An engine, storage or transport violated its contract; the message says which rule, and how. */
export class ConformanceError extends SynodError {
  /** @param message - The rule and what was found. */
  constructor(message: string) {
    super({ code: 'NOT_COMPLIANT', message });
  }
}

/** Asserts a rule of the contract. The message states the rule, and what was found. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) fail(message);
}

/** Throws for a violated rule. Frequent checks use this instead of `assert`, to build the message only on failure. */
export function fail(message: string): never {
  throw new ConformanceError(`the contract requires: ${message}`);
}

/** Checks all nodes of one cluster. */
export class ContractChecker {
  readonly #applied = new Map<LogIndex, Entry>();
  readonly #leaders = new Map<Term, NodeId>();
  readonly #sequences = new Map<NodeId, number>();
  readonly #commitIndexes = new Map<NodeId, LogIndex>();

  /** Called when a node restarts: its saves are numbered from 1 again, and its commit index may go back. */
  restarted(id: NodeId): void {
    this.#sequences.delete(id);
    this.#commitIndexes.delete(id);
  }

  /** Called after effects were collected from the engine, before any of them is executed. */
  taken(id: NodeId, disk: DiskModel, effects: Effects<EngineMessage>): void {
    const { save, committed, send, snapshots, events } = effects;
    if (save !== undefined) {
      const { sequence } = save.receipt;
      const expected = (this.#sequences.get(id) ?? 0) + 1;
      if (sequence !== expected)
        fail(`saves are numbered consecutively from 1: ${id} uses ${sequence} instead of ${expected}`);
      this.#sequences.set(id, expected);
      assertAscending(id, save.entries);
    }
    for (const { from, to } of send)
      if (from !== id || to === id)
        fail(`the messages of ${id} are from it and to other nodes, not from ${from} to ${to}`);
    for (const { meta } of snapshots)
      if (meta.index > (disk.snapshot?.index ?? 0))
        fail(`only stored snapshots are sent or installed: ${id} has none through ${meta.index}`);
    for (const entry of committed) {
      if (!disk.holds(entry))
        fail(`committed entries are durable on the node that applies them: ${id} lacks ${entry.index}`);
      this.#agree(id, entry);
    }
    for (const event of events)
      if (event.type === 'roleChanged' && event.to === 'leader') this.#leads(id, event.term);
  }

  /** Called after each step of a node. */
  stepped(status: Pick<EngineStatus, 'id' | 'role' | 'term' | 'commitIndex' | 'appliedIndex'>): void {
    const { id, role, term, commitIndex, appliedIndex } = status;
    if (appliedIndex > commitIndex)
      fail(`appliedIndex is at most commitIndex: on ${id} they are ${appliedIndex} and ${commitIndex}`);
    const before = this.#commitIndexes.get(id) ?? 0;
    if (commitIndex < before) fail(`commit indexes never decrease: ${id} has ${commitIndex} after ${before}`);
    this.#commitIndexes.set(id, commitIndex);
    if (role === 'leader') this.#leads(id, term);
  }

  #leads(id: NodeId, term: Term): void {
    const other = this.#leaders.get(term) ?? id;
    if (other !== id) fail(`a term has one leader: ${other} and ${id} both lead term ${term}`);
    this.#leaders.set(term, id);
  }

  /** Checks that all nodes apply the same entry at each index, even across restarts. */
  #agree(id: NodeId, entry: Entry): void {
    const known = this.#applied.get(entry.index) ?? entry;
    if (!isSameEntry(known, entry)) {
      const found = `${id} applies ${formatEntry(entry)}, but another node applied ${formatEntry(known)}`;
      fail(`all nodes apply the same entry at an index: ${found}`);
    }
    this.#applied.set(entry.index, known);
  }
}

function assertAscending(id: NodeId, entries: readonly Entry[]): void {
  let previous = 0;
  for (const { index } of entries) {
    if (index <= previous)
      fail(`the entries of a save are in ascending order: ${id} saves ${index} after ${previous}`);
    previous = index;
  }
}
