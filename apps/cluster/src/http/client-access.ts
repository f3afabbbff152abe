/**
 * Authenticates clients by token. The token is sent as `Authorization: Bearer TOKEN`, or as the password of
 * `Authorization: Basic`: browsers ask the user for this password and then send it with every request of the dashboard.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { RestError } from '../rest/rest-errors.js';
import { checkOrigin } from './client-origin.js';
import type { HttpRequest } from './http-request.js';

/** Paths that need no token. Load balancers and supervisors poll the health check, which reveals almost nothing. */
const openPaths: ReadonlySet<string> = new Set(['/v1/health', '/health']);

/** Authenticates requests. */
export class ClientAccess {
  readonly #digests: readonly Buffer[];

  /** @param tokens - Accepted tokens. With none, every request is accepted. */
  constructor(tokens: readonly string[] = []) {
    this.#digests = tokens.map(digest);
  }

  /**
   * Authenticates a request.
   *
   * @param request - The request.
   * @throws {@link RestError} `UNAUTHORIZED` without a valid token.
   * @throws {@link RestError} `ORIGIN_REFUSED` for a write from a web page of another origin. The token is not enough,
   * because a browser that knows it also adds it to requests that other pages send.
   */
  check(request: HttpRequest): void {
    if (this.#digests.length === 0 || openPaths.has(request.path)) return;
    this.checkToken(request.header('authorization'));
    if (request.method !== 'GET' && request.method !== 'HEAD') checkOrigin(request);
  }

  /**
   * Checks only the token.
   *
   * @param authorization - The header `Authorization`.
   * @throws {@link RestError} `UNAUTHORIZED` without a valid token.
   */
  checkToken(authorization: string | undefined): void {
    if (this.#digests.length === 0) return;
    const presented = presentedToken(authorization);
    if (presented === undefined) throw unauthorized('the request has no token');
    if (!this.#accepts(presented)) throw unauthorized('the token of the request is not valid');
  }

  /**
   * Compares digests in constant time. All digests have the same length, so the duration reveals nothing about a token.
   */
  #accepts(token: string): boolean {
    const presented = digest(token);
    let accepted = false;
    for (const known of this.#digests) accepted = timingSafeEqual(known, presented) || accepted;
    return accepted;
  }
}

function presentedToken(header: string | undefined): string | undefined {
  const [, scheme = '', value = ''] = /^(\w+) +(\S+) *$/.exec(header ?? '') ?? [];
  if (/^bearer$/i.test(scheme)) return value;
  if (!/^basic$/i.test(scheme)) return undefined;
  const pair = Buffer.from(value, 'base64').toString('utf8');
  const colon = pair.indexOf(':');
  return colon < 0 ? undefined : pair.slice(colon + 1);
}

function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

function unauthorized(what: string): RestError {
  const message = `${what}: send Authorization: Bearer TOKEN, or use synod with --token-file`;
  return new RestError({ code: 'UNAUTHORIZED', message });
}
