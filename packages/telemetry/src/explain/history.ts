/** Describes what the nodes remember of the last minutes. */
import type { EventKind } from '../documents/diagnosis-codes.js';
import type { Finding, Occurrence, PastEvent } from '../documents/explain-documents.js';
import { formatDuration } from '../signals/quantities.js';
import type { ClusterView, Observed } from './cluster-view.js';

const phrases: Readonly<Record<string, string>> = {
  leaderChanged: 'learned of a new leader',
  campaigned: 'started an election',
  tookOver: 'started a requested election',
  steppedDown: 'stepped down as leader',
  disconnected: 'lost its connection to',
  restarted: 'noticed a restart of',
  refusedCertificate: 'refused a certificate on its peer port',
  refusedNode: 'refused an unknown node',
  otherEpoch: 'met another epoch on',
  resent: 'had a late ping to',
  stalled: 'stalled',
  stalledLong: 'stalled for seconds',
  crashed: 'noticed a restart without a shutdown of',
  shutDown: 'noticed the shutdown of',
  clockStepped: 'saw its clock jump',
  lockAwaited: 'saw callers wait for a lock',
  lockHeld: 'saw callers wait long for a lock',
  scheduleAhead: 'saw a schedule that has run ahead',
  scheduleFailing: 'saw a failing schedule',
  scheduleOverdue: 'saw an overdue schedule',
  scheduleSkips: 'saw a schedule skip occurrences',
} satisfies Record<EventKind, string>;

/** Returns the events of all nodes, oldest first. */
export function historyOf({ history, refusals, timeMs }: ClusterView): readonly PastEvent[] {
  return [...history, ...refusals]
    .map((each) => ({ sinceMs: timeMs - each.firstAgeMs, node: each.id, fact: describeOccurrence(each) }))
    .sort((left, right) => left.sinceMs - right.sinceMs);
}

/** Returns the evidence of a finding: one fact for each occurrence. */
export function factsOf(occurrences: readonly Observed<string>[]): Finding['evidence'] {
  return occurrences.map((each) => ({ node: each.id, fact: describeOccurrence(each) }));
}

/** Returns a sentence, with a leading space, that quotes the detail of an occurrence; empty if it has none. */
export function quoteDetail(label: string, occurrence: Pick<Occurrence, 'detail'> | undefined): string {
  return occurrence?.detail ? ` ${label}: ${occurrence.detail.replace(/\.$/, '')}.` : '';
}

/** Returns how often these events have happened, all together. */
export function totalOf(occurrences: readonly Occurrence[]): number {
  return occurrences.reduce((sum, { count }) => sum + count, 0);
}

/** Returns a text such as `lost its connection to n2, 4 times in 12 s, last 2 s ago: ECONNRESET`. */
function describeOccurrence({ kind, peer, count, ageMs, firstAgeMs, detail }: Occurrence): string {
  const what = [phrases[kind] ?? kind, peer].filter(Boolean).join(' ');
  const times = count === 1 ? '' : ` ${count} times in ${formatDuration(firstAgeMs)}, last`;
  return `${what},${times} ${formatDuration(ageMs)} ago${detail && `: ${detail}`}`;
}
