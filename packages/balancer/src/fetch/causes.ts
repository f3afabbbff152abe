/**
 * Describes errors for `status()`. Only the code of an error is used, because its message can contain a URL or a header.
 */

/** The first pattern that matches a code applies. */
const descriptions: readonly (readonly [codes: RegExp, description: string])[] = [
  [/^ECONNREFUSED$/, 'connection refused'],
  [/TIMEOUT$|^ETIMEDOUT$/, 'timeout'],
  [/^(ENOTFOUND|EAI_AGAIN)$/, 'DNS lookup failed'],
  [/^(EHOSTDOWN|EHOSTUNREACH|ENETUNREACH)$/, 'host unreachable'],
  [/^(ECONNRESET|ECONNABORTED|EPIPE|UND_ERR_SOCKET)$/, 'connection broken'],
  [/CERT|CRL|^UNABLE_TO_|_CA$|^HOSTNAME_MISMATCH$/, 'certificate not accepted'],
  [/^ERR_SSL_|^EPROTO$/, 'TLS error'],
  [/^HPE_|^UND_ERR_RES_/, 'invalid response'],
];

/** Returns a few words about an error of `fetch`, undici or a socket, such as `connection refused (ECONNREFUSED)`. */
export function describeError(error: unknown): string {
  if (isTimeout(error)) return 'timeout';
  const code = codeOf(error);
  if (code === undefined) return 'network error';
  const [, description = 'error'] = descriptions.find(([codes]) => codes.test(code)) ?? [];
  return `${description} (${code})`;
}

/** Returns whether the reason of an abort is a time limit, such as that of `AbortSignal.timeout`. */
export function isTimeout(reason: unknown): boolean {
  return typeof reason === 'object' && reason !== null && 'name' in reason && reason.name === 'TimeoutError';
}

/** Returns the first code of an error and its causes. An `AggregateError` has one error for each address of a name. */
function codeOf(error: unknown): string | undefined {
  let at = error;
  for (let depth = 0; depth < 5; depth++) {
    const { code, cause, errors } = Object(at);
    if (typeof code === 'string' && /^\w{1,64}$/.test(code)) return code;
    at = cause ?? errors?.[0];
  }
  return undefined;
}
