/** Selects the entries of the committed log that are worth showing by default. */
import type { LogEntryDocument, WorkersDocument } from '../gateway/documents.js';

/** The names under which the demo's workers keep their keys. */
type WorkerNames = Pick<WorkersDocument, 'service' | 'election' | 'schedule' | 'share'>;

/** Maximum number of entries that the panel shows. */
export const rowsMax = 30;

/**
 * Returns whether an entry concerns leases, the keys of jobs (`synod/`), or the keys of the demo's workers. It reads
 * the summary from `describeCommand` in `@synod/etcd-server`, whose first quoted text is a key.
 */
export function isBookkeeping({ summary }: LogEntryDocument, workers: WorkerNames | undefined): boolean {
  if (/^[^"]* leases?\b/.test(summary)) return true;
  const [, folder] = /^[^"=]*"([^"/]*)\//.exec(summary) ?? [];
  const folders = workers ? [workers.service, workers.election, workers.schedule, workers.share] : [];
  return folder !== undefined && ['synod', ...folders].includes(folder);
}

/** Returns `newest`, preceded by the last earlier entries of `known` that are not bookkeeping. All are oldest first. */
export function withEarlier(
  newest: readonly LogEntryDocument[],
  known: readonly LogEntryDocument[],
  workers: WorkerNames | undefined,
): readonly LogEntryDocument[] {
  const firstIndex = newest[0]?.index ?? 0;
  const earlier = known.filter((entry) => entry.index < firstIndex && !isBookkeeping(entry, workers));
  return [...earlier.slice(-rowsMax), ...newest];
}
