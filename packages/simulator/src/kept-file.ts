/**
 * The file of a state machine whose state outlives its process. The file only records up to which command it has the
 * state, so it works with any state machine, which is still created empty at every start. The node must replace that
 * state before it applies a command, and may do so only if its log can rebuild it.
 */
import { isSynodError, type KeptState, type LogIndex, type Random, type RecoveredState } from '@synod/core';
import type { ReportFailure } from './runtime-subject.js';

/** Share of the changes after which the file is synced. */
const syncRate = 0.2;

/** The file on one disk. */
export class KeptFile implements KeptState {
  readonly #random: Random;
  readonly #report: ReportFailure;
  /** Index of the last command in the state; 0 if it is empty. */
  #index: LogIndex = 0;
  #syncedIndex: LogIndex = 0;
  /** What the storage had when the current process started. */
  #stored = { lastIndex: 0, isDamaged: false };
  /** Whether the file still has the state of an earlier process. */
  #isLeftOver = false;

  constructor(random: Random, report: ReportFailure) {
    this.#random = random;
    this.#report = report;
  }

  /** Records what a starting node has found in its storage, and returns it. */
  opened(stored: RecoveredState): RecoveredState {
    const lastIndex = Math.max(stored.snapshot?.index ?? 0, stored.entries.at(-1)?.index ?? 0);
    this.#stored = { lastIndex, isDamaged: stored.damage !== undefined };
    this.#isLeftOver = !this.isEmpty();
    return stored;
  }

  isEmpty(): boolean {
    return this.#index === 0;
  }

  clear(): void {
    this.#replace(0);
  }

  /** Records that a snapshot has replaced the state. The machine is not told its index, so this assumes the lowest. */
  restored(): void {
    this.#replace(1);
  }

  /** Records that a command has changed the state. */
  applied(index: LogIndex): void {
    if (this.#isLeftOver)
      this.#report('kept state', `index ${index} is applied to a kept state that has reached ${this.#index}`);
    this.#write(index);
  }

  /** Loses the changes that were not synced, in half of the cases. */
  losePower(): void {
    if (this.#random.chance(0.5)) this.#index = this.#syncedIndex;
    this.#syncedIndex = this.#index;
  }

  /** Returns whether an error refuses this file for a good reason: the storage is damaged, or lacks its commands. */
  explains(error: unknown): boolean {
    const isRefusal = isSynodError(error) && error.message.startsWith('the state machine is not empty');
    return isRefusal && (this.#stored.isDamaged || this.#index > this.#stored.lastIndex);
  }

  /** Does what the refusal advises. */
  moveAway(): void {
    this.#index = 0;
    this.#syncedIndex = 0;
  }

  #replace(index: LogIndex): void {
    const { lastIndex, isDamaged } = this.#stored;
    // A node cannot know of a loss that its storage does not report. Other rules blame the storage for that.
    if (this.#isLeftOver && isDamaged && this.#index > lastIndex)
      this.#report(
        'kept state',
        `a kept state that has reached index ${this.#index} is replaced, although the damaged log ends at ${lastIndex}`,
      );
    this.#isLeftOver = false;
    this.#write(index);
  }

  #write(index: LogIndex): void {
    this.#index = index;
    if (this.#random.chance(syncRate)) this.#syncedIndex = index;
  }
}
