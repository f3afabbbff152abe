/**
 * The node's part in the repair of a damaged log: tells the storage what it needs to recover from damage, and removes
 * the storage's mark when the engine has repaired the log. `repair.ts` of `@synod/core` explains the protocol.
 */
import { type EngineEvent, type RepairRecord, votersOf } from '@synod/core';
import type { LoopCore } from '../loop/loop-core.js';
import type { Marks } from './marks.js';

interface Loop extends LoopCore {
  readonly marks: Marks;
}

const markName = 'damaged';

/** The repair of one node's log. */
export class Repair {
  readonly #loop: Loop;
  #isRecordDue = true;

  constructor(loop: Loop) {
    this.#loop = loop;
  }

  /** The damage that is being repaired, if any. */
  get reason(): string | undefined {
    return this.#loop.marks.get(markName);
  }

  /** Must be called with the events of the engine, before the save that was taken together with them. */
  follow(events: readonly EngineEvent[]): void {
    for (const { type } of events) {
      if (type === 'logRepaired') void this.#loop.marks.set(markName, undefined);
      else if (type === 'termChanged' || type === 'membershipChanged') this.#isRecordDue = true;
    }
  }

  /** Returns the record that the next save must contain, if it may have changed. */
  takeRecord(): RepairRecord | undefined {
    if (!this.#isRecordDue) return undefined;
    this.#isRecordDue = false;
    const { term, membership } = this.#loop.engine.status();
    const voters = votersOf(membership);
    // During a repair, the log may have the members of an earlier time.
    const isRepairable = voters.length >= 3 || !voters.includes(this.#loop.id) || this.reason !== undefined;
    return { term, isRepairable };
  }
}
