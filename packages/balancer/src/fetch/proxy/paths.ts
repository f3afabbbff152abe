/** The path of a request on its way to a server, and that of a redirect on its way back. */
import type { ServerEndpoint } from '../servers/server.js';

/**
 * Matches a target that a server or `fetch` may turn into another path than the one that the application has checked: a
 * whole URL, or one with a fragment, a backslash or a dot segment.
 */
const ambiguousTarget = /^[^/?]|#|^[^?]*(\\|\/(\.|%2e){1,2}([/?]|$))/i;
/** Matches a `..` that is a segment only for some servers: nginx decodes `%2F` first, and Tomcat drops what follows `;`. */
const hiddenParent = /^[^?]*(\/|%2f|%5c)(\.|%2e){2}([/?;]|%2f|%5c|%3b|$)/i;

/**
 * Returns path and query for a server; `undefined` if they are not safe. A path is never resolved, because the server
 * would then get one that the application has not checked.
 *
 * @param target - The target of the client's request.
 * @param given - The option `path`.
 */
export function forwardedPath(target: string, given: string | undefined): string | undefined {
  const path = given === undefined ? target : pathOfOption(given);
  return ambiguousTarget.test(path) || hiddenParent.test(path) ? undefined : path;
}

/** The option may lack its first slash. But it may also be a client's whole URL or `*`, which must not become a path. */
function pathOfOption(given: string): string {
  const path = /^([/?*]|$|[a-z][a-z\d+.-]*:)/i.test(given) ? given : `/${given}`;
  return path.toWellFormed().replace(/[^!-~]+/g, encodeURIComponent);
}

/**
 * Turns a `Location` at or below a server's own address into a path, which the client resolves against the front's
 * address. Returns any other one unchanged.
 */
export function locationAtFront(location: string, { origin, prefix }: ServerEndpoint): string {
  const [, rest] = /^https?:\/\/[^/\\?#@]+([/?#].*|)$/i.exec(location) ?? [];
  const url = rest === undefined ? null : URL.parse(location);
  if (rest === undefined || url?.origin !== origin) return location;
  // The text is what the client gets, and `pathname` is what it means once its dot segments are resolved.
  const isBelow = (path: string) => path.startsWith(prefix) && /^([/?#]|$)/.test(path.slice(prefix.length));
  if (!isBelow(rest) || !isBelow(url.pathname)) return location;
  const path = rest.slice(prefix.length).replace(/^\/?/, '/');
  // A client would take what follows two slashes for a host.
  return /^\/\s*[/\\]/.test(path) ? `/.${path}` : path;
}
