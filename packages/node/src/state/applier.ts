/**
 * Applies committed entries to the state machine, in order and exactly once. It regularly yields to the event loop, so
 * that neither a long backlog nor a long command delays heartbeats.
 */

import {
  ByteReader,
  type Entry,
  type LogIndex,
  type Membership,
  readMembership,
  type SnapshotMeta,
  type Steps,
  type Term,
} from '@synod/core';
import { type CheckedStateMachine, type Deferred, deferred, invariant } from '@synod/core/toolkit';
import type { Proposals } from '../calls/proposals.js';
import type { LoopCore } from '../loop/loop-core.js';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { nextStep } from '../tasks/steps.js';
import type { Divergence } from './divergence.js';
import type { StateCheck } from './state-check.js';

interface Loop<Result> extends LoopCore {
  readonly proposals: Proposals<Result>;
  readonly stateCheck: StateCheck;
  readonly divergence: Divergence;
  readonly taker: SnapshotTaker;
}

type ApplyItem =
  | { readonly type: 'entries'; readonly entries: readonly Entry[]; next: number }
  | { readonly type: 'install'; readonly meta: SnapshotMeta };

/** A command that the state machine has begun to apply in steps. */
interface LongCommand<Result> {
  readonly steps: Steps<Result>;
  readonly ended: Deferred<void>;
}

/** Applies the log of one node. */
export class Applier<Result> {
  readonly #loop: Loop<Result>;
  readonly #machine: CheckedStateMachine<Result>;
  readonly #queue: ApplyItem[] = [];
  /** Whether the state machine is being restored from a snapshot. */
  isRestoring = false;
  /**
   * Whether a command is being applied. Functions that the state machine calls at this time must not read the state.
   */
  #isApplying = false;
  #long: LongCommand<Result> | undefined;
  /** Last index in the queue. */
  #queuedIndex: LogIndex = 0;
  /** Position of the last applied entry, and the membership after it. */
  #index: LogIndex = 0;
  #term: Term = 0;
  #membership: Membership;
  /** Number of entries that were applied here, and the bytes of their data. */
  readonly total = { entries: 0, bytes: 0 };

  constructor(loop: Loop<Result>, machine: CheckedStateMachine<Result>, membership: Membership) {
    this.#loop = loop;
    this.#machine = machine;
    this.#membership = membership;
  }

  /** Index of the last applied entry. */
  get index(): LogIndex {
    return this.#index;
  }

  /** Describes the current state: the metadata of a snapshot taken now. */
  get state(): SnapshotMeta {
    return { index: this.#index, term: this.#term, membership: this.#membership };
  }

  /** Whether the state can be read: it is not being restored, and no command is being applied. */
  get isReadable(): boolean {
    return !this.isRestoring && !this.#isApplying;
  }

  /** While a command is applied in steps, a promise for its end. The next command begins in a later turn. */
  get longCommand(): Promise<void> | undefined {
    return this.#long?.ended.promise;
  }

  /**
   * Completes a command that is being applied in steps when the node ends, because the owner of the state machine may
   * still read it.
   */
  async finishCommand(): Promise<void> {
    const { scheduler } = this.#loop.platform;
    while (this.#long !== undefined) {
      // Wait first, because the state machine may have closed the node from within a step.
      await scheduler.nextTurn();
      try {
        if (this.#long) this.#runSteps(this.#long, scheduler.reserve());
      } catch {
        // The node has stopped already. Steps that have thrown are done, so the next round ends the command.
      }
    }
  }

  /** Queues a snapshot to be restored. */
  install(meta: SnapshotMeta): void {
    invariant(
      meta.index >= this.#queuedIndex,
      `snapshot ${meta.index} must not be before index ${this.#queuedIndex}`,
    );
    this.#queuedIndex = meta.index;
    this.#queue.push({ type: 'install', meta });
  }

  /** Queues committed entries. */
  commit(entries: readonly Entry[]): void {
    const first = entries[0];
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return;
    invariant(
      first.index === this.#queuedIndex + 1,
      `committed entries must continue at index ${this.#queuedIndex + 1}, not at ${first.index}`,
    );
    this.#queuedIndex = last.index;
    this.#queue.push({ type: 'entries', entries, next: 0 });
  }

  /**
   * Applies entries until the queue is empty or the time slice is used up.
   *
   * @returns Whether there are more entries that can be applied immediately.
   */
  advance(): boolean {
    if (!this.#loop.isRunning || this.isRestoring || this.#queue.length === 0) return false;
    const from = this.#index + 1;
    const hasMore = this.#applySlice();
    if (this.#index >= from) this.#applied(from, this.#index);
    return hasMore;
  }

  #applySlice(): boolean {
    const hasTime = this.#loop.platform.scheduler.reserve();
    let left = this.#loop.limits.applyEntriesMax;
    for (let item = this.#queue[0]; item !== undefined; item = this.#queue[0]) {
      if (item.type === 'install') {
        this.#queue.shift();
        this.#restore(item.meta).catch((cause: unknown) => this.#loop.fail(cause));
        return false;
      }
      const { entries } = item;
      for (let entry = entries[item.next]; entry !== undefined; entry = entries[item.next]) {
        if (left === 0) return true;
        // End the slice after a command that began in an earlier one. Reads and snapshots could otherwise wait for as
        // long as such commands follow each other.
        left = this.#long === undefined ? left - 1 : 0;
        if (!this.#apply(entry, hasTime)) return this.#loop.isRunning;
        item.next++;
        // The state machine has closed the node during the call.
        if (!this.#loop.isRunning) return false;
        // Check the time after every entry. All results of one time slice are in memory at once, and slow commands tend
        // to have large results.
        if (!hasTime()) left = 0;
      }
      this.#queue.shift();
    }
    return false;
  }

  /** Returns `false` if the time slice has ended before the last step of a command. */
  #apply(entry: Entry, hasTime: () => boolean): boolean {
    if (entry.index <= this.#index) {
      // The restored snapshot was newer than the requested one and already covers this entry.
      this.#loop.proposals.coveredBySnapshot(entry);
      return true;
    }
    if (entry.kind === 'command') {
      if (!this.#applyCommand(entry, hasTime)) return false;
    } else if (entry.kind === 'membership') {
      this.#membership = readMembership(new ByteReader(entry.data));
      this.#loop.proposals.changeApplied(entry);
    }
    this.total.entries++;
    this.total.bytes += entry.data.length;
    this.#index = entry.index;
    this.#term = entry.term;
    return true;
  }

  /** Returns `false` if the command is applied in steps and needs another turn. */
  #applyCommand(entry: Entry, hasTime: () => boolean): boolean {
    if (this.#long !== undefined) return this.#continueCommand(entry, this.#long, hasTime);
    this.#loop.stateCheck.beforeCommand(entry.index, entry.data);
    this.#isApplying = true;
    const steps = this.#machine.applyInSteps(entry);
    if (steps === undefined) {
      this.#endCommand(entry, this.#machine.apply(entry));
      return true;
    }
    this.#long = { steps, ended: deferred() };
    return this.#continueCommand(entry, this.#long, hasTime);
  }

  #continueCommand(entry: Entry, command: LongCommand<Result>, hasTime: () => boolean): boolean {
    const end = this.#runSteps(command, hasTime);
    if (end !== undefined) this.#endCommand(entry, end.value);
    return end !== undefined;
  }

  #endCommand(entry: Entry, result: Result): void {
    this.#isApplying = false;
    this.#loop.proposals.commandApplied(entry, result);
  }

  /** Returns the command's result, or `undefined` if the time slice has ended before its last step. */
  #runSteps(
    { steps, ended }: LongCommand<Result>,
    hasTime: () => boolean,
  ): { readonly value: Result } | undefined {
    let step = nextStep(steps);
    for (; step.done !== true; step = nextStep(steps)) if (!hasTime()) return undefined;
    this.#long = undefined;
    ended.resolve();
    return step;
  }

  /** Tells the engine and the other parts that the entries `from` to `to` were applied. */
  #applied(from: LogIndex, to: LogIndex): void {
    const loop = this.#loop;
    loop.events.emit({ type: 'applied', from, to });
    loop.step({ type: 'applied', through: to });
    // Not `to`: a restored snapshot can be newer than the one that the engine requested.
    loop.stateCheck.applied(this.#index);
    loop.taker.takeIfDue();
  }

  /** Restores the state machine from the stored snapshot, which may be newer than the requested one. */
  async #restore(meta: SnapshotMeta): Promise<void> {
    if (meta.index <= this.#index) return;
    const { stateCheck, taker, divergence } = this.#loop;
    const from = this.#index + 1;
    this.isRestoring = true;
    stateCheck.restoring();
    const { index, term, membership } = await taker.restore(meta);
    this.isRestoring = false;
    this.#index = index;
    this.#term = term;
    this.#membership = membership;
    stateCheck.restored(index);
    divergence.restored(index);
    this.#applied(from, meta.index);
  }
}
