/**
 * Notices that a node has stopped making progress, whatever the cause. A node that answers its peers and knows a leader can
 * still be useless: its disk hangs, its messages do not reach the leader, or it cannot apply the log.
 *
 * A completed read barrier (Raft's read index) shows that the node reaches a leader with a majority, and has applied
 * what was committed. An idle node requests barriers itself. Times are counted in ticks, so a pause of the process does
 * not count.
 */

import { type DurableWrite, type NodeId, type NodeStorage, votersOf } from '@synod/core';
import type { Reads } from '../calls/reads.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { DiskSpaceWatch } from './disk-space-watch.js';

interface Dependencies {
  readonly id: NodeId;
  readonly tickMs: number;
  readonly storage: NodeStorage;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly saves: Readonly<Saves>;
  readonly reads: Reads;
  readonly diskSpace: DiskSpaceWatch;
}

/** The saves of the log: those in flight, and the totals of those that are durable. The loop updates them. */
export interface Saves {
  readonly inFlight: Set<DurableWrite>;
  completed: number;
  /** Number of entries in the completed saves. */
  entries: number;
}

/** Shortest time without progress that counts as a stall, in milliseconds. Allows for a slow disk or a busy machine. */
const stallMsMin = 4000;
/** Interval at which read barriers are requested once none has completed for half of `#stallMs`, in milliseconds. */
const probeAgainMs = 250;

/** The progress of one node. */
export class ProgressWatch {
  readonly #deps: Dependencies;
  readonly #stallMs: number;
  /** Numbers of completed barriers and saves at the last tick. */
  readonly #seen = { barriers: 0, saves: 0 };
  /**
   * Elapsed times in milliseconds (see `tick` for the delays that do not count):
   * - `barrier`: since a read barrier last completed.
   * - `leader`: how long a leader has been known without interruption.
   * - `probe`: since this class last requested a barrier.
   * - `save`: how long saves have been pending without any of them completing.
   */
  readonly #sinceMs = { barrier: 0, leader: 0, probe: 0, save: 0 };

  constructor(deps: Dependencies, electionMs: number) {
    this.#deps = deps;
    this.#stallMs = Math.max(stallMsMin, 2 * electionMs);
  }

  /**
   * Whether clients should switch to another node. True if no read barrier has completed for `#stallMs`, or if this
   * node's disk is too full for writes while the leader's disk has space. See `tick` for the delays that do not count.
   */
  get isBehind(): boolean {
    if (this.#deps.diskSpace.refusesWritesAlone) return true;
    return (
      this.#deps.reads.completedBarriers === this.#seen.barriers && this.#sinceMs.barrier >= this.#stallMs
    );
  }

  /** Whether this node leads with a disk that hangs, while other voters could take over. */
  get mustStopLeading(): boolean {
    const { id } = this.#deps;
    const { leader, members } = this.#deps.driver;
    return (
      this.#diskSilentMs >= this.#stallMs / 2 && leader === id && votersOf(members.membership).length > 2
    );
  }

  /** Returns how the node has stopped making progress, or `undefined` if it has not. */
  describe(): string | undefined {
    const { id } = this.#deps;
    const { leader } = this.#deps.driver;
    const seconds = (ms: number) => `${Math.floor(ms / 1000)} s`;
    const poolHint = this.#deps.storage.lastSyncMs === undefined ? ', or its thread pool is occupied' : '';
    if (this.#diskSilentMs >= this.#stallMs)
      return `the log of ${id} has completed no write for ${seconds(this.#diskSilentMs)}: its disk hangs${poolHint}`;
    if (this.#deps.diskSpace.refusesWritesAlone)
      return `the disk of ${id} is full, and its reserve is almost used up: free space on it`;
    if (!this.isBehind || leader === undefined) return undefined;
    // The time without a leader says nothing against this node.
    if (this.#sinceMs.leader < this.#stallMs) return `${id} is catching up after a time without a leader`;
    const goal =
      leader === id ? 'reached a majority and applied its log' : `caught up with the leader ${leader}`;
    return `${id} has not ${goal} for ${seconds(this.#sinceMs.barrier)}: check its disk and its connections`;
  }

  tick(): void {
    const { reads, saves, storage, applied, tickMs } = this.#deps;
    const { leader } = this.#deps.driver;
    const seen = this.#seen;
    const sinceMs = this.#sinceMs;
    // A full disk does not count as a hanging disk, and a state that has diverged from the other nodes does not count
    // as a stall. Both are reported by their own errors. Applying a long-running command counts as progress, although
    // it delays the barriers.
    const waitsForDisk =
      saves.inFlight.size > 0 && saves.completed === seen.saves && storage.space?.isFull !== true;
    const isExcused = applied.longCommand !== undefined || applied.divergence !== undefined;
    sinceMs.save = waitsForDisk ? sinceMs.save + tickMs : 0;
    sinceMs.barrier = reads.completedBarriers === seen.barriers && !isExcused ? sinceMs.barrier + tickMs : 0;
    sinceMs.leader = leader === undefined ? 0 : sinceMs.leader + tickMs;
    sinceMs.probe += tickMs;
    seen.saves = saves.completed;
    seen.barriers = reads.completedBarriers;
    if (leader === undefined || sinceMs.barrier < this.#stallMs / 2 || sinceMs.probe < probeAgainMs) return;
    sinceMs.probe = 0;
    reads.probe();
  }

  get #diskSilentMs(): number {
    return this.#deps.saves.completed === this.#seen.saves ? this.#sinceMs.save : 0;
  }
}
