/** Recognizes requests whose client could not tell a complete response from a cut one. */
import type { IncomingMessage } from 'node:http';

/** Whether a response of unknown length to this request would look complete if its connection closed early. */
export function hidesCutBody({ method, httpVersion }: IncomingMessage): boolean {
  return method !== 'HEAD' && Number(httpVersion) < 1.1;
}
