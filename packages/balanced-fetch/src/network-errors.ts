/**
 * Classifies the error of a failed request: whether the server caused it, and whether the request was sent. Most errors
 * are caused by the caller (options, bodies) or by this machine (no file descriptors left), so only known network and
 * server errors count against a server.
 */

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
/** Codes for a response that is not HTTP, a failed TLS handshake, or an invalid certificate. */
const protocolCodes =
  /^(HPE_|ERR_SSL_|ERR_HTTP2_(STREAM|SESSION|GOAWAY)_|ERR_TLS_CERT_ALTNAME_INVALID|CERT_|CRL_|UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|HOSTNAME_MISMATCH|INVALID_CA)/;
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
  return someCause(error, ({ code }) => {
    if (connectionCodes.has(code)) return true;
    return protocolCodes.test(code) && !clientCertificateCodes.test(code);
  });
}

/**
 * Returns whether a request failed before any part of it was sent. Such a request can be retried regardless of its
 * method.
 *
 * @param error - The error with which `fetch` rejected. The error of the connection is in its `cause`.
 */
export function wasNeverSent(error: unknown): boolean {
  return someCause(error, ({ code, syscall }) => {
    // If the failed system call is `read` or `write`, the connection was already open and may have carried the request.
    return connectCodes.has(code) && (syscall === undefined || !['read', 'write'].includes(syscall));
  });
}

interface CodedError {
  readonly code: string;
  readonly syscall: string | undefined;
}

/**
 * Returns whether an error or one of its causes matches. An `AggregateError` has one error for each address of a host
 * name; all of them must match.
 */
function someCause(error: unknown, matches: (error: CodedError) => boolean): boolean {
  let at = error;
  for (let depth = 0; depth < 5 && typeof at === 'object' && at !== null; depth++) {
    if (at instanceof AggregateError && at.errors.length > 0)
      return at.errors.every((each) => someCause(each, matches));
    if ('code' in at && typeof at.code === 'string') {
      const syscall = 'syscall' in at && typeof at.syscall === 'string' ? at.syscall : undefined;
      if (matches({ code: at.code, syscall })) return true;
    }
    at = 'cause' in at ? at.cause : undefined;
  }
  return false;
}
