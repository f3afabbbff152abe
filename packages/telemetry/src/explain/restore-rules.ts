/** Reports what a recent restore or recovery means for callers. */
import { type ClusterView, isOver, type Symptom } from './cluster-view.js';
import { factsOf, quoteDetail } from './history.js';

/** Reports locks that the client of an embedded node delays, because the store may not know their last holders. */
export function delayedLocks({ refusals }: ClusterView): readonly Symptom[] {
  const delays = refusals.filter(({ kind, ageMs }) => kind === 'LOCK_DELAYED' && !isOver(ageMs));
  if (delays.length === 0) return [];
  return [
    {
      code: 'LOCK_DELAYED',
      severity: 'warning',
      nodes: [...new Set(delays.map(({ id }) => id))],
      cause: `The store was restored or recovered, and may not know the last holders of its locks.${quoteDetail('The last report', delays[0])}`,
      effect: 'Locks, elections, shares and the runs of schedules start late.',
      evidence: factsOf(delays),
      next: 'Wait. The delay ends when the time to live, at least 10 seconds, has passed since the restore.',
    },
  ];
}
