/**
 * Protects a local gateway from requests sent by web pages of other origins. A page can make a visitor's browser send
 * requests to 127.0.0.1. Such requests are detected by their `Origin` header. With DNS rebinding, the page's own host
 * name resolves to this machine; those requests are detected by their `Host` header.
 */

import { RestError } from '../rest/rest-errors.js';
import type { HttpRequest } from './http-request.js';

/**
 * Refuses a write that was sent by a web page of another origin.
 *
 * @param request - The request.
 * @throws {@link RestError} `ORIGIN_REFUSED`.
 */
export function checkOrigin(request: HttpRequest): void {
  const origin = request.header('origin');
  if (origin === undefined) return;
  const host = request.header('host') ?? '';
  if (origin === `http://${host}` || origin === `https://${host}`) return;
  throw new RestError({
    code: 'ORIGIN_REFUSED',
    message: `writes from the origin ${origin.slice(0, 100)} are refused: only pages served by this gateway may write`,
  });
}

/**
 * Refuses a request whose `Host` header is not a name of this gateway.
 *
 * @param request - The request.
 * @param boundHost - Host that the gateway is bound to.
 * @throws {@link RestError} `HOST_REFUSED`.
 */
export function checkHost(request: HttpRequest, boundHost: string): void {
  const host = hostNameOf(request);
  if (isAddress(host) || host === 'localhost' || host === boundHost.toLowerCase()) return;
  throw new RestError({
    code: 'HOST_REFUSED',
    message: `while fault injection is enabled, this gateway accepts writes only with the host name localhost, ${boundHost} or an IP address: use one of these`,
  });
}

/**
 * Refuses a request whose `Host` header is not listed.
 *
 * @param request - The request.
 * @param hosts - The allowed host names.
 * @throws {@link RestError} `HOST_REFUSED`.
 */
export function checkListedHost(request: HttpRequest, hosts: readonly string[]): void {
  const host = hostNameOf(request);
  if (hosts.some((each) => each.toLowerCase() === host)) return;
  const message = `the host name ${host.slice(0, 100)} is refused: use TLS, or add it to --host-whitelist`;
  throw new RestError({ code: 'HOST_REFUSED', status: 421, message });
}

function hostNameOf(request: HttpRequest): string {
  return (request.header('host') ?? '')
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase();
}

/** Returns whether a host is an IP address. IP addresses are safe from DNS rebinding, which needs a host name. */
function isAddress(host: string): boolean {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(host) || /^[0-9a-f:.]*:[0-9a-f:.]*$/.test(host);
}
