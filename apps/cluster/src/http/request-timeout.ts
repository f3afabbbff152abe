/** Reads the client's timeout from the header `Synod-Timeout-Ms`. */
import { parseInteger } from '@synod/core';
import type { HttpRequest } from './http-request.js';

const timeoutMsDefault = 5_000;
const timeoutMsMax = 60_000;

/**
 * Returns the remaining timeout of a request in milliseconds. Default 5000.
 *
 * @param request - The request.
 * @throws InvalidArgumentError when the header is not an integer from 1 to 60000.
 */
export function readTimeoutMs(request: HttpRequest): number {
  const header = request.header('synod-timeout-ms');
  const timeoutMs =
    header === undefined
      ? timeoutMsDefault
      : parseInteger(Number(header), 'Synod-Timeout-Ms', 1, timeoutMsMax);
  return Math.max(1, timeoutMs - request.waitedMs);
}
