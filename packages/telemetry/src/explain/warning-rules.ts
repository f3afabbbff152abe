/** Reports two things from a node's log that no other rule covers: repeated warnings, and reasons for waiting. */
import { formatDuration, limits } from '../signals/quantities.js';
import { type ClusterView, type Note, type Symptom, works } from './cluster-view.js';
import { quoteDetail } from './history.js';

/** Warnings about failed handshakes. Ignored while a link is down, because link-rules.ts reports that case. */
const ofHandshakes = /^(connectionRejected|peerCertificateRefused)$/;

/** Returns one finding for each type of warning that a node keeps logging. */
export function repeatedWarnings({ reports }: ClusterView): readonly Symptom[] {
  return reports.flatMap(({ id, signals: { warnings = [], peers } }) =>
    warnings
      .filter(({ kind, recurs }) => recurs && (!ofHandshakes.test(kind) || peers.every(works)))
      .map(({ kind, count, ageMs, firstAgeMs, seriesAgeMs, detail }) => ({
        code: 'WARNING_REPEATS',
        severity: 'warning',
        nodes: [id],
        ageMs: seriesAgeMs,
        cause: `${id} has given the warning ${kind} ${count} times in ${formatDuration(firstAgeMs)}.`,
        details: quoteDetail('The last one', { detail }),
        effect: 'What the warning names keeps failing.',
        evidence: [{ node: id, fact: `last ${kind} ${formatDuration(ageMs)} ago` }],
        next: `Remove the cause that the warning names. The log of ${id} has the earlier ones.`,
      })),
  );
}

/**
 * Reports nodes that wait for something although there is a leader. A wait shorter than `limits.deployMs` yields only a
 * note, because a deploy may be in progress.
 */
export function waitingNodes({ reports }: ClusterView): readonly (Symptom | Note)[] {
  const reasons = new Set<string>();
  return reports.flatMap(({ id, reason, signals: { lastedMs } }): Symptom | Note | [] => {
    if (reason === undefined || lastedMs.waiting === undefined || reasons.has(reason)) return [];
    reasons.add(reason);
    const cause = `${id} waits: ${reason}.`;
    if (lastedMs.waiting < limits.deployMs) return cause;
    return {
      code: 'NODE_WAITS',
      severity: 'warning',
      nodes: [id],
      ageMs: lastedMs.waiting,
      cause,
      effect: 'What it waits for does not take effect.',
      evidence: [{ node: id, fact: reason }],
      next: `Remove the cause that ${id} names.`,
    };
  });
}
