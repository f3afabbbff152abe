/** Routes of an HTTP interface, and their responses. Routes match the raw path, because keys are bytes. */
import type * as http from 'node:http';
import type { HttpRequest, RequestLocation } from './http-request.js';
import { errorDocument, RestError } from './rest-errors.js';

/**
 * Result of a handler. `streamed`: the handler writes the response itself. `delegated`: another component also reads
 * the body and ends the response.
 */
export type HttpReply = 'streamed' | 'delegated' | HttpAnswer;

/** A complete response. */
export interface HttpAnswer {
  readonly status: number;
  /** Headers, names in lower case. */
  readonly headers?: Readonly<http.OutgoingHttpHeaders>;
  readonly body: string | Uint8Array;
}

/** Handles one request. If the promise rejects, the client gets an error document. */
export type HttpHandler = (
  request: HttpRequest,
  outgoing: http.ServerResponse,
) => HttpReply | Promise<HttpReply>;

/** Handler for one method and path. */
export interface HttpRoute {
  /** `GET` serves `HEAD` too. */
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Raw path. One `*` matches any characters, including slashes. The first matching route is used. */
  readonly path: string;
  readonly handler: HttpHandler;
}

/** Returns a route for `GET` and `HEAD`. */
export function get(path: string, handler: HttpHandler): HttpRoute {
  return { method: 'GET', path, handler };
}

/** Returns a response with a JSON document, which must not be cached. */
export function json(document: unknown, status = 200, headers?: HttpAnswer['headers']): HttpAnswer {
  const all = { 'content-type': 'application/json', 'cache-control': 'no-store', ...headers };
  return { status, headers: all, body: JSON.stringify(document) };
}

/**
 * Returns the first route that matches a request, and the parts of the request's target.
 *
 * @param url - The target, if it differs from that of the request.
 * @throws {@link RestError} `ROUTE_NOT_FOUND`, `METHOD_NOT_ALLOWED` or `MALFORMED_REQUEST`.
 */
export function findRoute(
  routes: readonly HttpRoute[],
  incoming: http.IncomingMessage,
  url = incoming.url ?? '/',
): RequestLocation & { readonly route: HttpRoute } {
  const target = originForm(url);
  const queryAt = target.indexOf('?');
  const path = queryAt < 0 ? target : target.slice(0, queryAt);
  const method = incoming.method === 'HEAD' ? 'GET' : incoming.method;
  const allowed = new Set<string>();
  for (const route of routes) {
    const rest = matchPath(route.path, path);
    if (rest === undefined) continue;
    if (route.method === method) return { route, target, path, rest };
    allowed.add(route.method);
  }
  if (allowed.size === 0) {
    const message = `unknown path ${shorten(path)}: the documentation of the REST interface lists all routes`;
    throw new RestError({ code: 'ROUTE_NOT_FOUND', message });
  }
  const message = `${incoming.method} is not supported for ${shorten(path)}: use ${[...allowed].join(' or ')}`;
  throw new RestError({ code: 'METHOD_NOT_ALLOWED', message });
}

/** Converts the absolute form of a request target, which proxies and old clients send (RFC 9112 §3.2.2), to a path. */
function originForm(url: string): string {
  if (url.startsWith('/')) return url;
  const match = /^https?:\/\/[^/?#]*(\/[^#]*)?$/i.exec(url);
  if (match === null)
    throw new RestError({ code: 'MALFORMED_REQUEST', message: 'the request target must begin with /' });
  return match[1] ?? '/';
}

function matchPath(pattern: string, path: string): string | undefined {
  const star = pattern.indexOf('*');
  if (star < 0) return pattern === path ? '' : undefined;
  const suffix = pattern.slice(star + 1);
  if (path.length < pattern.length - 1 || !path.startsWith(pattern.slice(0, star)) || !path.endsWith(suffix))
    return undefined;
  return path.slice(star, path.length - suffix.length);
}

/** Sends a complete response, unless the connection is closed. */
export function sendAnswer(
  outgoing: http.ServerResponse,
  { status, headers, body }: HttpAnswer,
  keepAlive: boolean,
): void {
  if (outgoing.destroyed || outgoing.headersSent) return;
  if (!keepAlive) outgoing.shouldKeepAlive = false;
  const length = typeof body === 'string' ? Buffer.byteLength(body) : body.length;
  outgoing.writeHead(status, { 'content-length': length, ...headers });
  outgoing.end(body);
}

/** Makes browsers ask the user for the token (RFC 7617 §2). */
const challenge = { 'www-authenticate': 'Basic realm="synod", charset="UTF-8"' };

/** Sends an error document. */
export function sendError(outgoing: http.ServerResponse, error: RestError, keepAlive: boolean): void {
  // The status of a stream was already sent, so the only way to report an error is to close the connection.
  if (outgoing.headersSent) outgoing.destroy();
  else {
    const response = json(errorDocument(error), error.status, error.status === 401 ? challenge : {});
    sendAnswer(outgoing, response, keepAlive);
  }
}

function shorten(path: string): string {
  return path.length > 80 ? `${path.slice(0, 80)}…` : path;
}
