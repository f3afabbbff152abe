/** What an error says about the server, and about how much of the request was sent. */
import { isParserError } from './causes.js';

/** Codes for a server that cannot be reached or a broken connection. */
const connectionCodes = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'ECONNABORTED',
  'EPIPE',
  'ENOTCONN',
  'ETIMEDOUT',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENETRESET',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EPROTO',
  'UND_ERR_CONNECT_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_BODY_TIMEOUT',
  'UND_ERR_HEADERS_OVERFLOW',
  'UND_ERR_RES_CONTENT_LENGTH_MISMATCH',
  'UND_ERR_SOCKET',
  // Undici uses this code when a server resets an HTTP/2 stream.
  'UND_ERR_INFO',
]);
/** Codes for a response that is not HTTP, or a failed TLS handshake. */
const protocolCodes =
  /^(HPE_|ERR_SSL_|ERR_HTTP2_(STREAM_|SESSION_|GOAWAY_|ERROR|INVALID_SESSION)|ERR_TLS_(CERT_ALTNAME_|DH_PARAM_SIZE|HANDSHAKE_TIMEOUT))/;
/** The X.509 error codes of Node.js. It gives `UNSPECIFIED` to every refusal of OpenSSL that it has no name for. */
const certificateCodes =
  /^(CERT_|CRL_|UNABLE_TO_|ERROR_IN_C|SELF_SIGNED_|DEPTH_ZERO_|HOSTNAME_MISMATCH|INVALID_(CA|PURPOSE)$|PATH_LENGTH_EXCEEDED|UNSPECIFIED$)/;
/** Codes for a server that refuses the certificate of this client. */
const clientCertificateCodes = /ALERT_.*(CERTIFICATE|UNKNOWN_CA)/;

/** Codes reported while connecting, before the first byte of a request. Some are also reported for open connections. */
const connectCodes = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/**
 * Returns whether an error counts against the server that got the request.
 *
 * @param error - An error of undici or of a socket.
 */
export function isServerFault(error: unknown): boolean {
  if (isParserError(error)) return true;
  // An address that this machine cannot use, such as one of IPv6, does not excuse the failure of another address.
  return someCause(error, 'some', ({ code }) => {
    if (connectionCodes.has(code) || certificateCodes.test(code)) return true;
    return protocolCodes.test(code) && !clientCertificateCodes.test(code);
  });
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
  return someCause(error, 'every', (cause) => {
    if (namesAnotherHost(cause, origin)) return false;
    const { code, syscall, message } = cause;
    // If the failed system call is `read` or `write`, the connection was already open and may have carried the request.
    // node-fetch names the call only in its message, as in "read ECONNREFUSED".
    const call = syscall ?? /(read|write) E/.exec(String(message))?.[1];
    return call === 'connect' || (connectCodes.has(code) && call !== 'read' && call !== 'write');
  });
}

/** Returns whether an error is about another host or port than that of a server, such as a token service. */
export function isAboutAnotherHost(error: unknown, origin: string): boolean {
  return someCause(error, 'every', (cause) => namesAnotherHost(cause, origin));
}

function namesAnotherHost(error: CodedError, origin: string): boolean {
  const url = new URL(origin);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const ownPort = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const isAddress = /^[\d.]+$|:/.test(host);
  const { hostname = host, address = host, port = ownPort } = error;
  return hostname !== host || port !== ownPort || (isAddress && address !== host);
}

/** Returns whether `fetch` has refused the port of another protocol, such as 6000. That error has no code. */
export function isBlockedPort(error: unknown): boolean {
  return error instanceof Error && error.cause instanceof Error && error.cause.message === 'bad port';
}

interface CodedError {
  readonly code: string;
  readonly message?: unknown;
  readonly syscall?: unknown;
  readonly hostname?: unknown;
  readonly address?: unknown;
  readonly port?: unknown;
}

/**
 * Returns whether an error or one of its causes matches. An `AggregateError` has one error for each address of a host
 * name; `addresses` says how many of them must match.
 */
function someCause(
  error: unknown,
  addresses: 'some' | 'every',
  matches: (error: CodedError) => boolean,
): boolean {
  let at = error;
  for (let depth = 0; depth < 5 && typeof at === 'object' && at !== null; depth++) {
    if (at instanceof AggregateError && at.errors.length > 0)
      return at.errors[addresses]((each) => someCause(each, addresses, matches));
    if ('code' in at && typeof at.code === 'string' && matches(at as CodedError)) return true;
    at = 'cause' in at ? at.cause : undefined;
  }
  return false;
}
