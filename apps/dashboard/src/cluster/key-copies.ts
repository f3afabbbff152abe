/**
 * Reads each node's own copy of one key, and finds the copies that are out of date.
 *
 * The reads must not change what the page measures. They name their node, so they bypass the gateway's balancer. They
 * use `v1/history`, because `synod explain` treats slow and failed requests for `v1/kv` as problems of clients.
 */

import type { HistoryDocument } from '@synod/telemetry/internal';
import { useEffect, useRef, useState } from 'preact/hooks';
import { formatAmount } from '../formatting.js';
import { mayRead } from '../gateway/cluster-view.js';
import type { ClusterDocument } from '../gateway/documents.js';
import { encodeKey } from '../gateway/gateway-requests.js';
import { read, repeat } from '../gateway/polling.js';

/** What one node has stored under the key. */
export interface KeyCopy {
  /** The value, or a description if there is no text to show. */
  readonly text: string;
  readonly isDescription: boolean;
  readonly bytes: number;
  /** Revision at which the value was written; 0 if the key does not exist. */
  readonly modRevision: number;
  /** Revision of the node's whole store. */
  readonly revision: number;
  /** Whether the node has not answered the latest round of reads. */
  readonly isLastKnown: boolean;
}

/** The copies of a key. */
export interface KeyCopies {
  readonly key: string;
  readonly byNode: ReadonlyMap<string, KeyCopy>;
  /** Why the key cannot be read, in a few words. There are no copies then. */
  readonly refusal?: string | undefined;
}

const pollMs = 500;
/** The timeout is short, because a request to a paused node blocks one of the browser's six connections per host. */
const timeoutMs = 2000;
/** Large values are read less often, so that the reads put little load on the nodes. */
const bytesPerSecondMax = 200_000;
/** Errors that every further read would get too. `synod explain` would report the repeated refusals. */
const refusals = [
  [/^UNAUTHORIZED$/, 'no access'],
  [/^INVALID_ARGUMENT$/, 'invalid key'],
  [/TOO_LARGE$/, 'too long'],
] as const;

/**
 * Polls the copies of a key, until a node refuses the read. Returns `undefined` without a key.
 *
 * @param attempt - Change it to start again after a refusal.
 */
export function useKeyCopies(
  cluster: ClusterDocument,
  key: string | undefined,
  attempt: number,
): KeyCopies | undefined {
  const [copies, setCopies] = useState<KeyCopies>();
  const shown = useRef({ cluster, copies });
  shown.current = { cluster, copies };
  const isAllowed = mayRead(cluster);

  useEffect(() => {
    if (key === undefined || !isAllowed) return setCopies(undefined);
    const stopping = new AbortController();
    void repeat(pollMs, stopping.signal, async () => {
      const before = shown.current.copies;
      const next = await readCopies(shown.current.cluster, key, before);
      if (stopping.signal.aborted) return;
      setCopies(next);
      if (next.refusal !== undefined) stopping.abort();
      else await new Promise((resolve) => setTimeout(resolve, pauseMsAfter(next, before)));
    });
    return () => stopping.abort();
  }, [key, attempt, isAllowed]);

  if (key === undefined) return undefined;
  return isAllowed && copies?.key === key
    ? copies
    : { key, byNode: new Map(), refusal: isAllowed ? undefined : 'no access' };
}

/** Reads the key once from each running node. A node that does not answer keeps the copy that it has in `before`. */
export async function readCopies(
  cluster: ClusterDocument,
  key: string,
  before?: KeyCopies,
): Promise<KeyCopies> {
  const reads = cluster.nodes.map(async ({ id, reachable, status }) => {
    const isPaused = cluster.gateway.faults?.some((fault) => fault.id === `pause-${id}`);
    const isRunning = reachable && status?.state === 'running' && !isPaused;
    const query = `key=${encodeKey(key)}&limit=1&consistency=stale&node=${id}`;
    const answer = isRunning ? await read<HistoryDocument>(`v1/history?${query}`, timeoutMs) : {};
    return { id, ...answer };
  });
  const byNode = new Map<string, KeyCopy>();
  for (const { id, body, problem } of await Promise.all(reads)) {
    const [, refusal] = refusals.find(([codes]) => codes.test(problem?.code ?? '')) ?? [];
    if (refusal !== undefined) return { key, byNode: new Map(), refusal };
    const known = before?.key === key ? before.byNode.get(id) : undefined;
    if (body !== undefined) byNode.set(id, copyOf(body));
    else if (known !== undefined) byNode.set(id, { ...known, isLastKnown: true });
  }
  return { key, byNode };
}

function copyOf({ changes: [latest], revision }: HistoryDocument): KeyCopy {
  const absent = {
    text: 'not set',
    isDescription: true,
    bytes: 0,
    modRevision: 0,
    revision,
    isLastKnown: false,
  };
  if (latest?.type !== 'put') return absent;
  const { value, valueBase64, modRevision } = latest;
  const bytes = atob(valueBase64).length;
  const stored = { ...absent, bytes, modRevision };
  if (value === '') return { ...stored, text: 'empty' };
  // Valid UTF-8 counts as binary too if it has control characters other than white space.
  if (value === undefined || /(?!\s)\p{Cc}/u.test(value))
    return { ...stored, text: `binary, ${formatAmount(bytes, 'byte')}` };
  return { ...stored, text: value, isDescription: false };
}

/**
 * Returns the additional pause that limits the reads of large values. There is none if a copy has just become out of
 * date, because the write is probably still on its way to that node.
 */
export function pauseMsAfter(copies: KeyCopies, before: KeyCopies | undefined): number {
  if (before !== undefined && countOutOfDate(copies) > countOutOfDate(before)) return 0;
  const sizes = [...copies.byNode.values()].map(({ bytes, isLastKnown }) => (isLastKnown ? 0 : bytes));
  return (1000 * Math.max(0, ...sizes)) / bytesPerSecondMax;
}

function countOutOfDate(copies: KeyCopies): number {
  return [...copies.byNode.values()].filter((copy) => isOutOfDate(copy, copies)).length;
}

/** Returns whether another node has applied a later put or deletion of the key. */
export function isOutOfDate(copy: KeyCopy, { byNode }: KeyCopies): boolean {
  return [...byNode.values()].some(
    (other) => other.revision > copy.revision && other.modRevision !== copy.modRevision,
  );
}
