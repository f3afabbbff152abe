/**
 * What an error of `fetch`, undici or a socket means: who has caused it, how `status()` describes it, and whether any of
 * its request was sent.
 */

/** One row of the table of error codes. */
interface ErrorKind {
  readonly codes: RegExp;
  /** A few words for `status()`. The message of an error is never shown, because it can contain a URL or a header. */
  readonly description: string;
  readonly source: 'server' | 'request' | 'nobody';
  /** Whether it is reported while connecting. Some of these codes are also reported for open connections. */
  readonly isOfConnecting?: true;
}

/** Codes for the errors that undici reports without a code of their own. */
const parserError = 'HPE_UNKNOWN';
const unrequestedContinue = 'UNREQUESTED_CONTINUE';

const broken = 'connection broken';
const timeout = 'timeout';
const badCertificate = 'certificate not accepted';
const tlsError = 'TLS error';

/** The first row that matches applies. Any other error is taken for one of this machine, such as a lack of file descriptors. */
const kinds: readonly ErrorKind[] = [
  { codes: /^ECONNREFUSED$/, description: 'connection refused', source: 'server', isOfConnecting: true },
  {
    codes: /^(ENOTFOUND|EAI_AGAIN)$/,
    description: 'DNS lookup failed',
    source: 'server',
    isOfConnecting: true,
  },
  { codes: /^E(HOST|NET)UNREACH$/, description: 'host unreachable', source: 'server', isOfConnecting: true },
  { codes: /^EHOSTDOWN$/, description: 'host unreachable', source: 'server' },
  { codes: /^UND_ERR_CONNECT_TIMEOUT$/, description: timeout, source: 'server', isOfConnecting: true },
  {
    codes: /^(ETIMEDOUT|(UND_ERR_HEADERS|UND_ERR_BODY|ERR_TLS_HANDSHAKE)_TIMEOUT)$/,
    description: timeout,
    source: 'server',
  },
  { codes: /TIMEOUT$/, description: timeout, source: 'nobody' },
  {
    codes: /^(ECONNRESET|ECONNABORTED|EPIPE|ENOTCONN|ENETRESET|UND_ERR_SOCKET)$/,
    description: broken,
    source: 'server',
  },
  // Undici uses `UND_ERR_INFO` when a server resets an HTTP/2 stream.
  {
    codes: /^(UND_ERR_INFO$|ERR_HTTP2_(STREAM_|SESSION_|GOAWAY_|ERROR|INVALID_SESSION))/,
    description: 'error',
    source: 'server',
  },
  // The server has refused the certificate of this client.
  { codes: /ALERT_.*(CERTIFICATE|UNKNOWN_CA)/, description: badCertificate, source: 'nobody' },
  // The X.509 codes of Node.js. It gives `UNSPECIFIED` to every refusal of OpenSSL that it has no name for.
  {
    codes:
      /^(CERT_|CRL_|UNABLE_TO_|ERROR_IN_C|SELF_SIGNED_|DEPTH_ZERO_|HOSTNAME_MISMATCH|INVALID_(CA|PURPOSE)$|PATH_LENGTH_EXCEEDED|UNSPECIFIED$|ERR_TLS_CERT_ALTNAME_)/,
    description: badCertificate,
    source: 'server',
  },
  { codes: /^(ERR_SSL_|EPROTO$|ERR_TLS_DH_PARAM_SIZE)/, description: tlsError, source: 'server' },
  // A client can cause long headers, for example with a long URL that comes back in `Location`.
  { codes: /^(UND_ERR_HEADERS|HPE_HEADER)_OVERFLOW$/, description: 'headers too long', source: 'nobody' },
  // RFC 9110 §15.2 allows this status, but undici does not.
  { codes: /^UNREQUESTED_CONTINUE$/, description: 'status 100', source: 'nobody' },
  {
    codes: /^(HPE_|UND_ERR_RES_CONTENT_LENGTH_MISMATCH$)/,
    description: 'invalid response',
    source: 'server',
  },
  { codes: /^UND_ERR_RES_/, description: 'invalid response', source: 'nobody' },
  {
    codes:
      /^UND_ERR_(INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)$|^ERR_(INVALID_(ARG_|CHAR|HTTP_TOKEN)|HTTP_INVALID_HEADER_VALUE)|^INVALID_ARGUMENT$/,
    description: 'error',
    source: 'request',
  },
];

/** Messages of Deno, Bun and node-fetch for a refused header, and for a redirect that the caller has forbidden. */
const mistakeMessages = /^failed to parse header|^UnexpectedRedirect |redirect mode is set to '?error/;

/** The error that explains another one, with its row of the table. */
interface Cause {
  readonly code: string | undefined;
  readonly kind: ErrorKind | undefined;
  readonly error: Readonly<Record<string, unknown>>;
}

/**
 * Returns who has caused an error; `undefined` if its code is not known. An address that this machine cannot use, such
 * as one of IPv6, does not excuse the failure of another address of the same name.
 */
export function sourceOf(error: unknown): ErrorKind['source'] | undefined {
  if (mistakeMessages.test(String(Object(error).message))) return 'request';
  if (proxyStatusOf(error) !== undefined) return 'server';
  const sources = causesOf(error).map(({ kind }) => kind?.source);
  return sources.includes('server') ? 'server' : sources[0];
}

/** Returns a few words about an error, such as `connection refused (ECONNREFUSED)`. */
export function describeError(error: unknown): string {
  if (isTimeout(error)) return timeout;
  const refusal = proxyStatusOf(error);
  if (refusal !== undefined) return `status ${refusal} from the proxy`;
  const [{ code, kind }] = causesOf(error);
  if (code === undefined) return 'network error';
  const description = kind?.description ?? 'error';
  return code === parserError || code === unrequestedContinue ? description : `${description} (${code})`;
}

/** Returns whether the reason of an abort is a time limit, such as that of `AbortSignal.timeout`. */
export function isTimeout(reason: unknown): boolean {
  return typeof reason === 'object' && reason !== null && 'name' in reason && reason.name === 'TimeoutError';
}

/** Returns whether an error is any timeout: that of a signal, of undici or of a socket. */
export function hasTimedOut(error: unknown): boolean {
  return isTimeout(error) || causesOf(error)[0].kind?.description === timeout;
}

/** Returns whether an error is the end of an open connection. */
export function isBrokenConnection(error: unknown): boolean {
  return causesOf(error)[0].kind?.description === broken;
}

/** Returns whether a connection was reset, as it is when its peer closes it without reading all that has arrived. */
export function isReset(error: unknown): boolean {
  const [{ code }] = causesOf(error);
  return code === 'ECONNRESET' || code === 'EPIPE';
}

/** Returns whether an error is one of TLS or of a certificate. */
export function isOfTls(error: unknown): boolean {
  const description = causesOf(error)[0].kind?.description;
  return description === badCertificate || description === tlsError;
}

/**
 * Returns the HTTP status with which a proxy has refused a `CONNECT` tunnel. Undici reports the refusal as an abort,
 * and gives the status only in the error's message.
 */
export function proxyStatusOf(error: unknown): string | undefined {
  return /^Proxy response \((\d{3})\)/.exec(String(causesOf(error)[0].error.message))?.[1];
}

/**
 * Returns whether an error shows that no part of the request was sent. This is the fallback for requests that could not
 * be observed through undici's dispatcher. If `fetch` follows redirects, the error can also be that of a later request.
 *
 * @param error - The error with which `fetch` rejected. The error of the connection is in its `cause`.
 * @param origin - The server's origin. An error about another host or port does not count.
 */
export function wasNeverSent(error: unknown, origin: string): boolean {
  if (isBlockedPort(error)) return true;
  return causesOf(error).every((cause) => {
    if (cause.code === undefined || namesAnotherHost(cause, origin)) return false;
    // If the failed system call is `read` or `write`, the connection was already open and may have carried the request.
    const call = systemCallOf(cause);
    return call === 'connect' || (cause.kind?.isOfConnecting === true && call !== 'read' && call !== 'write');
  });
}

/** Returns whether an error is about another host or port than that of a server, such as a token service. */
export function isAboutAnotherHost(error: unknown, origin: string): boolean {
  return causesOf(error).every((cause) => namesAnotherHost(cause, origin));
}

/** Returns whether `fetch` has refused the port of another protocol, such as 6000. That error has no code. */
export function isBlockedPort(error: unknown): boolean {
  return error instanceof Error && error.cause instanceof Error && error.cause.message === 'bad port';
}

/**
 * Follows the chain of causes, five levels in all, to the first error with a known code, or else with any code. Returns
 * several causes for an `AggregateError`, which has one error for each address of a host name.
 */
function causesOf(given: unknown, depth = 0): [Cause, ...Cause[]] {
  const error = Object(given);
  const code = codeOf(error);
  const own = { code, kind: kinds.find(({ codes }) => codes.test(code ?? '')), error };
  const hasAddresses = Array.isArray(error.errors) && error.errors.length > 0;
  if (depth === 4 || (!hasAddresses && (own.kind !== undefined || error.cause === undefined))) return [own];
  const inner: unknown[] = hasAddresses ? error.errors : [error.cause];
  const [first = own, ...others] = inner.flatMap((each) => causesOf(each, depth + 1));
  return hasAddresses || first.kind !== undefined || code === undefined ? [first, ...others] : [own];
}

function codeOf({ code, name, message }: Cause['error']): string | undefined {
  if (code === 'UND_ERR_SOCKET' && message === 'bad response') return unrequestedContinue;
  // OpenSSL's names of alerts have a slash, as in `ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE`.
  if (typeof code === 'string' && /^[\w/]{1,64}$/.test(code)) return code;
  return name === 'HTTPParserError' ? parserError : undefined;
}

/** node-fetch names the call only in its message, as in "read ECONNREFUSED". */
function systemCallOf({ error }: Cause): unknown {
  return error.syscall ?? /(read|write) E/.exec(String(error.message))?.[1];
}

function namesAnotherHost({ error }: Cause, origin: string): boolean {
  const url = new URL(origin);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const ownPort = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const isAddress = /^[\d.]+$|:/.test(host);
  const { hostname = host, address = host, port = ownPort } = error;
  return hostname !== host || port !== ownPort || (isAddress && address !== host);
}
