/** The headers that concern only one connection, which a proxy must not pass on (RFC 9110 §7.6.1, §11.7). */
import { parseObject } from '@synod/core/toolkit';

/** The names that are hop-by-hop in every message. */
export const hopByHop: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authentication-info',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

/**
 * Returns a copy of headers without the hop-by-hop ones, such as `Keep-Alive`, and without those that `Connection` names.
 *
 * @param headers - Headers of a request or response, with names in lower case, as Node.js gives them.
 */
export function withoutHopByHop<Value>(headers: Readonly<Record<string, Value>>): Record<string, Value> {
  const names = hopByHopNames(parseObject(headers, 'headers'));
  const kept: Record<string, Value> = {};
  for (const name in headers)
    if (!names.has(name) && name !== '__proto__') kept[name] = headers[name] as Value;
  return kept;
}

/** Returns the names of the headers that are hop-by-hop in a message with these headers. */
function hopByHopNames({
  connection = 'keep-alive',
}: Readonly<Record<string, unknown>>): ReadonlySet<string> {
  if (connection === 'keep-alive') return hopByHop;
  const named = String(connection).toLowerCase().split(',');
  return new Set([...hopByHop, ...named.map((name) => name.trim())]);
}

/** Returns whether a message has a transfer coding other than `chunked`. Its body is wrong without that header. */
export function hasUnknownCoding(headers: Readonly<Record<string, unknown>>): boolean {
  const coding = headers['transfer-encoding'];
  return coding !== undefined && String(coding).toLowerCase() !== 'chunked';
}
