/** Requests that the caller aborts, in the form of `fetch-cases.ts`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { collectGarbage } from './collect-garbage.js';
import type { FetchCase } from './fetch-cases.js';

const summaryOf = (error: unknown) =>
  error instanceof Error ? [error.name, error.message] : [typeof error, error];

/**
 * Returns how many failures of the server a case may cause. A timeout is one if it occurs between the connection and the
 * status line, which depends on the load of the machine.
 */
export const failuresMaxOf = (name: string): number => Number(name.startsWith('by a timeout signal'));

/** Signals that abort before, during and after a request. */
export const abortCases: Readonly<Record<string, FetchCase>> = {
  'before the call': async (get, url) => await get(url, { signal: AbortSignal.abort() }),
  'before the call, with invalid arguments': async (get, url) =>
    await get(url, { signal: AbortSignal.abort(), body: 'x' }),
  'with a reason that is not an error': async (get, url) =>
    await get(url, { signal: AbortSignal.abort('a reason') }),
  'with a stream as body, which is then cancelled': async (get, url) => {
    const reason = new RangeError('a reason');
    let cancelled: unknown;
    const body = new ReadableStream({
      cancel: (given) => {
        cancelled = given;
      },
    });
    const response = get(url, { method: 'POST', body, duplex: 'half', signal: AbortSignal.abort(reason) });
    const isCancelledSynchronously = cancelled === reason;
    return [isCancelledSynchronously, await response.catch((error: unknown) => error === reason)];
  },
  'before the call, through the signal of a Request, whose body is then used': async (get, url) => {
    const request = new Request(url, { method: 'POST', body: 'x', signal: AbortSignal.abort() });
    return [await get(request).catch(summaryOf), request.bodyUsed];
  },
  'through a Request whose signal is replaced': async (get, url) => {
    const request = new Request(`${url}/text`, { signal: AbortSignal.abort() });
    return [
      await (await get(request, { signal: null })).text(),
      await (await get(request, { signal: new AbortController().signal })).text(),
      await get(new Request(url), { signal: AbortSignal.abort() }).catch(summaryOf),
    ];
  },
  'before the status line': async (get, url) => {
    const stop = new AbortController();
    const response = get(`${url}/silent`, { signal: stop.signal });
    await sleep(30);
    stop.abort(new RangeError('no time'));
    return await response;
  },
  'before the status line, through the signal of a Request': async (get, url) => {
    const stop = new AbortController();
    const request = new Request(`${url}/silent`, { method: 'POST', body: 'x', signal: stop.signal });
    const response = get(request).catch(summaryOf);
    await sleep(30);
    stop.abort();
    return [await response, request.signal.aborted];
  },
  'by a timeout signal': async (get, url) => await get(`${url}/silent`, { signal: AbortSignal.timeout(20) }),
  'by a timeout signal, after a garbage collection': async (get, url) => {
    const read = get(`${url}/endless`, { signal: AbortSignal.timeout(500) })
      .then((response) => response.text())
      .catch(summaryOf);
    await sleep(100);
    collectGarbage();
    return await read;
  },
  'after the status line, before the body is read': async (get, url) => {
    const stop = new AbortController();
    const response = await get(`${url}/endless`, { signal: stop.signal });
    stop.abort();
    return [response.status, await response.text().catch(summaryOf)];
  },
  'while the body is read': async (get, url) => {
    const stop = new AbortController();
    const reason = new RangeError('enough');
    const reader = (await get(`${url}/endless`, { signal: stop.signal })).body?.getReader();
    await reader?.read();
    stop.abort(reason);
    return [
      await reader?.read().catch((error: unknown) => error === reason),
      await reader?.closed.catch((error: unknown) => error === reason),
    ];
  },
  'after the response has ended': async (get, url) => {
    const stop = new AbortController();
    const response = await get(`${url}/text`, { signal: stop.signal });
    const text = await response.text();
    stop.abort();
    return [text, response.status, await get(url, { signal: stop.signal }).catch(summaryOf)];
  },
};
