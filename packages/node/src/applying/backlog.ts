/**
 * Measures the entries that are committed but not applied. They stay in memory, so a node that applies slowly must stop
 * taking new ones: as a follower it drops them, and the leader sends them again, or a snapshot instead.
 */
import type { Entry, LogIndex } from '@synod/core';
import { OverloadedError } from '../contracts/errors.js';
import type { Limits } from '../settings/limits.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import { entryOverheadBytes } from '../snapshots/snapshot-taker.js';
import type { Applier } from './applier.js';

interface Dependencies {
  readonly limits: Limits;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly applier: Pick<Applier<unknown>, 'isBusy'>;
}

/** Entries that were saved one after the other. Those that the log replaces count until their index is applied. */
interface Stretch {
  lastIndex: LogIndex;
  bytes: number;
}

/** Number of stretches in a full backlog. */
const stretchesMax = 256;

/** The backlog of one node. */
export class Backlog {
  readonly #deps: Dependencies;
  /** The saved entries that have not been applied, oldest first. */
  readonly #stretches: Stretch[] = [];
  #bytes = 0;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Counts the entries of a save. */
  add(entries: readonly Entry[]): void {
    this.#forgetApplied();
    const stretchBytes = this.#deps.limits.unappliedBytesMax / stretchesMax;
    let last = this.#stretches.at(-1);
    for (const { index, data } of entries) {
      if (last === undefined || last.bytes >= stretchBytes) {
        last = { lastIndex: index, bytes: 0 };
        this.#stretches.push(last);
      }
      last.lastIndex = Math.max(last.lastIndex, index);
      last.bytes += entryOverheadBytes + data.length;
      this.#bytes += entryOverheadBytes + data.length;
    }
  }

  /** Whether the node must take no more entries. */
  get isFull(): boolean {
    const { limits, applier, driver } = this.#deps;
    // An idle applier may be waiting for the very entries that would be refused.
    if (this.#bytes < limits.unappliedBytesMax || !applier.isBusy) return false;
    this.#forgetApplied();
    // Uncommitted entries have their own limit, `pendingBytesMax`.
    const { commitIndex } = driver.status();
    let committed = 0;
    for (const { lastIndex, bytes } of this.#stretches) if (lastIndex <= commitIndex) committed += bytes;
    return committed >= limits.unappliedBytesMax;
  }

  /** Returns the error for a proposal while the backlog is full. */
  refusal(): OverloadedError | undefined {
    if (!this.isFull) return undefined;
    return new OverloadedError(
      `the entries that wait to be applied have reached unappliedBytesMax, ${this.#deps.limits.unappliedBytesMax} bytes`,
    );
  }

  #forgetApplied(): void {
    const { index } = this.#deps.applied;
    while ((this.#stretches[0]?.lastIndex ?? Number.POSITIVE_INFINITY) <= index)
      this.#bytes -= this.#stretches.shift()?.bytes ?? 0;
  }
}
