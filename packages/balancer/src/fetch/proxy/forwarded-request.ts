/** Turns the request of a client into the request for a server. Only the balancer chooses where it goes. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseChoice, parseKnown, parseObject, parseString } from '@synod/core/toolkit';
import { readPath } from '../attempts/outgoing-request.js';
import { copyBinary, isBinary } from '../bodies/binary.js';
import { hopByHopNames } from './hop-by-hop.js';

/** Settings for one request of the proxy. */
export interface ProxyOptions {
  /** Key of the request, for `sticky` or a hashing strategy. An array is joined. Default: the result of `keyOf`. */
  readonly key?: string | readonly string[] | null | undefined;
  /**
   * Whether the request may be repeated after a server may have received it. Default: `true` for GET, HEAD, OPTIONS and
   * TRACE, and with an `Idempotency-Key`.
   */
  readonly isIdempotent?: boolean | undefined;
  /** Path and query to request, below the server's own path. Default: those of the client's request. */
  readonly path?: string | undefined;
  /** Headers that replace those of the client. `null` or `undefined` removes a header. Default: none. */
  readonly headers?: Readonly<Record<string, string | null | undefined>> | undefined;
  /**
   * Replaces the body, for example if you have read it to find the key. A string is sent without the client's
   * `Content-Encoding`. Default: the client's body.
   */
  readonly body?: string | ArrayBuffer | ArrayBufferView | undefined;
  /**
   * Keeps the client's `Forwarded`, `X-Forwarded-*` and `X-Real-IP`. Set it only if all requests come from a proxy of
   * yours, because anyone can send these headers. Default `false`.
   */
  readonly trustsForwarded?: boolean | undefined;
}

/** Headers with names in lower case, as Node.js gives them. */
export type RequestHeaders = Record<string, string | string[] | undefined>;

/** What is sent as the body: nothing, bytes that are kept for retries, or a stream. */
export type ForwardedBody = Uint8Array | AsyncIterable<Uint8Array> | null;

/** The request of a client, from either API. */
export interface ClientRequest {
  readonly method: string;
  /** A path or a whole URL. */
  readonly target: string;
  readonly headers: Readonly<RequestHeaders>;
  readonly host: string | undefined;
  readonly protocol: string;
  /** IP address of the client, if the API reveals it. */
  readonly address: string | undefined;
  /** Aborted when the client has left. */
  readonly signal: AbortSignal;
  /** Whether somebody else has read from the body. */
  isBodyUsed(): boolean;
  /** Returns `null` if there is no body. */
  readBody(): Promise<ForwardedBody> | null;
}

/** The request for a server. */
export interface ForwardedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: RequestHeaders;
  readonly body: ForwardedBody;
  readonly signal: AbortSignal;
  readonly isRepeatable: boolean;
  readonly key: string | undefined;
}

const optionNames = ['key', 'isIdempotent', 'path', 'headers', 'body', 'trustsForwarded'];

/**
 * The proxy sets or answers these itself. Programs that follow CGI would send their own requests to the host in `Proxy`.
 * Names with a colon are the pseudo-headers of HTTP/2.
 */
const ownHeaders = /^(host$|expect$|content-length$|proxy$|__proto__$|:)/;
/** Some servers do not distinguish an underscore from a hyphen. */
const ownAndForwardingHeaders = new RegExp(
  `${ownHeaders.source}|^(forwarded$|x[-_]forwarded[-_]|x[-_]real[-_]ip$)`,
);
/** Matches a path that is not passed on as it is: a URL, or one with a dot segment or an unusual character. */
const irregularPath = /^[^/]|^[^?]*(\\|\/(\.|%2e){1,2}([/?]|$))|[^!"$-~]/i;
/** Matches a `..` that is a segment only for some servers: nginx decodes `%2F` first, and Tomcat drops what follows `;`. */
const hiddenParent = /^[^?]*(\/|%2f|%5c)(\.|%2e){2}([/?;]|%2f|%5c|%3b|$)/i;

/** @throws InvalidArgumentError that names the first option that is not valid. */
export function checkProxyOptions(options: ProxyOptions): void {
  const { path, headers, body, trustsForwarded } = parseKnown(options, 'options', optionNames);
  if (path !== undefined) parseString(path, 'path');
  if (trustsForwarded !== undefined) parseChoice(trustsForwarded, 'trustsForwarded', [true, false]);
  if (body !== undefined && typeof body !== 'string' && !isBinary(body))
    throw new InvalidArgumentError(`body is ${describeValue(body)}: it must be a string or bytes`);
  if (headers === undefined) return;
  if (Symbol.iterator in Object(headers))
    throw new InvalidArgumentError(
      'headers is a list: it must be an object, such as Object.fromEntries(headers)',
    );
  for (const [name, value] of Object.entries(parseObject(headers, 'headers'))) {
    if (value === undefined || value === null) continue;
    parseString(value, `the header ${name}`);
    if (hopByHopNames({}).has(name.toLowerCase()) || /^(expect|content-length)$/i.test(name))
      throw new InvalidArgumentError(`headers has ${name}, which the proxy controls: leave it out`);
  }
}

/** Returns path and query, without any host and without dot segments; `undefined` if the target is not valid or not safe. */
export function forwardedPath(target: string): string | undefined {
  if (target === '*') return undefined;
  try {
    const path = irregularPath.test(target) ? readPath(target, undefined).path : target;
    return hiddenParent.test(path) ? undefined : path;
  } catch {
    return undefined;
  }
}

/** Returns the headers for a server, without `Host` and `Content-Length`, unless the options set a host. */
export function forwardedHeaders(client: ClientRequest, options: ProxyOptions): RequestHeaders {
  const hopByHop = hopByHopNames(client.headers);
  const dropped = options.trustsForwarded ? ownHeaders : ownAndForwardingHeaders;
  const headers: RequestHeaders = {};
  for (const name in client.headers)
    if (!hopByHop.has(name) && !dropped.test(name)) headers[name] = client.headers[name];
  const { address, host, protocol } = client;
  const earlier = headers['x-forwarded-for'];
  if (address !== undefined) headers['x-forwarded-for'] = earlier ? `${earlier}, ${address}` : address;
  headers['x-forwarded-host'] ??= host;
  headers['x-forwarded-proto'] ??= protocol;
  if (typeof options.body === 'string') headers['content-encoding'] = undefined;
  for (const name in options.headers) headers[name.toLowerCase()] = options.headers[name] ?? undefined;
  return headers;
}

/**
 * Returns the body for a server. The promise rejects if the client's body breaks.
 *
 * @throws InvalidArgumentError when the client's body has been read, and the options have none.
 */
export function forwardedBody(
  client: ClientRequest,
  { body }: ProxyOptions,
): Uint8Array | Promise<ForwardedBody> | null {
  if (body !== undefined) return typeof body === 'string' ? new TextEncoder().encode(body) : copyBinary(body);
  if (!client.isBodyUsed()) return client.readBody();
  throw new InvalidArgumentError(
    'the body of the request has already been read: pass it as the option body, or call the proxy before any body parser',
  );
}
