/** Repeats requests to the gateway while their results are shown. */
import { useEffect, useState } from 'preact/hooks';
import { type RequestProblem, send } from './gateway-requests.js';

/** The latest response, and the problem if the last request failed. */
export interface Polled<Body> {
  readonly body?: Body | undefined;
  readonly problem?: RequestProblem | undefined;
}

const pollMs = 1_000;
const hiddenPollMs = 5_000;

/**
 * Polls a URL while the component is mounted. Pass `poll` to replace the default GET request. `poll` receives the last
 * body that it returned, if there is one. That body is discarded when `url` changes.
 */
export function usePolled<Body>(
  url: string,
  poll: (before?: Body) => Promise<Polled<Body>> = () => read(url),
): Polled<Body> {
  const [latest, setLatest] = useState<Polled<Body> & { readonly url?: string }>({});
  useEffect(() => {
    const stopping = new AbortController();
    let body: Body | undefined;
    void repeat(pollMs, stopping.signal, async () => {
      const result = await poll(body);
      body = result.body ?? body;
      if (!stopping.signal.aborted) setLatest({ ...result, body, url });
    });
    return () => stopping.abort();
  }, [url]);
  return latest.url === url ? latest : {};
}

/** Starts `work` at most once per interval, and less often while the page is hidden. Calls never overlap. */
export async function repeat(intervalMs: number, signal: AbortSignal, work: () => unknown): Promise<void> {
  while (!signal.aborted) {
    const pause = new Promise((resolve) => setTimeout(resolve, document.hidden ? hiddenPollMs : intervalMs));
    await Promise.all([work(), pause]);
  }
}

/** Reads a URL once. */
export async function read<Body>(url: string, timeoutMs?: number): Promise<Polled<Body>> {
  const sent = await send<Body>(url, {}, timeoutMs);
  return sent.type === 'problem' ? { problem: sent } : { body: sent.body };
}
