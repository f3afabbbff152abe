/** Which requests may be sent again, and how the platform's `fetch` is kept from sending the others again by itself. */

/** PUT and DELETE are missing although they are idempotent: a late first attempt could undo the caller's next write. */
export const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE']);

/**
 * Returns whether a request may be repeated after a server may have received it.
 *
 * @param header - Returns a header of the request. A server that supports `Idempotency-Key` answers a repeated request
 *   with the result of the first one.
 */
export function isRepeatable(method: string, header: (name: string) => string | null | undefined): boolean {
  return safeMethods.has(method) || Boolean(header('idempotency-key'));
}

/**
 * Options of undici that keep an `interceptors.retry()` within the dispatcher from repeating a request unseen, and from
 * turning a status into an error. `maxRetries` would not do, because a user's function `retry` can ignore it.
 */
export const withoutRetries = {
  retryOptions: {
    statusCodes: [],
    retry: (error: unknown, _context: unknown, giveUp: (error: unknown) => void) => giveUp(error),
  },
};

/** The globals by which other runtimes than Node are recognized. */
interface Runtimes {
  readonly Bun?: unknown;
  readonly Deno?: { readonly createHttpClient?: (options: object) => object };
}

let unpooledClient: object | undefined;

/**
 * Changes the options of a `fetch` that must be sent at most once. If a reused connection breaks, Deno sends any
 * request again, and Bun those with an idempotent method. So these requests get a new connection.
 */
export function sendAtMostOnce(init: RequestInit, method: string): void {
  const { Bun, Deno } = globalThis as Runtimes;
  if (Bun !== undefined && method !== 'POST' && method !== 'PATCH') Object.assign(init, { keepalive: false });
  if (Deno?.createHttpClient === undefined || Reflect.get(init, 'client') !== undefined) return;
  unpooledClient ??= Deno.createHttpClient({ poolMaxIdlePerHost: 0 });
  Object.assign(init, { client: unpooledClient });
}
