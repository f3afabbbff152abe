/**
 * Errors of the REST interface. Every failure becomes a JSON document with a code, a message that says what to do, and
 * whether the operation may have taken effect. Status codes follow RFC 9110.
 */

import type { IncomingMessage } from 'node:http';
import { isSynodError, SynodError, type SynodErrorInit } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import type { ErrorDocument } from '@synod/telemetry';

/** An error with its HTTP status. */
export class RestError extends SynodError {
  readonly status: number;

  /** @param init - Without a status, the error gets the status for its code. */
  constructor(init: SynodErrorInit & { readonly status?: number }) {
    super(init);
    const [status = 500] = Object.entries(codesByStatus).find(([, codes]) => codes.includes(init.code)) ?? [];
    this.status = init.status ?? Number(status);
  }
}

/** Error codes by HTTP status. All other codes are internal errors with status 500. */
const codesByStatus: Readonly<Record<number, readonly string[]>> = {
  400: [
    'INVALID_ARGUMENT',
    'DECODE_FAILED',
    'MALFORMED_REQUEST',
    'MALFORMED_JSON',
    'KEY_EMPTY',
    'FUTURE_REVISION',
  ],
  401: ['UNAUTHORIZED', 'LOGIN_REQUIRED'],
  403: ['FAULTS_DISABLED', 'ORIGIN_REFUSED', 'HOST_REFUSED'],
  404: ['KEY_NOT_FOUND', 'ROUTE_NOT_FOUND', 'NODE_NOT_FOUND', 'NO_RECORDING'],
  405: ['METHOD_NOT_ALLOWED'],
  408: ['REQUEST_TIMEOUT'],
  409: ['NODE_NEEDED', 'PROCESS_STATE', 'CONFLICT', 'INCARNATION_LOST'],
  410: ['COMPACTED'],
  413: ['BODY_TOO_LARGE', 'TOO_LARGE', 'REQUEST_TOO_LARGE'],
  429: ['OVERLOADED', 'TOO_MANY_STREAMS'],
  431: ['HEADERS_TOO_LARGE'],
  501: ['UNSUPPORTED'],
  503: [
    'NOT_LEADER',
    'NO_LEADER',
    'NO_HEALTHY_NODE',
    'STARTING',
    'NOT_ADMITTED',
    'CLOSED',
    'SUPERSEDED',
    'ABORTED',
    'REPLICA_FAILED',
    'STORAGE_CLOSED',
    'STORAGE_FULL',
    'STATE_DIVERGED',
    'STATE_DISPUTED',
    'CORRUPT',
    'FROZEN',
    'NOT_READY',
  ],
  504: ['TIMED_OUT', 'OUTCOME_UNKNOWN', 'NODE_UNREACHABLE'],
  505: ['HTTP_VERSION_REFUSED'],
  507: ['NO_SPACE'],
};

/**
 * Errors that are permanent for callers in the same process, because a closed or failed node stays closed. A client
 * of the REST interface can retry on another node, or on this one after a restart.
 */
const finalHereOnly: readonly string[] = ['CLOSED', 'REPLICA_FAILED', 'STORAGE_CLOSED'];

/** Converts any caught value to a {@link RestError}. */
export function restErrorOf(error: unknown): RestError {
  if (error instanceof RestError) return error;
  if (!isSynodError(error)) {
    const message = describeThrown(error);
    return new RestError({ code: 'INTERNAL', message, effect: 'unknown', cause: error });
  }
  return new RestError({
    code: error.code,
    message: error.message,
    effect: error.effect,
    retryable: error.retryable || (error.effect === 'none' && finalHereOnly.includes(error.code)),
    cause: error,
  });
}

/**
 * Like {@link restErrorOf}, for a node embedded in an application. Such a node lacks some routes. If the `synod` CLI
 * requests one of them, the error explains why it is missing. The CLI is recognized by its `Synod-Timeout-Ms` header.
 */
export function applicationErrorOf(error: unknown, { headers, url = '' }: IncomingMessage): RestError {
  const refused = restErrorOf(error);
  if (refused.code !== 'ROUTE_NOT_FOUND' || !('synod-timeout-ms' in headers)) return refused;
  if (!/\/v1\/(kv|log-level|faults)\b/.test(url)) return refused;
  const message = url.includes('/v1/kv')
    ? 'this node runs a machine: only the key-value store has keys'
    : 'this node is embedded in an application, so it has no log level and no fault injection';
  return new RestError({ code: 'UNSUPPORTED', message });
}

/** Returns the error for a request that needs the node before it is open. */
export function startingError(id: string): RestError {
  return new RestError({ code: 'STARTING', message: `node ${id} is starting`, retryable: true });
}

/** Converts an error to its JSON document. */
export function errorDocument(error: RestError): ErrorDocument {
  const { code, message, effect, retryable } = error;
  return { error: { code, message, effect, retryable } };
}

/** Parses an {@link ErrorDocument} that was received. Returns `undefined` when the text is not such a document. */
export function readErrorDocument(status: number, text: string): RestError | undefined {
  const error = fieldOf(parseJson(text), 'error');
  const code = fieldOf(error, 'code');
  const message = fieldOf(error, 'message');
  if (typeof code !== 'string' || typeof message !== 'string') return undefined;
  return new RestError({
    status,
    code,
    message,
    // Everything except an explicit `none` is treated as unknown, because a wrong `none` could make a client write
    // twice.
    effect: fieldOf(error, 'effect') === 'none' ? 'none' : 'unknown',
    retryable: fieldOf(error, 'retryable') === true,
  });
}

/**
 * Parses JSON from an untrusted source.
 *
 * @returns The value, or `undefined` when the text is not valid JSON.
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Reads a field of a value of unknown type.
 *
 * @returns The field's value, or `undefined` when there is none.
 */
export function fieldOf(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return undefined;
  return Reflect.get(value, name);
}
