/**
 * What a node does while its state differs from that of the other nodes, or may differ. It refuses calls, takes and
 * sends no snapshots, and gives up the leadership, but it still votes. A mark makes this survive a restart. It ends when
 * a comparison confirms the state (see `state-check.ts`), or when a peer's snapshot has replaced it.
 */
import { type LogIndex, type NodeId, votersOf } from '@synod/core';
import type { Proposals } from '../calls/proposals.js';
import type { Reads } from '../calls/reads.js';
import { StateDivergedError } from '../contracts/errors.js';
import type { Marks } from '../disk/marks.js';
import type { LoopCore } from '../loop/loop-core.js';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.js';

interface Loop extends LoopCore {
  readonly marks: Marks;
  readonly reads: Reads;
  readonly proposals: Proposals<unknown>;
  readonly taker: SnapshotTaker;
}

const markName = 'diverged';

/** Interval in ticks at which a diverged leader retries transferring its leadership. */
const transferRetryTicks = 20;

/** The divergence of one node. */
export class Divergence {
  /** The error of all calls; `undefined` unless the node counts as diverged. */
  error: StateDivergedError | undefined;
  /** Whether to ask for comparisons until one has either confirmed or rejected the state. */
  needsComparison = false;
  /** Members that counted as diverged after their last comparison. */
  readonly divergedMembers = new Set<NodeId>();
  readonly #loop: Loop;
  /** Index of the snapshot that was stored when the node was opened. A newer one to restore comes from a peer. */
  readonly #recoveredIndex: LogIndex;
  /** Number of ticks for which this node has been a diverged leader. */
  #leaderTicks = 0;

  constructor(loop: Loop, recoveredIndex: LogIndex) {
    this.#loop = loop;
    this.#recoveredIndex = recoveredIndex;
  }

  /** Continues a divergence from before the restart, until a comparison has confirmed the state. */
  recover(): void {
    const mark = this.#loop.marks.get(markName);
    if (mark === undefined) return;
    this.needsComparison = true;
    void this.#begin(Number(mark) || 0);
  }

  /** Handles a comparison in which the states of some members differed. */
  found(index: LogIndex, differing: readonly NodeId[]): void {
    const emit = () => this.#loop.events.emit({ type: 'stateDiverged', index, differing });
    if (!differing.includes(this.#loop.id)) return emit();
    // A listener may end the process, so the mark must be durable first.
    void this.#begin(index).then(() => this.error !== undefined && emit());
  }

  /** Must be called when the snapshot through an index has replaced the state. */
  restored(index: LogIndex): void {
    if (index > this.#recoveredIndex && this.#loop.isRunning) this.end();
  }

  /** Lets the node answer again. */
  end(): void {
    if (this.error === undefined) return;
    const { marks, events } = this.#loop;
    this.error = undefined;
    this.needsComparison = false;
    void marks.set(markName, undefined);
    events.emit({ type: 'stateRepaired' });
  }

  /**
   * Transfers the leadership away from a diverged node, which as leader refuses all writes of the cluster. The node must
   * be able to win elections, because it may be the only running voter that has all committed entries.
   */
  tick(): void {
    const loop = this.#loop;
    if (this.error === undefined || loop.leader !== loop.id) {
      this.#leaderTicks = 0;
      return;
    }
    if (this.#leaderTicks++ % transferRetryTicks !== 0) return;
    const { membership, peers } = loop.engine.status();
    const [target] = peers
      .filter(({ id }) => id !== loop.id && votersOf(membership).includes(id))
      .filter(({ id }) => !this.divergedMembers.has(id))
      .sort((left, right) => left.silentTicks - right.silentTicks);
    if (target !== undefined) loop.step({ type: 'transferLeadership', to: target.id });
  }

  /** Resolves when the divergence is recorded. */
  #begin(index: LogIndex): Promise<void> {
    const { id, engine, digest, reads, proposals, taker, marks } = this.#loop;
    const awaitsComparison = this.needsComparison && digest !== undefined;
    this.error = new StateDivergedError(id, this.error?.index ?? index, engine.kind, awaitsComparison);
    reads.endAll(this.error);
    // Their results would come from the wrong state.
    proposals.endAll(this.error);
    void taker.abandon('the state has diverged');
    return marks.set(markName, String(this.error.index));
  }
}
