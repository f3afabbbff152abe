/**
 * Finds out whether the body of a `Request` was created from a stream. The request does not expose this, but the
 * headers that `fetch` generates do: only bodies that are not streams have a content length. So a copy of the request
 * is passed to `fetch` with a dispatcher that sends nothing.
 */
import { globalDispatcher } from './observed-dispatcher.js';

/**
 * Whether a given `fetch` uses the dispatcher that is passed to it. A `fetch` that the application has replaced may
 * ignore the dispatcher and really send the copy of the request.
 */
const usesDispatcher = new WeakMap<typeof fetch, Promise<boolean>>();

/**
 * Checks the body of a request without reading it.
 *
 * @param request - A request with a body.
 * @returns Whether the body is a stream. Also `true` when this is unknown: handling any body as a stream is always
 * correct.
 */
export async function isStreamed(request: Request): Promise<boolean> {
  // The class belongs to another copy of undici; the global `fetch` does not accept it.
  if (!(request instanceof Request)) return true;
  // Browsers have no dispatcher, and few browsers can send a stream as a body.
  if (globalDispatcher() === undefined) return false;
  const send = fetch;
  let isUsed = usesDispatcher.get(send);
  if (isUsed === undefined) {
    // The domain `.invalid` never resolves (RFC 6761), so nothing is sent even if the dispatcher is ignored.
    const harmless = new Request('http://server.invalid', { method: 'POST', body: 'x' });
    isUsed = headersOf(harmless, send).then((headers) => headers !== undefined);
    usesDispatcher.set(send, isUsed);
  }
  if (!(await isUsed)) return true;
  const headers = await headersOf(request.clone(), send);
  return headers === undefined || !('content-length' in headers);
}

/** Returns the headers that a request would be sent with; `undefined` when the dispatcher is not used. */
async function headersOf(request: Request, send: typeof fetch): Promise<object | undefined> {
  const stop = new AbortController();
  const headers = await new Promise<object | undefined>((resolve) => {
    const dispatcher = {
      dispatch: (options: { readonly headers: object }): boolean => {
        resolve(options.headers);
        return true;
      },
    };
    const init: RequestInit = { signal: stop.signal };
    const unused = () => resolve(undefined);
    send(request, Object.assign(init, { dispatcher })).then(unused, unused);
  });
  // Also releases the copy of the body.
  stop.abort();
  return headers;
}
