/**
 * Delays the first reads of a node that has joined a cluster until its state was compared. The node has built that
 * state from the log, so it can differ from the state from which the other nodes have answered so far.
 */
import { type LogIndex, type NodeId, votersOf } from '@synod/core';
import type { Incarnations } from '../identity/incarnations.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { StateCheck } from './state-check.js';
import { majorityDigest } from './verdict.js';

interface Dependencies {
  readonly id: NodeId;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly incarnations: Incarnations;
  readonly stateCheck: StateCheck;
}

/** Number of ticks after which the reads are answered without a comparison, because silence shows no difference. */
const waitTicksMax = 60;

/** The wait of one node. */
export class FirstComparison {
  readonly #deps: Dependencies;
  #isOver: boolean;
  /** The applied index when the first read was due. An earlier comparison does not cover its answer. */
  #indexMin: LogIndex | undefined;
  #ticks = 0;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#isOver = deps.incarnations.admission.admitted || !deps.stateCheck.comparesStates;
  }

  /** Whether reads have been delayed, and still are. */
  get isWaiting(): boolean {
    return !this.#isOver && this.#indexMin !== undefined;
  }

  /** Returns whether the reads that are due may be answered. The first call asks for the comparison. */
  allowsReads(): boolean {
    if (this.#isOver) return true;
    const { applied, incarnations, stateCheck } = this.#deps;
    if (this.#indexMin === undefined && !incarnations.admission.isFounder) {
      this.#indexMin = applied.index;
      stateCheck.requestComparison();
    }
    this.#isOver = this.#indexMin === undefined || this.#ticks >= waitTicksMax || this.#isCompared;
    return this.#isOver;
  }

  /** Advances the time by one tick. */
  tick(): void {
    if (!this.isWaiting) return;
    this.#ticks++;
    this.#deps.stateCheck.requestComparison();
    this.#deps.driver.schedule();
  }

  /** A comparison that finds a difference has already failed the reads. */
  get #isCompared(): boolean {
    const { id, driver, stateCheck } = this.#deps;
    const { comparison } = stateCheck;
    const own = comparison?.digests.get(id);
    if (comparison === undefined || own === undefined || comparison.index < (this.#indexMin ?? 0))
      return false;
    const voters = votersOf(driver.members.membership);
    return comparison.isEvaluated || own === majorityDigest(comparison, voters);
  }
}
