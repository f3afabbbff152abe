/**
 * Describes errors for `status()`. The message of an error is never shown, because it can contain a URL or a header.
 */

const timeoutCodes = /TIMEOUT$|^ETIMEDOUT$/;

/** The first pattern that matches a code applies. */
const descriptions: readonly (readonly [codes: RegExp, description: string])[] = [
  [/^ECONNREFUSED$/, 'connection refused'],
  [timeoutCodes, 'timeout'],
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
  const refusal = proxyStatusOf(error);
  if (refusal !== undefined) return `status ${refusal} from the proxy`;
  const code = codeOf(error);
  if (code === undefined) return isParserError(error) ? 'invalid response' : 'network error';
  const [, description = 'error'] = descriptions.find(([codes]) => codes.test(code)) ?? [];
  return `${description} (${code})`;
}

/** Returns whether an error or its cause reports a response that is not HTTP. It has no code. */
export function isParserError(error: unknown): boolean {
  return [error, Object(error).cause].some((each) => each?.name === 'HTTPParserError');
}

/** Codes with which undici and Node refuse the arguments of a request. */
const mistakeCodes =
  /^UND_ERR_(INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)$|^ERR_(INVALID_(ARG_|CHAR|HTTP_TOKEN)|HTTP_INVALID_HEADER_VALUE)|^INVALID_ARGUMENT$/;
/** Messages of Deno, Bun and node-fetch for a refused header, and for a redirect that the caller has forbidden. */
const mistakeMessages = /^failed to parse header|^UnexpectedRedirect |redirect mode is set to '?error/;

/** Returns whether an error reports a request that cannot be sent to any server, such as one with a refused header. */
export function isCallersMistake(error: unknown): boolean {
  return mistakeCodes.test(codeOf(error) ?? '') || mistakeMessages.test(String(Object(error).message));
}

/** Returns whether the reason of an abort is a time limit, such as that of `AbortSignal.timeout`. */
export function isTimeout(reason: unknown): boolean {
  return typeof reason === 'object' && reason !== null && 'name' in reason && reason.name === 'TimeoutError';
}

/** Returns whether an error is any timeout: that of a signal, of undici or of a socket. */
export function hasTimedOut(error: unknown): boolean {
  return isTimeout(error) || timeoutCodes.test(codeOf(error) ?? '');
}

/**
 * Returns the HTTP status with which a proxy has refused a `CONNECT` tunnel. Undici reports the refusal as an abort,
 * and gives the status only in the error's message.
 */
export function proxyStatusOf(error: unknown): string | undefined {
  for (const { message } of causesOf(error)) {
    const status = /^Proxy response \((\d{3})\)/.exec(String(message))?.[1];
    if (status !== undefined) return status;
  }
  return undefined;
}

function codeOf(error: unknown): string | undefined {
  for (const { code } of causesOf(error))
    if (typeof code === 'string' && /^\w{1,64}$/.test(code)) return code;
  return undefined;
}

/**
 * Yields an error and its chain of causes, five levels in all. For an `AggregateError`, which has one error for each
 * address of a host name, follows the first error.
 */
function* causesOf(error: unknown): Generator<{ readonly code?: unknown; readonly message?: unknown }> {
  let at = Object(error);
  for (let depth = 0; depth < 5; depth++) {
    yield at;
    at = Object(at.cause ?? at.errors?.[0]);
  }
}
