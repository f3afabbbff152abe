/** State of the key browser: the responses that it polls, and the changes that it has collected. */
import { useEffect, useState } from 'preact/hooks';
import { type RequestProblem, send } from './gateway-requests.js';
import { count, flag, type JsonRecord, records, text } from './untrusted.js';

/** The latest response, and the problem if the last request failed. */
export interface Polled {
  readonly body?: JsonRecord | undefined;
  readonly problem?: RequestProblem;
}

/** Maximum number of rows in each table. */
export const rowsMax = 100;

const pollMs = 1_000;

/** Polls a URL. */
export function useDocument(url: string): Polled {
  return usePolling(url, () => read(url));
}

/**
 * Collects the changes under a prefix from now on. In the returned body, `changes` lists the newest change first.
 * `hasGaps` is set if changes were skipped because they arrived too fast or were compacted.
 */
export function useChanges(prefix: string): Polled {
  const url = `v1/changes?${new URLSearchParams({ prefix })}`;
  return usePolling(url, async (before) => {
    const { body, problem } = await read(`${url}&since=${count(before, 'next') ?? 0}`);
    if (problem?.code === 'COMPACTED') return { body: { ...before, next: 0, hasGaps: true } };
    if (problem !== undefined) return { problem };
    const added = [...records(body, 'changes', rowsMax)].reverse();
    const next = (count(body, 'revision') ?? 0) + 1;
    const hasGaps = flag(before, 'hasGaps') || flag(body, 'truncated') || count(body, 'next') !== next;
    return {
      body: { changes: [...added, ...records(before, 'changes', rowsMax - added.length)], next, hasGaps },
    };
  });
}

/** Returns the key or the value of a document for display. */
export function shown(document: JsonRecord, name: 'key' | 'value'): string {
  const base64 = text(document, `${name}Base64`, 200);
  return text(document, name, 200) ?? (base64 === undefined ? '' : `base64 ${base64}`);
}

/** Returns the URL of the history of a document's key. The key may contain arbitrary bytes. */
export function historyUrl(document: JsonRecord): string {
  const percentEncoded = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  try {
    return `v1/history?key=${atob(String(document.keyBase64)).replace(/\W/g, percentEncoded)}`;
  } catch {
    return 'v1/history';
  }
}

// Calls `poll` repeatedly, passing it the body of the previous result. When the URL changes, that body is discarded.
function usePolling(url: string, poll: (before: JsonRecord) => Promise<Polled>): Polled {
  const [latest, setLatest] = useState<Polled & { readonly url?: string }>({});
  useEffect(() => {
    let isPolling = true;
    async function repeat(before: JsonRecord | undefined): Promise<void> {
      const result = isPolling ? await poll(before ?? {}) : {};
      if (!isPolling) return;
      const body = result.problem === undefined ? result.body : before;
      setLatest({ ...result, body, url });
      setTimeout(() => void repeat(body), pollMs);
    }
    void repeat(undefined);
    return () => {
      isPolling = false;
    };
  }, [url]);
  return latest.url === url ? latest : {};
}

async function read(url: string): Promise<Polled & { readonly body: JsonRecord }> {
  const sent = await send(url, { method: 'GET' });
  return sent.type === 'problem' ? { body: {}, problem: sent } : { body: sent.body };
}
