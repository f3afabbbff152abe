/**
 * The node's part in the repair of a damaged log: tells the storage what it needs to recover from damage, and removes
 * the storage's mark when the engine has repaired the log. `repair.ts` of `@synod/core` explains the protocol.
 */

import { type EngineEvent, type NodeId, type RepairRecord, votersOf } from '@synod/core';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Marks } from './marks.js';

interface Dependencies {
  readonly id: NodeId;
  readonly driver: EngineDriver;
  readonly marks: Marks;
}

const markName = 'damaged';

/** The repair of one node's log. */
export class Repair {
  readonly #deps: Dependencies;
  #isRecordDue = true;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** The damage that is being repaired, if any. */
  get reason(): string | undefined {
    return this.#deps.marks.get(markName);
  }

  /** Must be called with the events of the engine, before the save that was taken together with them. */
  follow(events: readonly EngineEvent[]): void {
    for (const { type } of events) {
      if (type === 'logRepaired') void this.#deps.marks.set(markName, undefined);
      else if (type === 'termChanged' || type === 'membershipChanged') this.#isRecordDue = true;
    }
  }

  /** Returns the record that the next save must contain, if it may have changed. */
  takeRecord(): RepairRecord | undefined {
    if (!this.#isRecordDue) return undefined;
    this.#isRecordDue = false;
    const { term, membership } = this.#deps.driver.status();
    const voters = votersOf(membership);
    // During a repair, the log may have the members of an earlier time.
    const isRepairable = voters.length >= 3 || !voters.includes(this.#deps.id) || this.reason !== undefined;
    return { term, isRepairable };
  }
}
