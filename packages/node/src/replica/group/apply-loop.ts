/**
 * Applies committed entries to the state machine, in order and exactly once. It regularly yields to the event loop, so
 * that neither a long backlog nor a long command delays heartbeats.
 */

import {
  ByteReader,
  type Entry,
  InvalidArgumentError,
  type LogIndex,
  type Membership,
  readMembership,
  type SnapshotMeta,
  type Steps,
  type Term,
} from '@synod/core';
import { type CheckedStateMachine, type Deferred, deferred, invariant, nextStep } from '@synod/core/toolkit';
import type { Scheduler } from '../../scheduler.js';
import { copyMembership, type Proposals } from '../calls/proposals.js';
import type { ReplicaSettings } from '../limits.js';
import type { ReplicaStatus } from './replica.js';

type ApplyItem =
  | { readonly type: 'entries'; readonly entries: readonly Entry[]; next: number }
  | { readonly type: 'install'; readonly meta: SnapshotMeta };

/** A command that the state machine has begun to apply in steps. */
interface LongCommand<Result> {
  readonly steps: Steps<Result>;
  readonly ended: Deferred<void>;
}

/** Callbacks from the apply loop into the replica. */
export interface ApplyHooks {
  /**
   * Restores the state machine from the stored snapshot, which may be newer than requested, and returns the snapshot's
   * metadata.
   */
  readonly restore: (meta: SnapshotMeta) => Promise<SnapshotMeta>;
  /** Called before each command is applied. */
  readonly beforeCommand: (index: LogIndex, command: Uint8Array) => void;
  /** Called after the entries `from` to `to` have been applied. */
  readonly applied: (from: LogIndex, to: LogIndex) => void;
  /** If the command at this index is on the skip list, returns the listed term; otherwise `undefined`. */
  readonly skipAt: (index: LogIndex) => Term | undefined;
  /** Asks the other nodes whether to skip a command. {@link ApplyLoop.skipAgreed} must be called when they agree. */
  readonly requestSkip: (index: LogIndex, membership: Membership) => void;
  /** Called after a command was skipped. */
  readonly skipped: (entry: Entry) => void;
  /** Called after a successful restore: the loop can continue. */
  readonly resumed: () => void;
  /** Called when a restore has failed. */
  readonly failed: (cause: unknown) => void;
}

/** Apply loop of one replica. */
export class ApplyLoop<Result> {
  readonly #machine: CheckedStateMachine<Result>;
  readonly #proposals: Proposals<Result>;
  readonly #settings: ReplicaSettings;
  readonly #scheduler: Scheduler;
  readonly #hooks: ApplyHooks;
  /** Index of the last restored snapshot; 0 if the state machine started empty. */
  #restoredIndex: LogIndex = 0;
  /** The next command to skip, and whether the other nodes agree. */
  #skip: { readonly index: LogIndex; isAgreed: boolean } | undefined;
  readonly #queue: ApplyItem[] = [];
  #restoring: Promise<void> | undefined;
  /**
   * Whether a command is being applied. Functions that the state machine calls at this time must not read the state.
   */
  #isApplying = false;
  #long: LongCommand<Result> | undefined;
  #isStopped = false;
  /** Last index in the queue. */
  #queuedIndex: LogIndex = 0;
  /** Position of the last applied entry, and the membership after it. */
  #index: LogIndex = 0;
  #term: Term = 0;
  #membership: Membership;
  /** Number of processed entries, including those without a command. */
  entries = 0;
  /** Number of entries that were applied or skipped here, and the bytes of their data. */
  readonly total = { entries: 0, bytes: 0 };

  constructor(
    machine: CheckedStateMachine<Result>,
    proposals: Proposals<Result>,
    membership: Membership,
    settings: ReplicaSettings,
    scheduler: Scheduler,
    hooks: ApplyHooks,
  ) {
    this.#machine = machine;
    this.#proposals = proposals;
    this.#settings = settings;
    this.#scheduler = scheduler;
    this.#hooks = hooks;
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

  /** Progress for a replica's status; `applied` is `undefined` while the state is changing. */
  get progress(): Pick<ReplicaStatus, 'appliedIndex' | 'applied'> {
    const applied = { ...this.state, membership: copyMembership(this.#membership) };
    return { appliedIndex: this.#index, applied: this.isReadable ? applied : undefined };
  }

  /** Whether the state can be read: it is not being restored, and no command is being applied. */
  get isReadable(): boolean {
    return !this.isRestoring && !this.#isApplying;
  }

  /** While a command is applied in steps, a promise for its end. */
  get longCommand(): Promise<void> | undefined {
    return this.#long?.ended.promise;
  }

  /** Whether the state machine is being restored from a snapshot. */
  get isRestoring(): boolean {
    return this.#restoring !== undefined;
  }

  /** Returns whether the entry at an index was applied here individually, and not as part of a restored snapshot. */
  hasApplied(index: LogIndex): boolean {
    return index > this.#restoredIndex && index <= this.#index;
  }

  /** Records that the other nodes agree to skip a command. */
  skipAgreed(index: LogIndex): void {
    if (this.#skip?.index === index) this.#skip.isAgreed = true;
  }

  /**
   * Stops the loop permanently. Resolves when the state machine has ended a command that it is applying in steps,
   * because its owner may still read it.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    while (this.#long !== undefined) {
      // Wait first, because the state machine may have closed the replica from within a step.
      await this.#scheduler.nextTurn();
      try {
        if (this.#long) this.#runSteps(this.#long, this.#scheduler.reserve());
      } catch {
        // The replica has stopped already. Steps that have thrown are done, so the next round ends the command.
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
    if (this.#isStopped || this.isRestoring || this.#queue.length === 0) return false;
    const from = this.#index + 1;
    const hasMore = this.#applySlice();
    if (this.#index >= from) this.#hooks.applied(from, this.#index);
    return hasMore;
  }

  #applySlice(): boolean {
    const hasTime = this.#scheduler.reserve();
    let left = this.#settings.applyEntriesMax;
    for (let item = this.#queue[0]; item !== undefined; item = this.#queue[0]) {
      if (item.type === 'install') {
        this.#queue.shift();
        this.#restore(item.meta);
        return false;
      }
      const { entries } = item;
      for (let entry = entries[item.next]; entry !== undefined; entry = entries[item.next]) {
        if (left === 0) return true;
        if (this.#mustWaitToSkip(entry)) return this.#preferSnapshot();
        // End the slice after a command that began in an earlier one. Reads and snapshots could otherwise wait for as
        // long as such commands follow each other.
        left = this.#long === undefined ? left - 1 : 0;
        if (!this.#apply(entry, hasTime)) return !this.#isStopped;
        item.next++;
        // The state machine has closed the replica during the call.
        if (this.#isStopped) return false;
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
      this.entries++;
      this.#proposals.coveredBySnapshot(entry);
      return true;
    }
    if (this.#skip?.index === entry.index) {
      this.#skip = undefined;
      this.#proposals.commandSkipped(entry);
      this.#hooks.skipped(entry);
    } else if (entry.kind === 'command') {
      if (!this.#applyCommand(entry, hasTime)) return false;
    } else if (entry.kind === 'membership') {
      this.#membership = readMembership(new ByteReader(entry.data));
      this.#proposals.changeApplied(entry);
    }
    this.entries++;
    this.total.entries++;
    this.total.bytes += entry.data.length;
    this.#index = entry.index;
    this.#term = entry.term;
    return true;
  }

  #applyCommand(entry: Entry, hasTime: () => boolean): boolean {
    this.#long ??= this.#begin(entry);
    const end = this.#long ? this.#runSteps(this.#long, hasTime) : { value: this.#machine.apply(entry) };
    if (end === undefined) return false;
    this.#isApplying = false;
    this.#proposals.commandApplied(entry, end.value);
    return true;
  }

  /** Returns `undefined` for a command that is applied in one call. */
  #begin(entry: Entry): LongCommand<Result> | undefined {
    this.#hooks.beforeCommand(entry.index, entry.data);
    this.#isApplying = true;
    const steps = this.#machine.applyInSteps(entry);
    return steps && { steps, ended: deferred() };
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

  /** Returns whether a command is to be skipped but the other nodes have not agreed yet. */
  #mustWaitToSkip({ index, term, kind }: Entry): boolean {
    const skippedTerm = this.#hooks.skipAt(index);
    if (skippedTerm === undefined || index <= this.#index) return false;
    if (skippedTerm !== term || kind !== 'command') {
      throw new InvalidArgumentError(
        `skipCommands names the command at index ${index} of term ${skippedTerm}, but that entry is a ${kind} of ` +
          `term ${term}: use the index and term from the error message about the command`,
      );
    }
    if (this.#skip?.index !== index) {
      this.#skip = { index, isAgreed: false };
      this.#hooks.requestSkip(index, this.#membership);
    }
    return !this.#skip.isAgreed;
  }

  /** Moves a queued snapshot to the front, because it covers the command that waits. Returns whether there is one. */
  #preferSnapshot(): boolean {
    const position = this.#queue.findIndex(({ type }) => type === 'install');
    if (position >= 0) this.#queue.unshift(...this.#queue.splice(position, 1));
    return position >= 0;
  }

  #restore(meta: SnapshotMeta): void {
    if (meta.index <= this.#index) return;
    const from = this.#index + 1;
    this.#restoring = this.#hooks.restore(meta).then(
      (restored) => {
        this.#restoring = undefined;
        this.#index = restored.index;
        this.#restoredIndex = restored.index;
        this.#term = restored.term;
        this.#membership = restored.membership;
        this.#hooks.applied(from, meta.index);
        this.#hooks.resumed();
      },
      (cause: unknown) => this.#hooks.failed(cause),
    );
  }
}
