/**
 * A request that can be sent to any server. Before a server is chosen, the arguments are validated and copied in the
 * same way as in `fetch`. Later changes by the caller have no effect on the request.
 */
import { InvalidArgumentError } from '@synod/core';
import { hideCredentials } from '@synod/core/toolkit';
import type { Caller } from '../blame/blame.js';
import { copyBinary, isBinary } from '../bodies/binary.js';
import { globalDispatcher } from './fetch-observer.js';
import { isRepeatable, sendAtMostOnce } from './repeating.js';

/** A request before a server is chosen for it. */
export interface OutgoingRequest {
  /** Path and query. Without a leading slash, it stands for the server's own path. */
  readonly path: string;
  /** All other parts of the request, without the caller's signal. */
  readonly init: RequestInit;
  /** Method, normalized in the same way as in `fetch`. */
  readonly method: string;
  /** The caller's signal. */
  readonly signal: AbortSignal | undefined;
  /** Whether the request can be sent more than once, because its body is not a stream. */
  readonly isReplayable: boolean;
  /** Whether the request may be repeated after a server may have received it. */
  readonly isRepeatable: boolean;
  /** The key that the caller has given, which overrides `keyOf`. */
  readonly key: string | undefined;
  /** Set by the proxy, which knows more about its client than `fetch` shows. */
  readonly client?: Omit<Caller, 'signal'>;
}

/** Base for relative URLs. It is never contacted. */
const placeholder = 'http://server.invalid';

/** Members of `RequestInit` that can be getters on the prototype, as in `Request`. */
const members = [
  'method',
  'headers',
  'body',
  'duplex',
  'mode',
  'credentials',
  'cache',
  'redirect',
  'referrer',
  'referrerPolicy',
  'integrity',
  'keepalive',
  'signal',
  'dispatcher',
] as const;

/**
 * Parses the arguments of a `fetch`.
 *
 * @param input - A path, a URL (only its path and query are used), or a request.
 * @param init - The second argument of `fetch`.
 * @returns The request. If `input` is a `Request` with a body, returns a promise, because the body must be read first.
 * @throws TypeError when the arguments are not valid. It is the same error that `fetch` would report.
 * @throws InvalidArgumentError when `input` is a URL whose protocol is not HTTP or HTTPS.
 */
export function readOutgoing(
  input: string | URL | Request,
  init: RequestInit | null | undefined,
): OutgoingRequest | Promise<OutgoingRequest> {
  return isRequest(input) ? readRequest(input, init ?? undefined) : readPath(input, init);
}

/**
 * Returns the options for one call of `fetch`. They share nothing with those of other attempts, because a wrapper of
 * `fetch` may change them, for example to add the credentials of one server.
 *
 * @param copiesBody - Whether the body is copied too. The platform's `fetch` does that itself.
 */
export function initForAttempt(
  { init, method, isRepeatable }: OutgoingRequest,
  signal: AbortSignal | null,
  copiesBody: boolean,
): RequestInit {
  const copy = { signal, ...init };
  if (init.headers !== undefined) Object.assign(copy, { headers: copyHeaders(init.headers) });
  if (copiesBody && init.body !== undefined) Object.assign(copy, { body: copyBody(init.body) });
  if (!isRepeatable) sendAtMostOnce(copy, method);
  return copy;
}

/** Like {@link readOutgoing}, for a path or a URL. */
export function readPath(input: string | URL, init: RequestInit | null | undefined): OutgoingRequest {
  const request = readUrl(input, init);
  const hasNoPath = typeof input === 'string' && /^([?#]|$)/.test(input);
  return hasNoPath ? { ...request, path: request.path.slice(1) } : request;
}

function readUrl(input: string | URL, init: RequestInit | null | undefined): OutgoingRequest {
  // A path that starts with two slashes would be parsed as a host, and lose its first segment.
  const url = new URL(String(input).replace(/^\//, `${placeholder}/`), placeholder);
  checkProtocol(url);
  // Fast path: without `init` or credentials, there is nothing to validate. But the balancer observes requests through
  // the global dispatcher (the HTTP client behind Node's `fetch`), which Node creates lazily. If the dispatcher does
  // not exist yet, take the slow path, where `new Request` makes Node create it.
  if (init === undefined && url.username + url.password === '' && globalDispatcher() !== undefined)
    return describe(url, { method: 'GET' }, {}, undefined);
  if (typeof init !== 'object' && init !== undefined) new Request(url, init);
  const { signal, ...parts } = partsOf(init ?? {});
  if (parts.body !== undefined) Object.assign(parts, { body: copyBody(parts.body) });
  if (parts.headers !== undefined) Object.assign(parts, { headers: copyHeaders(parts.headers) });
  // Validate the arguments by constructing a `Request`, which throws the same errors as `fetch`. A valid signal is left
  // out, because each `Request` would add a listener to the signal.
  const isSignal = signal === undefined || signal instanceof AbortSignal;
  const checked = new Request(url, {
    ...parts,
    ...(isBinary(parts.body) ? { body: '' } : {}),
    ...(isSignal ? {} : { signal }),
  });
  return describe(url, checked, parts, signal);
}

function readRequest(
  input: Request,
  init: RequestInit | undefined,
): OutgoingRequest | Promise<OutgoingRequest> {
  const url = new URL(input.url);
  checkProtocol(url);
  // Constructing a new request merges both arguments as `fetch` does, and marks the body of `input` as used. Prefer the
  // global `Request`, because a subclass may have other constructor parameters. A request from the undici package is
  // not an instance of the global class, and needs its own constructor.
  const base = input instanceof Request ? Request : Reflect.get(input, 'constructor');
  const lacksBody = input.bodyUsed && input.body !== null && (init?.body ?? null) === null;
  const merged: Request = Reflect.construct(base, [input, init]);
  // Bun's constructor does not throw for a used body, but replaces it with an empty one.
  if (lacksBody) throw new TypeError('the body of the Request has already been used: pass a clone');
  const signal = init?.signal === undefined ? input.signal : init.signal;
  const parts = { ...withoutBody(partsOf(init ?? {})), ...withoutBody(partsOf(merged)) };
  const withBody = (body: RequestInit['body']): OutgoingRequest => {
    const streamed = isReplayable(body) ? {} : { duplex: 'half' };
    return describe(url, merged, Object.assign(parts, { body: body ?? null }, streamed), signal);
  };
  if (merged.body === null) return describe(url, merged, parts, signal);
  return signal?.aborted === true ? withBody(merged.body) : readBody(merged).then(withBody);
}

function describe(
  url: URL,
  { method, headers }: { readonly method: string; readonly headers?: Headers },
  parts: RequestInit & { readonly key?: string | null; readonly isIdempotent?: boolean },
  signal: AbortSignal | null | undefined,
): OutgoingRequest {
  const { key, isIdempotent, ...init } = parts;
  return {
    path: pathOf(url),
    init,
    method,
    signal: signal ?? undefined,
    isReplayable: isReplayable(init.body),
    isRepeatable: isIdempotent ?? isRepeatable(method, (name) => headers?.get(name)),
    key: key ?? undefined,
  };
}

/** Returns path and query. The path begins with a slash and has no `..` segment, so it stays below a server's address. */
function pathOf(url: URL): string {
  // `search` does not distinguish "/a?" from "/a".
  return url.pathname + (url.search || (/^[^#]*\?/.test(url.href) ? '?' : ''));
}

function isRequest(input: unknown): input is Request {
  if (input instanceof Request) return true;
  return (
    typeof input === 'object' &&
    input !== null &&
    'url' in input &&
    typeof input.url === 'string' &&
    'clone' in input
  );
}

function checkProtocol({ protocol, href }: URL): void {
  if (protocol === 'http:' || protocol === 'https:') return;
  throw new InvalidArgumentError(
    `the URL of the request is "${hideCredentials(href)}": pass a path, or a URL with the protocol http or https (only its path and query are used)`,
  );
}

/** Copies the members, including those that are getters. */
function partsOf(given: RequestInit | Request): RequestInit {
  const parts: RequestInit = { ...given };
  for (const name of members) {
    const value: unknown = Reflect.get(given, name);
    if (value !== undefined) Object.assign(parts, { [name]: value });
  }
  return parts;
}

function withoutBody({ signal, body, duplex, ...parts }: RequestInit): RequestInit {
  return parts;
}

/**
 * Copies headers, and reads iterators only once. Unlike a `Headers` object, the copy preserves the case of header
 * names. Invalid headers stay invalid.
 */
function copyHeaders(headers: unknown): unknown {
  if (headers instanceof Headers) return new Headers(headers);
  if (isIterable(headers)) return Array.from(headers, (pair) => (isIterable(pair) ? [...pair] : pair));
  return typeof headers === 'object' && headers !== null ? { ...headers } : headers;
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.iterator in value;
}

type Body = RequestInit['body'];

/**
 * Returns whether a body can be read again, which is true unless it is a stream.
 *
 * @param body - The body, as the caller passes it to `fetch`.
 */
function isReplayable(body: Body): boolean {
  return !(typeof body === 'object' && body !== null && Symbol.asyncIterator in body);
}

/**
 * Copies a body that the caller could change after the call, as `fetch` does.
 *
 * @returns A copy, or the same body when it is immutable or a stream.
 */
function copyBody(body: Body): Body {
  if (isBinary(body)) return copyBinary(body);
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (!(body instanceof FormData)) return body;
  const copy = new FormData();
  for (const [name, value] of body) copy.append(name, value);
  return copy;
}

/**
 * The requests whose bodies are being read. A `Request` follows the caller's signal only through a weak reference. If
 * the writer of its stream has been dropped, the request could otherwise be garbage-collected and miss an abort.
 */
const beingRead = new Set<Request>();

/**
 * Reads the body of a request into a `Blob`, which has a length and can be sent again. If the request was created with a
 * stream, returns that stream unread, except in browsers, Bun, Deno and Jest.
 *
 * @returns The body, or `null` when there is none. Some browsers reveal that there is no body only when it is read.
 */
async function readBody(request: Request): Promise<Body> {
  const source = unlessStreamed(request);
  if (source === undefined) return copyBody(request.body);
  // A stream that was not recognized may never end, and `arrayBuffer` alone ignores the signal. Do not cancel the
  // stream: that can cause an unhandled rejection if the body is a form.
  const options = { signal: request.signal, preventCancel: true };
  const abortable = source.body?.pipeThrough?.(new TransformStream(), options);
  const readable = abortable ? new Response(abortable) : source;
  beingRead.add(request);
  try {
    const blob = new Blob([await readable.arrayBuffer()]);
    return request.body === undefined && blob.size === 0 ? null : blob;
  } finally {
    beingRead.delete(request);
  }
}

/**
 * Returns a request from which the body can be read, or `undefined` if the body was created from a stream. No property
 * reveals that, but the constructor of `Request` refuses such a body in the mode `no-cors`, and leaves it unread.
 */
function unlessStreamed(request: Request): Request | undefined {
  // Libraries with their own streams, such as node-fetch, lack that check. Handling any body as a stream is correct.
  if (!(request instanceof Request || Object(request).body instanceof ReadableStream)) return undefined;
  // Browsers have no dispatcher, and few browsers can send a stream as a body.
  if (globalDispatcher() === undefined) return request;
  try {
    // The global class may be a different one: `@hono/node-server` replaces it when its server starts.
    const init = { method: 'POST', mode: 'no-cors', cache: 'default' };
    return Reflect.construct(request.constructor, [request, init]);
  } catch {
    return undefined;
  }
}
