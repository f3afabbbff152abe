/** The response that the proxy sends to its client: that of a server, or its own for a failure. */
import { BodyBuffer } from '../bodies/body-buffer.js';

/** Headers with names in lower case. A header with several lines, such as `Set-Cookie`, has an array. */
export type HeaderRecord = Record<string, string | string[]>;

/** A response whose body may still be arriving. */
export interface Answer {
  readonly status: number;
  readonly statusText: string;
  readonly headers: HeaderRecord;
  readonly body: BodyBuffer;
}

const texts = {
  400: 'Bad Request',
  499: 'Client Closed Request',
  501: 'Not Implemented',
  502: 'Bad Gateway',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
};

const ignore = () => {};

/** Returns a response of the proxy itself. It names no server and no cause, which are not the client's business. */
export function ownAnswer(status: keyof typeof texts): Answer {
  const statusText = texts[status];
  const bytes = new TextEncoder().encode(`${statusText}\n`);
  const body = new BodyBuffer({ resume: ignore, cancel: ignore, stalled: ignore }, undefined);
  body.push(bytes);
  body.end();
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'content-length': String(bytes.length) };
  return { status, statusText, headers, body };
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
