/** Reports what a node says in its log and no other rule covers: warnings that repeat, and what it waits for. */
import { formatDuration, limits } from '../signals/quantities.js';
import { type ClusterView, type Note, type Symptom, works } from './cluster-view.js';

/** Warnings that a peer causes while it tries to connect. The rules about links say more about that peer. */
const ofHandshakes = /^(connectionRejected|peerCertificateRefused)$/;

/** Returns one finding for each type of warning that a node keeps logging. */
export function repeatedWarnings({ reports }: ClusterView): readonly Symptom[] {
  return reports.flatMap(({ id, signals: { warnings = [], peers } }) =>
    warnings
      .filter(({ kind, recurs }) => recurs && (!ofHandshakes.test(kind) || peers.every(works)))
      .map(({ kind, count, ageMs, firstAgeMs, detail }) => ({
        code: 'WARNING_REPEATS',
        severity: 'warning',
        nodes: [id],
        ageMs: firstAgeMs,
        cause: `${id} has given the warning ${kind} ${count} times in ${formatDuration(firstAgeMs)}${detail && `: ${detail}`}.`,
        effect: 'What the warning names keeps failing.',
        evidence: [{ node: id, fact: `last ${kind} ${formatDuration(ageMs)} ago` }],
        next: `Remove the cause that the warning names. The log of ${id} has the earlier ones.`,
      })),
  );
}

/** Reports what nodes wait for although there is a leader. For as long as a deploy may take, that is only a note. */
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
