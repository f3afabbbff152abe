/**
 * Functions that send requests to the gateway. They never reject: every problem is returned as a value that says
 * whether the operation may have taken effect.
 */
import type { DeleteDocument, ReadDocument } from '@synod/telemetry/internal';
import { formatCount } from '../formatting.js';
import type { ErrorDocument } from './documents.js';

/** Result of a request for a key. */
export type KeyValueResult = KeyValueAnswer | RequestProblem;

/** Result of an operation that succeeded (`done`) or did not find its key (`missing`), which is not an error. */
export interface KeyValueAnswer extends Partial<Pick<KeyDocument, 'revision' | 'modRevision' | 'deleted'>> {
  readonly type: 'done' | 'missing';
  readonly operation: Operation;
  readonly key: string;
  /** Value that was written or read. */
  readonly value?: string | undefined;
  readonly node?: string | undefined;
  readonly latencyMs: number;
}

type KeyDocument = ReadDocument & DeleteDocument;

/** The operation failed, or its outcome is unknown. */
export interface RequestProblem {
  readonly type: 'problem';
  readonly code: string;
  readonly message: string;
  readonly effect: 'none' | 'unknown';
  /** Whether the gateway says that the same request may succeed later. */
  readonly retryable?: boolean | undefined;
  readonly node?: string | undefined;
  readonly latencyMs: number;
}

/** Operation on a key. */
export type Operation = 'put' | 'get' | 'delete';

/** Request for a key. */
export interface KeyValueRequest {
  readonly operation: Operation;
  readonly key: string;
  /** Value of a put. */
  readonly value?: string;
  /** Consistency of a get. Default `linearizable`. */
  readonly consistency?: 'linearizable' | 'stale';
}

/** The token of the etcd user who has logged in. It is sent with every request. */
export const credentials: { token: string | undefined } = { token: undefined };

const requestTimeoutMs = 10_000;
/** The gateway accepts 16 KiB of URL and headers together. These limits leave room for the rest. */
const urlLengthMax = 15_000;
const encodedKeyLengthMax = 14_000;
/** Browsers keep requests alive only while their bodies have at most 64 KiB together. */
const keptAliveLengthMax = 1000;
const methods = { put: 'PUT', get: 'GET', delete: 'DELETE' } as const;

/** Puts, gets or deletes a key. */
export async function requestKey(request: KeyValueRequest): Promise<KeyValueResult> {
  const { operation, key, consistency } = request;
  const problem = problemOfKey(key);
  if (problem !== undefined) return problem;
  const path = encodeKey(key);
  const query = operation === 'get' && consistency === 'stale' ? '?consistency=stale' : '';
  const written = operation === 'put' ? (request.value ?? '') : undefined;
  const sent = await send<Partial<KeyDocument>>(`v1/kv/${path}${query}`, {
    method: methods[operation],
    body: written ?? null,
    // Lets the request finish when the page is left. Otherwise the diagnosis would report a client that gave up.
    keepalive: (written ?? '').length <= keptAliveLengthMax,
  });
  if (sent.type === 'problem')
    return sent.code === 'KEY_NOT_FOUND' ? { ...sent, type: 'missing', operation, key } : sent;
  const { body, node, latencyMs } = sent;
  const value = written ?? body.value ?? `base64 ${body.valueBase64}`;
  return { ...body, type: 'done', operation, key, value, node, latencyMs };
}

interface SuccessfulResponse<Document> {
  readonly type: 'response';
  readonly body: Document;
  readonly node: string | undefined;
  readonly latencyMs: number;
}

/** Sends a request, and returns the JSON response or the problem. */
export async function send<Document>(
  url: string,
  init: RequestInit = {},
  timeoutMs = requestTimeoutMs,
): Promise<SuccessfulResponse<Document> | RequestProblem> {
  const tooLong = problemOfLength(url.length, urlLengthMax);
  if (tooLong !== undefined) return tooLong;
  const startedMs = performance.now();
  // `effect` says whether a failed request may have changed anything. An error response can override this default.
  const effect = (init.method ?? 'GET') === 'GET' ? 'none' : 'unknown';
  try {
    const response = await fetchAsUser(url, { ...init, signal: AbortSignal.timeout(timeoutMs) });
    const node = response.headers.get('synod-node') ?? undefined;
    const result = response.ok
      ? ({ type: 'response', body: await response.json() } as const)
      : ({ type: 'problem', effect, ...(await errorOf(response)) } as const);
    return { ...result, node, latencyMs: performance.now() - startedMs };
  } catch (error) {
    const [code, message] =
      error instanceof DOMException && error.name === 'TimeoutError'
        ? ['TIMED_OUT', `The gateway did not respond within ${timeoutMs / 1000} seconds.`]
        : ['GATEWAY_UNREACHABLE', 'The gateway sent no valid response. Check whether it is still running.'];
    return { type: 'problem', code, message, effect, latencyMs: performance.now() - startedMs };
  }
}

/** Calls `fetch` with the token of the user who has logged in. */
export function fetchAsUser(url: string, init: RequestInit): Promise<Response> {
  const { token } = credentials;
  return fetch(url, {
    ...init,
    cache: 'no-store',
    headers: token === undefined ? {} : { 'grpc-metadata-token': token },
  });
}

/** Reads the error of a response. Errors of etcd's API or a proxy have no Synod code, and get one like `HTTP_502`. */
export async function errorOf(response: Response): Promise<Pick<RequestProblem, 'code' | 'message'>> {
  const body: Partial<ErrorDocument & { message: string }> | undefined = await response
    .json()
    .catch(() => undefined);
  if (body?.error?.code !== undefined) return body.error;
  return {
    code: `HTTP_${response.status}`,
    message: body?.message ?? `The gateway responded with status ${response.status}.`,
  };
}

/**
 * Encodes a key or a prefix for the path or the query of a URL. All requests use it, so that a key which fits into one
 * fits into all. It encodes apostrophes, because the browser would do that in a query.
 */
export function encodeKey(key: string): string {
  return encodeURIComponent(key.toWellFormed()).replaceAll("'", '%27');
}

/** Returns why the page cannot send a key in a URL; `undefined` if it can. */
export function problemOfKey(key: string): RequestProblem | undefined {
  if (key === '') return refusal('INVALID_ARGUMENT', 'The key is empty: enter at least one character.');
  // Browsers resolve the segments `.` and `..` even when they are percent-encoded. Half a surrogate pair has no encoding.
  if (key === '.' || key === '..' || /\p{Cs}/u.test(key))
    return refusal(
      'INVALID_ARGUMENT',
      'A browser cannot send this key in a URL: use another key, or synod put.',
    );
  return problemOfLength(encodeKey(key).length, encodedKeyLengthMax);
}

function problemOfLength(length: number, lengthMax: number): RequestProblem | undefined {
  if (length <= lengthMax) return undefined;
  return refusal(
    'KEY_TOO_LARGE',
    `The key is too long for this page: in a URL it takes ${formatCount(length)} characters, and at most ${formatCount(lengthMax)} fit. Use a shorter key, or a client of etcd's API.`,
  );
}

function refusal(code: string, message: string): RequestProblem {
  return { type: 'problem', code, message, effect: 'none', latencyMs: 0 };
}
