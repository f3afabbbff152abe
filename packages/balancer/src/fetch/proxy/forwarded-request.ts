/** The request of a client, the options for it, and the request for a server. Only the balancer chooses where that goes. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseChoice, parseKnown, parseObject, parseString } from '@synod/core/toolkit';
import { isBinary } from '../bodies/binary.js';
import type { HeaderRecord } from './answer.js';
import type { ClientBody, ReadChunk } from './client-body.js';
import { hopByHop } from './hop-by-hop.js';

/** Settings for one request of the proxy. */
export interface ProxyOptions {
  /** Key of the request, for `sticky` or a hashing strategy. An array is joined. Default: the result of `keyOf`. */
  readonly key?: string | readonly string[] | null | undefined;
  /**
   * Whether the request may be repeated after a server may have received it. Default: `true` for GET, HEAD, OPTIONS and
   * TRACE. A client's `Idempotency-Key` does not count, because it does not show that the servers support it.
   */
  readonly isIdempotent?: boolean | undefined;
  /**
   * Path and query to request, below the server's own path. A whole URL, a dot segment, a backslash or a fragment gets
   * status 400. Default: those of the client's request.
   */
  readonly path?: string | undefined;
  /**
   * Headers that replace those of the client, also if it spells `x-user` as `x_user`. `null` or `undefined` removes a
   * header. For `proxy`, it must name `X-Forwarded-Host` and `X-Forwarded-Proto`, unless `trustsForwarded` is set.
   * Default: none.
   */
  readonly headers?: Readonly<Record<string, string | null | undefined>> | undefined;
  /**
   * Replaces the body, for example if you have read it to find the key. A string is sent without the client's
   * `Content-Encoding`. For bytes, set or remove that header in `headers`, or a client that sends it gets status 415.
   * Default: the client's body.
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
  /** The target that the client has sent, before a router removed the path of its mount. */
  readonly originalTarget: string;
  readonly headers: Readonly<RequestHeaders>;
  /** The host that it asks for. Like its scheme and its IP address, it is set only if the API shows the connection. */
  readonly host: string | undefined;
  readonly protocol: string | undefined;
  readonly address: string | undefined;
  /** Aborted when the client has left. */
  readonly signal: AbortSignal;
  /** Whether it asks for a WebSocket, and its connection can be handed over. */
  readonly isHandshake: boolean;
  /**
   * Returns the reader of the body, or says why there is none: the request has no body, somebody else has read from it,
   * or the API cannot hold it.
   */
  openBody(): ReadChunk | 'none' | 'used' | 'lost';
  /** Sends an informational response (1xx), if the API can. Never throws. */
  inform?(status: number, headers: HeaderRecord): void;
}

/** The request for a server. */
export interface ForwardedRequest {
  readonly client: ClientRequest;
  readonly method: string;
  readonly path: string;
  readonly headers: RequestHeaders;
  readonly body: ForwardedBody;
  /** Set if the body is a stream. */
  readonly upload: ClientBody | undefined;
  readonly isHandshake: boolean;
  readonly signal: AbortSignal;
  readonly isRepeatable: boolean;
  readonly key: string | undefined;
}

const optionNames = ['key', 'isIdempotent', 'path', 'headers', 'body', 'trustsForwarded'];

/** The default of a call's options, which needs no check. */
export const noOptions: ProxyOptions = {};

/** @throws InvalidArgumentError that names the first option that is not valid. */
export function checkProxyOptions(options: ProxyOptions): void {
  if (options === noOptions) return;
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
    if (hopByHop.has(name.toLowerCase()) || /^(expect|content-length)$/i.test(name))
      throw new InvalidArgumentError(`headers has ${name}, which the proxy controls: leave it out`);
  }
}
