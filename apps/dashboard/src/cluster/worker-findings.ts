/** Finds the faults of the demo's workers. The diagnosis of the cluster does not know these processes. */
import { formatList } from '../formatting.js';
import type { Finding, WorkerDocument, WorkersDocument } from '../gateway/documents.js';

/** A finding of the diagnosis, or of the page. */
export type ShownFinding = Omit<Finding, 'code'> & { readonly code: string };

/** Returns whether no worker can get a request, because all that run have the weight 0. */
export function isDrained({ workers, balancing }: Pick<WorkersDocument, 'workers' | 'balancing'>): boolean {
  const running = workers.filter(({ process }) => process.state !== 'stopped');
  return running.length > 0 && running.every(({ id }) => balancing.weights[id] === 0);
}

/** Returns one finding if workers have ended, and otherwise none. */
export function workerFindings(document: WorkersDocument | undefined): readonly ShownFinding[] {
  if (document === undefined) return [];
  const { workers, balancing } = document;
  // A worker that has not been started yet has no `exit`.
  const ended = workers.filter(({ process }) => process.state === 'stopped' && process.exit);
  if (ended.length === 0) return [];
  const others = workers.filter((worker) => !ended.includes(worker));
  const drained = others.filter(({ id }) => balancing.weights[id] === 0);
  // The balancer gives a reason for each worker whose address it knows.
  const unknown = others.filter((worker) => worker.reason === undefined && !drained.includes(worker));
  const doRequestsFail = drained.length + unknown.length === others.length;
  const down = clauseOf(ended, 'is', 'are', 'down');
  const causes = [
    down,
    clauseOf(drained, 'has', 'have', 'the weight 0'),
    clauseOf(unknown, 'is', 'are', 'not registered'),
  ].filter(Boolean);
  const outage =
    others.length === 0 ? 'No worker is left.' : `No worker takes requests: ${causes.join('; ')}.`;
  const headline = doRequestsFail ? outage : `The ${ended.length === 1 ? 'worker' : 'workers'} ${down}.`;
  const orRaise = doRequestsFail && drained.length > 0 ? ', or raise a weight there' : '';
  return [
    {
      code: 'WORKER_DOWN',
      severity: doRequestsFail ? 'critical' : 'warning',
      nodes: [],
      headline,
      cause: headline,
      effect: doRequestsFail
        ? 'Every request to the workers fails.'
        : 'The other workers take over. Jobs move when their leases expire.',
      evidence: ended.map(({ id, process }) => ({ node: id, fact: process.exit?.message ?? '' })),
      next: `Restart ${formatList(ended.map(({ id }) => id))} in the panel "Workers"${orRaise}.`,
    },
  ];
}

/** Returns a clause such as `w1 and w2 are down`, which is empty without workers. */
function clauseOf(
  workers: readonly WorkerDocument[],
  singular: string,
  plural: string,
  rest: string,
): string {
  if (workers.length === 0) return '';
  return `${formatList(workers.map(({ id }) => id))} ${workers.length === 1 ? singular : plural} ${rest}`;
}
