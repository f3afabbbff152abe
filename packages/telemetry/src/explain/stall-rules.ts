/** Reports the application's work that makes no progress, although the cluster may work. */
import type { Stall } from '../documents/explain-documents.js';
import { distinct, formatDuration, formatList, limits } from '../signals/quantities.js';
import type { ClusterView, Symptom } from './cluster-view.js';
import { quoteDetail } from './history.js';

/** Errors that a fault of the cluster can cause. */
const serviceCodes =
  /^(TIMED_OUT|ABORTED|UNAVAILABLE|OUTCOME_UNKNOWN|NO_ANSWER|STALE|OVERLOADED|SESSION_LOST|REFUSED|NO_SPACE|STORAGE_FULL|STATE_DI)/;

/**
 * Returns one finding for each operation whose calls all fail, and for each kind of reader that is behind.
 *
 * @param hasCause - Whether a fault of the cluster is known, which then accounts for timeouts and similar errors.
 */
export function stalledWork({ ports, history }: ClusterView, hasCause: boolean): readonly Symptom[] {
  // `LOCK_HELD` says more about callers that give up on a lock, because it names the holder.
  const isLockHeld = history.some(({ kind, ageMs }) => kind === 'lockHeld' && ageMs < limits.recentMs);
  const stalls = ports
    .flatMap(({ id, traffic: { stalls = [] } }) => stalls.map((stall) => ({ id, ...stall })))
    .filter(({ code = '' }) => !hasCause || !serviceCodes.test(code))
    .filter((stall) => !(isLockHeld && hasGivenUp(stall) && waitsForLock(stall)))
    .sort((left, right) => right.ageMs - left.ageMs);
  return [...Map.groupBy(stalls, ({ kind, operation }) => `${kind} ${operation}`).values()].flatMap(
    (alike) => {
      const [oldest] = alike;
      if (oldest === undefined) return [];
      const nodes = distinct(alike.map(({ id }) => id));
      const where = formatList(
        distinct(alike.filter((each) => each.subject === oldest.subject).map(({ id }) => id)),
      );
      return {
        severity: 'warning',
        nodes,
        ageMs: oldest.ageMs,
        details: quoteDetail(`On ${oldest.id}`, oldest),
        evidence: alike.map((each) => ({
          node: each.id,
          fact: `${nameOf(each)}: ${each.detail || each.code}`,
        })),
        ...(oldest.kind === 'calls' ? failing(oldest, where) : behind(oldest, where)),
      };
    },
  );
}

function failing(stall: Stall, where: string) {
  return {
    code: 'REQUESTS_FAIL',
    cause: `On ${where}, ${nameOf(stall)} has failed at every call for ${formatDuration(stall.ageMs)}.`,
    effect: 'Its callers get errors.',
    next: remedyFor(stall),
  } as const;
}

function remedyFor(stall: Stall): string {
  if (!hasGivenUp(stall))
    return 'Remove the cause that the error names. If the error is expected, return it as a result instead of throwing it.';
  const remedy = 'Give these calls a longer time limit, or find out what they wait for.';
  return waitsForLock(stall) ? `${remedy} To poll a lock, use tryLock. For a standby, use lead.` : remedy;
}

function behind(stall: Stall, where: string) {
  return {
    code: 'WATCH_SLOW',
    cause: `On ${where}, the reader of ${nameOf(stall)} is behind.`,
    effect: 'The application handles these changes late or not at all.',
    next: 'Find out why the loop that reads them is slow or has stopped. If it is no longer needed, end it with break or its signal.',
  } as const;
}

function hasGivenUp({ code }: Stall): boolean {
  return code === 'TIMED_OUT' || code === 'ABORTED';
}

function waitsForLock({ operation }: Stall): boolean {
  return operation === 'client.withLock' || operation === 'client.lock';
}

function nameOf({ operation, subject }: Stall): string {
  return subject === undefined ? operation : `${operation} for ${subject}`;
}
