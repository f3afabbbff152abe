/**
 * Notices that a node has stopped making progress, whatever the cause. A node that answers its peers and knows a leader can
 * still be useless: its disk hangs, its messages do not reach the leader, or it cannot apply the log.
 *
 * A completed read barrier shows that the node reaches a leader with a majority, and has applied what was committed. An
 * idle node requests one itself. Times are counted in ticks, so a pause of the process does not count.
 */
import { votersOf } from '@synod/core';
import type { Reads } from '../calls/reads.js';
import type { LoopCore } from './loop-core.js';

interface Loop extends LoopCore {
  readonly reads: Reads;
  readonly diskSpace: { readonly refusesWritesAlone: boolean };
  readonly savesInFlight: number;
  readonly counts: { readonly saves: number };
}

/** Shortest time without progress that counts as a stall, in milliseconds. A slow disk or a busy machine takes less. */
const stallMsMin = 4000;
/** Time between two barriers while none completes, in milliseconds. */
const probeAgainMs = 250;

/** The progress of one node. */
export class ProgressWatch {
  readonly #loop: Loop;
  readonly #stallMs: number;
  /** The counts at the last tick. */
  readonly #seen = { barriers: 0, saves: 0 };
  /** Milliseconds since a barrier has completed, since one was requested here, and for which the disk has not answered. */
  readonly #sinceMs = { barrier: 0, probe: 0, save: 0 };

  constructor(loop: Loop, electionMs: number) {
    this.#loop = loop;
    this.#stallMs = Math.max(stallMsMin, 2 * electionMs);
  }

  /** Whether no read barrier has completed for long, or only this node refuses writes. Clients had better use another. */
  get isBehind(): boolean {
    if (this.#loop.diskSpace.refusesWritesAlone) return true;
    return (
      this.#loop.reads.completedBarriers === this.#seen.barriers && this.#sinceMs.barrier >= this.#stallMs
    );
  }

  /** Whether this node leads with a disk that hangs, while other voters could take over. */
  get mustStopLeading(): boolean {
    const { id, leader, members } = this.#loop;
    return (
      this.#diskSilentMs >= this.#stallMs / 2 && leader === id && votersOf(members.membership).length > 2
    );
  }

  /** Returns how the node has stopped making progress, or `undefined` if it has not. */
  describe(): string | undefined {
    const { id, leader } = this.#loop;
    const seconds = (ms: number) => `${Math.floor(ms / 1000)} s`;
    if (this.#diskSilentMs >= this.#stallMs)
      return `the log of ${id} has completed no write for ${seconds(this.#diskSilentMs)}: its disk hangs, or its thread pool is occupied`;
    if (this.#loop.diskSpace.refusesWritesAlone)
      return `the disk of ${id} is full, and its reserve is almost used up: free space on it`;
    if (!this.isBehind || leader === undefined) return undefined;
    const goal =
      leader === id ? 'reached a majority and applied its log' : `caught up with the leader ${leader}`;
    return `${id} has not ${goal} for ${seconds(this.#sinceMs.barrier)}: check its disk and its connections`;
  }

  tick(): void {
    const { reads, counts, savesInFlight, storage, applier, divergence, leader, tickMs } = this.#loop;
    const seen = this.#seen;
    const sinceMs = this.#sinceMs;
    // A full disk and a diverged state have their own errors. A long command is progress, although barriers wait for it.
    const waitsForDisk = savesInFlight > 0 && counts.saves === seen.saves && storage.space?.isFull !== true;
    const isExcused = applier.longCommand !== undefined || divergence.error !== undefined;
    sinceMs.save = waitsForDisk ? sinceMs.save + tickMs : 0;
    sinceMs.barrier = reads.completedBarriers === seen.barriers && !isExcused ? sinceMs.barrier + tickMs : 0;
    sinceMs.probe += tickMs;
    seen.saves = counts.saves;
    seen.barriers = reads.completedBarriers;
    if (leader === undefined || sinceMs.barrier < this.#stallMs / 2 || sinceMs.probe < probeAgainMs) return;
    sinceMs.probe = 0;
    reads.probe();
  }

  get #diskSilentMs(): number {
    return this.#loop.counts.saves === this.#seen.saves ? this.#sinceMs.save : 0;
  }
}
