/**
 * The state machine of a node in a scenario: a list of applied commands. Entries are applied immediately or on request.
 */
import {
  decodeUtf8,
  type Entry,
  type LogIndex,
  type Membership,
  type ReadReady,
  type Term,
} from '@synod/core';
import { membershipOf } from './format.js';
import type { StoredSnapshot } from './scenario-disk.js';
import { ScenarioError } from './script.js';

/** Pending work of the state machine. */
export type MachineWork =
  | { readonly type: 'restore'; readonly snapshot: StoredSnapshot }
  | { readonly type: 'apply'; readonly entries: readonly Entry[] };

/** The state machine with its log position and its pending work. */
export class ScenarioMachine {
  index: LogIndex = 0;
  term: Term = 0;
  commands: string[] = [];
  membership: Membership;
  waiting: MachineWork[] = [];
  reads: ReadReady[] = [];

  constructor(membership: Membership) {
    this.membership = membership;
  }

  /** Removes and returns the pending work. If `entriesMax` is given, takes at most that many entries. */
  takeWork(entriesMax = Number.POSITIVE_INFINITY): readonly MachineWork[] {
    const [next, ...rest] = this.waiting;
    if (next === undefined) return [];
    if (entriesMax === Number.POSITIVE_INFINITY) return this.waiting.splice(0);
    if (next.type === 'restore') {
      this.waiting = rest;
      return [next];
    }
    const left = next.entries.slice(entriesMax);
    this.waiting = left.length === 0 ? rest : [{ type: 'apply', entries: left }, ...rest];
    return [{ type: 'apply', entries: next.entries.slice(0, entriesMax) }];
  }

  restore({ meta, commands }: StoredSnapshot): void {
    this.index = meta.index;
    this.term = meta.term;
    this.membership = meta.membership;
    this.commands = [...commands];
  }

  apply(entry: Entry): void {
    if (entry.index !== this.index + 1) {
      throw new ScenarioError(`safety: entry ${entry.index} is applied after ${this.index}`);
    }
    this.index = entry.index;
    this.term = entry.term;
    if (entry.kind === 'command') this.commands.push(decodeUtf8(entry.data));
    if (entry.kind === 'membership') this.membership = membershipOf(entry);
  }

  /** Removes and returns the reads that can be answered now. */
  takeReads(): readonly ReadReady[] {
    const ready = this.reads.filter((read) => read.index <= this.index);
    this.reads = this.reads.filter((read) => read.index > this.index);
    return ready;
  }

  snapshot(): StoredSnapshot {
    const { index, term, membership } = this;
    return { meta: { index, term, membership }, commands: [...this.commands] };
  }
}
