/**
 * Counts how often runs reach each situation: a named event, such as a log truncation. The counts reveal situations
 * that a batch of runs never reaches, and therefore does not test.
 */

/** Counts situations by name. */
export class Coverage {
  readonly #counts = new Map<string, number>();

  /** Counts occurrences of a situation. */
  reach(situation: string, times = 1): void {
    this.#counts.set(situation, this.count(situation) + times);
  }

  /** Returns how often a situation occurred. */
  count(situation: string): number {
    return this.#counts.get(situation) ?? 0;
  }

  /** Returns all counts, sorted by name. */
  counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort(([left], [right]) => (left < right ? -1 : 1)));
  }
}

/**
 * Situations that every large batch of runs must reach when all faults are enabled. The list assumes an engine with
 * leases and membership changes.
 */
export const expectedSituations: readonly string[] = [
  'leader elected',
  'leader elected with uncommitted entries',
  'election lost',
  'vote refused',
  'log truncated',
  'append refused',
  'snapshot taken',
  'snapshot requested',
  'snapshot offered',
  'snapshot delivered',
  'snapshot not delivered',
  'snapshot installed',
  'log discarded',
  'restart from a snapshot',
  'crash lost writes',
  'crash kept unacknowledged writes',
  'sync failed',
  'disk full',
  'disk wiped',
  'damaged frame rejected',
  'message lost',
  'message duplicated',
  'message delivered again late',
  'message dropped on a cut link',
  'proposal refused',
  'proposal superseded',
  'proposal with unknown outcome',
  'request retried',
  'read answered by a follower',
  'read waited for entries to be applied',
  'read refused',
  'read answered by lease',
  'lease expired',
  'joint membership',
  'joint membership ended',
  'membership changed',
  'membership change completed',
  'membership change with unknown outcome',
  'membership change refused: NOT_READY',
  'membership change refused: NOT_LEADER',
  'membership change refused: NO_LEADER',
  'membership change refused: INVALID',
  'membership change rolled back',
  'learner promoted',
  'leader removed itself',
  'removed node stopped',
  'removed node campaigned',
  'removed node caused no election',
  'removed nodes added again',
  'node added again in the same term',
  'membership changed by a snapshot',
  'node replaced',
  'leadership transferred',
  'leadership transfer failed',
  'timing changed',
  'edited options refused',
];
