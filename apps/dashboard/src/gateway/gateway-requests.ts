/**
 * Functions that send requests to the gateway. They never reject: every problem is returned as a value that says
 * whether the operation may have taken effect and what to do next.
 */
import { count, flag, type JsonRecord, parseJson, record, text } from './untrusted.js';

/** Result of a request for a key. */
export type KeyValueResult = KeyValueSuccess | KeyMissing | RequestProblem;

/** The operation succeeded. */
export interface KeyValueSuccess {
  readonly type: 'done';
  readonly operation: Operation;
  readonly key: string;
  /** Value that was written or read. */
  readonly value: string | undefined;
  /** Revision of the store at that moment. */
  readonly revision: number | undefined;
  /** Revision of the last change of the key. Only for reads. */
  readonly modRevision: number | undefined;
  /** Number of keys that a delete removed. */
  readonly deleted: number | undefined;
  readonly node: string | undefined;
  readonly latencyMs: number;
}

/** The key does not exist. This is a result, not an error. */
export interface KeyMissing {
  readonly type: 'missing';
  readonly key: string;
  readonly node: string | undefined;
  readonly latencyMs: number;
}

/** The operation failed, or its outcome is unknown. */
export interface RequestProblem {
  readonly type: 'problem';
  readonly code: string;
  readonly message: string;
  readonly effect: 'none' | 'unknown';
  /** Advice to the user. */
  readonly advice: string;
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

const requestTimeoutMs = 10_000;
const methods = { put: 'PUT', get: 'GET', delete: 'DELETE' } as const;

const tryAgain = 'Try again in a moment.';
const readToSee = 'Read the key to see whether the request took effect.';
const adviceByCode: Readonly<Record<string, string>> = {
  NO_LEADER:
    'An election is in progress, or too few nodes are running to elect a leader. Try again in a second, or restart a node.',
  NO_HEALTHY_NODE: 'Restart a node, or wait until one is reachable again.',
  NODE_UNREACHABLE: 'Restart the node, or wait until it is reachable again.',
  NOT_LEADER: 'The leader has just changed. Try again.',
  OVERLOADED: 'Too many requests are waiting. Try again in a moment.',
  TOO_LARGE: 'Use a shorter key or a smaller value.',
  BODY_TOO_LARGE: 'Use a smaller value.',
  GATEWAY_UNREACHABLE: 'Check whether the gateway is still running.',
};

/** Puts, gets or deletes a key. */
export async function requestKey(request: KeyValueRequest): Promise<KeyValueResult> {
  const path = keyPath(request.key);
  if (path === undefined) return unaddressableKey(request.key);
  const stale = request.operation === 'get' && request.consistency === 'stale';
  const sent = await send(`v1/kv/${path}${stale ? '?consistency=stale' : ''}`, {
    method: methods[request.operation],
    ...(request.operation === 'put' ? { body: request.value ?? '' } : {}),
  });
  if (sent.type === 'problem') {
    return sent.code === 'KEY_NOT_FOUND'
      ? { ...sent, type: 'missing', key: request.key, node: sent.node }
      : sent;
  }
  const { body, node, latencyMs } = sent;
  return {
    type: 'done',
    operation: request.operation,
    key: request.key,
    value: request.operation === 'put' ? (request.value ?? '') : valueIn(body),
    revision: count(body, 'revision'),
    modRevision: count(body, 'modRevision'),
    deleted: count(body, 'deleted'),
    node,
    latencyMs,
  };
}

/** Kills or restarts a node. Returns `undefined` when the gateway has accepted the request, otherwise the error. */
export async function requestFault(node: string, fault: 'kill' | 'restart'): Promise<string | undefined> {
  const sent = await send(`v1/faults/${encodeURIComponent(node)}/${fault}`, { method: 'POST' });
  return sent.type === 'problem' ? `${sent.code}: ${sent.message}` : undefined;
}

/** Changes the load balancing strategy for reads. Returns `undefined` on success, otherwise the error. */
export async function chooseStrategy(strategy: string): Promise<string | undefined> {
  const sent = await send('v1/balancer', { method: 'POST', body: JSON.stringify({ strategy }) });
  return sent.type === 'problem' ? `${sent.code}: ${sent.message}` : undefined;
}

interface SuccessfulResponse {
  readonly type: 'response';
  readonly body: JsonRecord;
  readonly node: string | undefined;
  readonly latencyMs: number;
}

/** Sends a request, and returns the JSON response or the problem. */
export async function send(
  url: string,
  init: RequestInit,
): Promise<SuccessfulResponse | (RequestProblem & { node?: string })> {
  const startedMs = performance.now();
  const latencyMs = () => performance.now() - startedMs;
  try {
    const response = await fetch(url, {
      ...init,
      cache: 'no-store',
      headers: { accept: 'application/json' },
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    const body = record(parseJson(await response.text()));
    const node = response.headers.get('synod-node') ?? (body && text(body, 'node', 60));
    if (!response.ok)
      return {
        ...problemOf(response.status, body, init.method),
        latencyMs: latencyMs(),
        ...(node ? { node } : {}),
      };
    return { type: 'response', body: body ?? {}, node, latencyMs: latencyMs() };
  } catch (error) {
    return { ...connectionProblem(error, init.method), latencyMs: latencyMs() };
  }
}

function problemOf(status: number, body: JsonRecord | undefined, method: string | undefined): RequestProblem {
  const error = body && record(body.error);
  const code = (error && text(error, 'code', 60)) ?? `HTTP_${status}`;
  const reported = error && text(error, 'effect');
  // If the error does not state its effect, assume `none` only for a read or a client error (4xx).
  const effect =
    reported === 'none' || reported === 'unknown'
      ? reported
      : method === 'GET' || status < 500
        ? 'none'
        : 'unknown';
  return {
    type: 'problem',
    code,
    message: (error && text(error, 'message')) ?? `The gateway responded with status ${status}.`,
    effect,
    advice: adviceFor(code, effect, error !== undefined && flag(error, 'retryable') === true),
    latencyMs: 0,
  };
}

function connectionProblem(error: unknown, method: string | undefined): RequestProblem {
  const timedOut = error instanceof DOMException && error.name === 'TimeoutError';
  const effect = method === 'GET' ? 'none' : 'unknown';
  const code = timedOut ? 'TIMEOUT' : 'GATEWAY_UNREACHABLE';
  const message = timedOut
    ? `No response within ${requestTimeoutMs / 1000} seconds.`
    : 'The connection to the gateway failed.';
  return { type: 'problem', code, message, effect, advice: adviceFor(code, effect, true), latencyMs: 0 };
}

function adviceFor(code: string, effect: 'none' | 'unknown', retryable: boolean): string {
  if (effect === 'unknown' && code !== 'GATEWAY_UNREACHABLE') return readToSee;
  return adviceByCode[code] ?? (retryable ? tryAgain : 'Change the request before you try again.');
}

// Encodes a key for a URL. Returns `undefined` for `.` and `..`, because browsers resolve these path segments before
// they send a request, even when they are percent-encoded.
function keyPath(key: string): string | undefined {
  if (key === '' || key === '.' || key === '..') return undefined;
  try {
    return encodeURIComponent(key);
  } catch {
    return undefined;
  }
}

function unaddressableKey(key: string): RequestProblem {
  const message = key === '' ? 'The key is empty.' : 'A browser cannot send this key in a URL.';
  const advice =
    key === ''
      ? 'Enter a key with at least one character.'
      : 'Use another key, or the command line: synod put.';
  return { type: 'problem', code: 'INVALID_ARGUMENT', message, effect: 'none', advice, latencyMs: 0 };
}

function valueIn(body: JsonRecord): string | undefined {
  const value = body.value;
  if (typeof value === 'string') return value;
  const bytes = text(body, 'valueBase64', 100_000);
  return bytes === undefined ? undefined : `base64 ${bytes}`;
}
