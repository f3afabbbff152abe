/** The response that the proxy sends to its client: that of a server, or its own for a failure. */
import type { Socket } from 'node:net';
import { BodyBuffer } from '../bodies/body-buffer.js';

/** Headers with names in lower case. A header with several lines, such as `Set-Cookie`, has an array. */
export type HeaderRecord = Record<string, string | string[]>;

/** A response whose body may still be arriving. */
export interface Answer {
  readonly status: number;
  readonly statusText: string;
  readonly headers: HeaderRecord;
  readonly body: BodyBuffer;
  /** The connection to the server, after the status 101. The body is then empty, and ends with that connection. */
  readonly socket?: Socket | undefined;
  /** Set in a response of the proxy itself. */
  readonly outcome?: (typeof ownStatuses)[keyof typeof ownStatuses][1];
}

/** The statuses of the proxy itself, with their text and the outcome for its report. */
const ownStatuses = {
  400: ['Bad Request', 'refused'],
  408: ['Request Timeout', 'abandoned'],
  415: ['Unsupported Media Type', 'refused'],
  499: ['Client Closed Request', 'abandoned'],
  501: ['Not Implemented', 'refused'],
  502: ['Bad Gateway', 'failed'],
  503: ['Service Unavailable', 'noServer'],
  504: ['Gateway Timeout', 'failed'],
} as const;

const ignore = () => {};

/**
 * Returns a response of the proxy itself. It names no server and no failure of one, which are not the client's business.
 *
 * @param reason - What is wrong with the client's request. It must not repeat any of that request.
 */
export function ownAnswer(status: keyof typeof ownStatuses, reason?: string): Answer {
  const [statusText, outcome] = ownStatuses[status];
  const bytes = new TextEncoder().encode(
    reason === undefined ? `${statusText}\n` : `${statusText}: ${reason}\n`,
  );
  const body = new BodyBuffer({ resume: ignore, cancel: ignore, stalled: ignore }, undefined);
  body.push(bytes);
  body.end();
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'content-length': String(bytes.length) };
  return { status, statusText, headers, body, outcome };
}

/** Adds a line of a header. */
export function addHeader(headers: HeaderRecord, lowerCaseName: string, value: string): void {
  const earlier = Object.hasOwn(headers, lowerCaseName) ? headers[lowerCaseName] : undefined;
  headers[lowerCaseName] = earlier === undefined ? value : [earlier, value].flat();
}

/** Returns headers as a list of names and values, with an entry for each line. */
export function linesOf(
  headers: Readonly<Record<string, string | string[] | undefined>>,
): [string, string][] {
  return Object.entries(headers).flatMap(([name, value = []]) =>
    [value].flat().map((each): [string, string] => [name, each]),
  );
}

/** Returns whether a response has no body, whatever its `Content-Length` says (RFC 9112 §6.3). */
export function isBodiless(method: string, status: number): boolean {
  return method === 'HEAD' || status === 204 || status === 304;
}
