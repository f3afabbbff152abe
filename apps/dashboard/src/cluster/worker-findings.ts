/** Finds the faults of the demo's workers. The diagnosis of the cluster does not know these processes. */
import type { Finding, WorkersDocument } from '../gateway/documents.js';

/** A finding of the diagnosis, or of the page. */
export type ShownFinding = Omit<Finding, 'code'> & { readonly code: string };

/** Returns whether no worker can get a request, because all that run have the weight 0. */
export function isDrained({ workers, balancing }: Pick<WorkersDocument, 'workers' | 'balancing'>): boolean {
  const running = workers.filter(({ process }) => process.state !== 'stopped');
  return running.length > 0 && running.every(({ id }) => balancing.weights[id] === 0);
}

/** Returns one finding if workers have ended, and otherwise none. */
export function workerFindings(document: WorkersDocument | undefined): readonly ShownFinding[] {
  // A worker that has not been started yet has no `exit`.
  const ended = document?.workers.filter(({ process }) => process.state === 'stopped' && process.exit) ?? [];
  if (document === undefined || ended.length === 0) return [];
  const names = new Intl.ListFormat('en-GB').format(ended.map(({ id }) => id));
  const isNoneLeft = ended.length === document.workers.length;
  const doRequestsFail = isNoneLeft || isDrained(document);
  const down = ended.length === 1 ? `The worker ${names} is down.` : `The workers ${names} are down.`;
  const headline = isNoneLeft ? 'No worker is left.' : down;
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
      next: `Restart ${names} in the panel "Workers".`,
    },
  ];
}
