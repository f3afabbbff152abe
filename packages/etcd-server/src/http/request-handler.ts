/** Serves the routes of a node on the application's own HTTP server. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { InvalidArgumentError } from '@synod/core';
import { describeValue, onAbort, parseFunctions, parseKnown } from '@synod/core/toolkit';
import { anonymousTurn, runInOrder } from '@synod/node/internal';
import type { NodeObserver } from '@synod/telemetry';
import { ClientAccess } from './client-access.js';
import { HttpRequest } from './http-request.js';
import { operatorRoutes } from './operator-routes.js';
import { applicationErrorOf, RestError } from './rest-errors.js';
import { findRoute, type HttpRoute, route, sendAnswer, sendError } from './routes.js';
import { parseTokens } from './token-option.js';

/** Options of a request handler. */
export interface HandlerOptions {
  /**
   * Path below which the routes are served, such as `/ops`. Not needed if a router mounts the handler and removes the
   * path, as Express does. Default: the path of the node's published URL, or none.
   */
  readonly path?: string | undefined;
  /**
   * Secret that requests send as `Authorization: Bearer TOKEN`: at least 16 ASCII characters, without spaces. It allows
   * reading and changing all data, and changing the members. With a list, each is accepted. Without it, only
   * `/v1/health` and `/metrics` are served.
   */
  readonly token?: string | readonly string[] | undefined;
}

/**
 * A listener for the event `request` of `node:http`, and a middleware for Express and similar routers. It passes requests
 * for other paths to `next`, or without `next` answers them with status 404. It never throws.
 */
export type RequestHandler = (request: IncomingMessage, response: ServerResponse, next?: () => void) => void;

/** The limit is small, because a body holds only the description of one member, or a value that an operator sets. */
const bodyBytesMax = 16 * 1024;
const bodiesBytesMax = 64 * bodyBytesMax;

/** Refuses logins, so that their passwords do not reach the application's next handler, which might log them. */
const loginRoute = route('POST', '/v3/auth/authenticate', 'anyone', () => {
  const message = 'a request handler cannot log users in: use the port that the option serve opens';
  throw new RestError({ code: 'UNSUPPORTED', message });
});

/**
 * Returns a handler for the routes of a node: status, health, metrics, explain, events, log, recording, backup,
 * members, transfer-leadership, resync, frozen, and the keys of a store.
 * The commands of the program `synod` and its gateway work against it.
 *
 * @param observer - An observer that is attached to its node.
 * @throws InvalidArgumentError when an option is wrong.
 */
export function createRequestHandler(observer: NodeObserver, options: HandlerOptions = {}): RequestHandler {
  const { path: givenPath, token = [] } = parseKnown(options, 'options', ['path', 'token']);
  const node = parseFunctions(observer, 'observer', ['attached']).attached();
  const base = parsePath(givenPath ?? new URL(node.urlsOf(node.id).client ?? 'http://host').pathname);
  const access = new ClientAccess({ operatorTokens: parseTokens(token, 'token'), servesKeys: false });
  const budget = { bodyBytesMax, freeBytes: bodiesBytesMax };
  // The observer of a store also has routes for its keys.
  const store: NodeObserver & { keyRoutes?(): readonly HttpRoute[] } = observer;
  const routes = [...(store.keyRoutes?.() ?? []), ...operatorRoutes(observer), loginRoute];

  const handle = async (incoming: IncomingMessage, outgoing: ServerResponse, next?: () => void) => {
    let request: HttpRequest | undefined;
    let target: string | undefined;
    try {
      target = targetBelow(base, incoming);
      const found = findRoute(routes, incoming, target);
      request = new HttpRequest(outgoing, found, budget);
      access.check(request, found.route.access);
      request.credentials = access.credentialsOf(request);
      await new Promise<void>((resolve) => runInOrder(outgoing, resolve));
      if (found.route.access === 'monitor') await anonymousTurn(outgoing);
      const reply = await found.route.handler(request, outgoing);
      if (typeof reply === 'object') sendAnswer(outgoing, reply, true);
      else endWith(node.ended, outgoing);
    } catch (error) {
      const refused = applicationErrorOf(error, incoming);
      const isForApplication = refused.code === 'ROUTE_NOT_FOUND' && !isFromCommand(incoming, target);
      // Defer `next`, so that an exception in the application's next handler does not reject the promise of `handle`.
      if (isForApplication && next !== undefined) return queueMicrotask(next);
      // Do not count 5xx errors as refusals: a failed operator request does not mean that clients are affected.
      if (refused.status < 500)
        observer.traffic.refusal(refused.code, incoming.socket.remoteAddress, () => refused.message);
      sendError(outgoing, refused, true);
    } finally {
      request?.release();
    }
  };
  return (incoming, outgoing, next) => void handle(incoming, outgoing, next);
}

/** Returns the path without a final slash. */
function parsePath(path: unknown): string {
  if (typeof path === 'string' && /^(\/[\w.~-]+)*\/?$/.test(path)) return path.replace(/\/$/, '');
  throw new InvalidArgumentError(`path is ${describeValue(path)}: it must be a path such as /ops`);
}

function targetBelow(base: string, incoming: IncomingMessage): string {
  const { url = '/' } = incoming;
  if (url.startsWith(`${base}/`)) return url.slice(base.length);
  // Express and Connect remove the path at which a handler is mounted, and keep the whole target in `originalUrl`.
  if ('originalUrl' in incoming && incoming.originalUrl !== url) return url;
  throw new RestError({ code: 'ROUTE_NOT_FOUND', message: `unknown path: the routes are below ${base}/` });
}

/**
 * Returns whether a command of `synod` has sent the request to this handler. Commands also try routes that only a
 * gateway has, and their headers carry the operator's token and password.
 */
function isFromCommand({ headers }: IncomingMessage, target = ''): boolean {
  return target.startsWith('/v1/') && 'synod-timeout-ms' in headers;
}

/** Ends a stream when the node ends, because an open stream would keep the application's server from closing. */
function endWith(ended: AbortSignal, stream: ServerResponse): void {
  if (ended.aborted) stream.end();
  else if (!stream.writableEnded && !stream.destroyed)
    stream.once(
      'close',
      onAbort(ended, () => stream.end()),
    );
}
