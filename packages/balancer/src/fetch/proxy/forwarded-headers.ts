/**
 * The headers of a request on its way to a server. The proxy cannot tell a middleware's header from a client's. So it
 * keeps those that `Connection` names, although RFC 9110 §7.6.1 removes them: a client could send them anyway, and could
 * otherwise remove one that a middleware has set.
 */
import type { ClientRequest, ProxyOptions, RequestHeaders } from './forwarded-request.js';
import { hopByHop } from './hop-by-hop.js';

/**
 * The proxy sets or answers these itself. Programs that follow CGI would send their own requests to the host in `Proxy`.
 * Names with a colon are the pseudo-headers of HTTP/2.
 */
const ownHeaders = /^(host$|expect$|content-length$|proxy$|http2-settings$|__proto__$|:)/;
const ownAndForwardingHeaders = new RegExp(`${ownHeaders.source}|^(forwarded$|x-forwarded-|x-real-ip$)`);
const unusualSpelling = /[^a-z\d-]/;
/** A name or an IP address, with at most a port. The empty value stands for no host (RFC 9112 §3.2). */
const hostAndPort = /^(([\w.~-]+|\[[\da-f:.]+\])(:\d*)?)?$/i;

/**
 * Returns whether a server will read the same host out of a request as the application has. That is not so for a `Host`
 * such as `a:80@b`, or for one that differs from the `:authority` of HTTP/2 (RFC 9113 §8.3.1).
 */
export function hasClearHost({ host, headers }: ClientRequest): boolean {
  const header = String(headers.host ?? host ?? '');
  if (!hostAndPort.test(header)) return false;
  return host === undefined || host === header || host.toLowerCase() === header.toLowerCase();
}

/**
 * Returns the headers for a server, without `Host` and `Content-Length`, unless the options set a host. Returns
 * `undefined` if two spellings of one name have different values, because either could be that of a middleware.
 */
export function forwardedHeaders(client: ClientRequest, options: ProxyOptions): RequestHeaders | undefined {
  const given =
    typeof options.body === 'string' ? { 'content-encoding': null, ...options.headers } : options.headers;
  const replaced = given && Object.keys(given).map(plainName);
  const headers = passedHeaders(client.headers, options.trustsForwarded === true, replaced);
  if (headers === undefined) return undefined;
  const { address, host, protocol } = client;
  const earlier = headers['x-forwarded-for'];
  if (address !== undefined) headers['x-forwarded-for'] = earlier ? `${earlier}, ${address}` : address;
  headers['x-forwarded-host'] ??= host;
  headers['x-forwarded-proto'] ??= protocol;
  if (given !== undefined)
    for (const [name, value] of Object.entries(given)) headers[name.toLowerCase()] = value ?? undefined;
  return headers;
}

/** Returns the headers of the client and of middleware that the proxy passes on; `undefined` if two of them conflict. */
function passedHeaders(
  sent: ClientRequest['headers'],
  trustsForwarded: boolean,
  replaced: readonly string[] | undefined,
): RequestHeaders | undefined {
  const dropped = trustsForwarded ? ownHeaders : ownAndForwardingHeaders;
  const headers: RequestHeaders = {};
  let respelled: string[] | undefined;
  for (const name in sent) {
    if (hopByHop.has(name) || dropped.test(name) || replaced?.includes(name)) continue;
    if (unusualSpelling.test(name)) {
      respelled ??= [];
      respelled.push(name);
    } else headers[name] = sent[name];
  }
  if (respelled === undefined) return headers;
  const values = new Map(Object.entries(headers));
  for (const name of respelled) {
    const plain = plainName(name);
    // A client's names are in lower case, so one with capitals is a middleware's.
    const isReserved = name === name.toLowerCase() && ownAndForwardingHeaders.test(plain);
    if (isReserved || hopByHop.has(plain) || replaced?.includes(plain)) continue;
    if (values.has(plain) && values.get(plain) !== sent[name]) return undefined;
    values.set(plain, sent[name]);
    headers[name] = sent[name];
  }
  return headers;
}

/** Servers that follow CGI read `x_user` as `x-user` (RFC 3875 §4.1.18), and some do that with any punctuation. */
function plainName(name: string): string {
  return name.toLowerCase().replace(/[^a-z\d]/g, '-');
}
