/**
 * Handles a diverged node: one whose state differs, or may differ, from that of the other nodes. The node refuses
 * calls, takes and sends no snapshots, and tries to give up the leadership, but it still votes. A mark (a durable flag
 * in the storage) keeps it diverged across restarts. The divergence ends when a comparison of the nodes' digests
 * confirms the state (see `state-check.ts`), or when a peer's snapshot has replaced the state.
 *
 * A node whose state is disputed behaves alike, but has another mark. Nobody has outvoted it, so it still counts in
 * comparisons, and a quorum can be recovered from its directory.
 */

import { type EngineKind, type LogIndex, type NodeId, votersOf } from '@synod/core';
import type { Proposals } from '../calls/proposals.js';
import type { Reads } from '../calls/reads.js';
import { StateDisputedError, StateDivergedError } from '../contracts/errors.js';
import type { EventStream, RuntimeEvent } from '../contracts/events.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import type { SnapshotSender } from '../snapshots/snapshot-sender.js';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import type { Marks } from '../storage-faults/marks.js';

interface Dependencies {
  readonly id: NodeId;
  readonly engineKind: EngineKind;
  /** Returns the digest of the state; `undefined` if the state machine has none. */
  readonly digest: (() => string | undefined) | undefined;
  readonly events: EventStream;
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly marks: Marks;
  readonly proposals: Proposals<unknown>;
  readonly reads: Reads;
  readonly taker: SnapshotTaker;
  readonly sender: SnapshotSender;
}

/** Why a node does not serve its state. Also the name of its mark. */
type Doubt = 'diverged' | 'disputed';

/** Interval in ticks at which a diverged leader retries transferring its leadership. */
const transferRetryTicks = 20;

/** The divergence of one node. */
export class Divergence {
  /** Set when the node restarts with the mark. Cleared when the divergence ends or a comparison rejects the state. */
  needsComparison = false;
  /** Members that counted as diverged after their last comparison. */
  readonly divergedMembers = new Set<NodeId>();
  readonly #deps: Dependencies;
  /** Index of the snapshot on disk when the node was opened. A restored snapshot with a higher index is a peer's. */
  readonly #recoveredIndex: LogIndex;
  /** Number of ticks for which this node has been a diverged leader. */
  #leaderTicks = 0;

  constructor(deps: Dependencies, recoveredIndex: LogIndex) {
    this.#deps = deps;
    this.#recoveredIndex = recoveredIndex;
  }

  /** If the node was diverged before its restart, treats it as diverged until its state is confirmed or replaced. */
  recover(): void {
    const { marks } = this.#deps;
    const doubt = marks.get('diverged') === undefined ? 'disputed' : 'diverged';
    const mark = marks.get(doubt);
    if (mark === undefined) return;
    this.needsComparison = true;
    void this.#begin(doubt, Number(mark) || 0);
  }

  /** Whether this node refuses calls because the voters differ without a majority. */
  get isDisputed(): boolean {
    return this.#deps.applied.divergence instanceof StateDisputedError;
  }

  /** Handles a comparison in which the states of some members differed from the one that counts as correct. */
  found(index: LogIndex, differing: readonly NodeId[]): void {
    const event = { type: 'stateDiverged', index, differing } as const;
    if (differing.includes(this.#deps.id)) this.#beginAndEmit('diverged', event);
    else this.#deps.events.emit(event);
  }

  /** Handles a comparison of `members` in which voters differed without a majority. An outvoted node keeps its mark. */
  disputed(index: LogIndex, members: readonly NodeId[]): void {
    const isDisputed = this.isDisputed || this.#deps.applied.divergence === undefined;
    const event = { type: 'stateDiverged', index, differing: members, isDisputed } as const;
    this.#beginAndEmit(isDisputed ? 'disputed' : 'diverged', event);
  }

  /** Must be called after the snapshot at `index` has replaced the state. A peer's snapshot ends the divergence. */
  restored(index: LogIndex): void {
    if (index > this.#recoveredIndex && this.#deps.lifecycle.isRunning) this.end();
  }

  /** Ends the divergence, so that the node serves calls again. */
  end(): void {
    if (this.#deps.applied.divergence === undefined) return;
    const { marks, events } = this.#deps;
    this.#deps.applied.divergence = undefined;
    this.needsComparison = false;
    for (const doubt of ['disputed', 'diverged'] as const) void marks.set(doubt, undefined);
    events.emit({ type: 'stateRepaired' });
  }

  /**
   * Transfers the leadership away if this node has diverged, because a diverged leader refuses all writes. The node
   * cannot simply stay out of elections: it may be the only running voter that has all committed entries.
   */
  tick(): void {
    const { applied, driver } = this.#deps;
    // In a dispute, no other voter could serve either.
    if (applied.divergence === undefined || this.isDisputed || driver.leader !== this.#deps.id) {
      this.#leaderTicks = 0;
      return;
    }
    if (this.#leaderTicks++ % transferRetryTicks !== 0) return;
    const { membership, peers } = driver.status();
    const [target] = peers
      .filter(({ id }) => id !== this.#deps.id && votersOf(membership).includes(id))
      .filter(({ id }) => !this.divergedMembers.has(id))
      .sort((left, right) => left.silentTicks - right.silentTicks);
    if (target !== undefined) driver.step({ type: 'transferLeadership', to: target.id });
  }

  #beginAndEmit(doubt: Doubt, event: RuntimeEvent & { readonly type: 'stateDiverged' }): void {
    const { applied, events } = this.#deps;
    // A listener may end the process, so the mark must be durable first.
    void this.#begin(doubt, event.index).then(() => applied.divergence !== undefined && events.emit(event));
  }

  /** Marks this node and fails its reads and proposals. Resolves after the attempt to store the mark. */
  #begin(doubt: Doubt, index: LogIndex): Promise<void> {
    const { id, engineKind, applied, digest, reads, proposals, taker, sender, marks } = this.#deps;
    const awaitsComparison = this.needsComparison && digest !== undefined;
    const firstIndex = applied.divergence?.index ?? index;
    const error =
      doubt === 'disputed'
        ? new StateDisputedError(id, firstIndex, awaitsComparison)
        : new StateDivergedError(id, firstIndex, engineKind, awaitsComparison);
    applied.divergence = error;
    reads.endAll(error);
    // Fail the pending proposals too, because their results would be computed from the diverged state.
    proposals.endAll(error);
    void taker.abandon('the state has diverged');
    // A peer that installed the wrong state could help it to a majority.
    sender.endAll('the state has diverged');
    return marks.set(doubt, String(error.index));
  }
}
