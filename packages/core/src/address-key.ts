/** Decides which IP addresses count as the same client in per-address limits. */

/**
 * Returns the key under which a limit counts an IP address. For IPv6 this is the /64 prefix, because a host usually
 * controls the whole prefix (RFC 4291 §2.5.1).
 *
 * @param address - The `remoteAddress` of a socket. Sockets without one share a key.
 */
export function addressKey(address = ''): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  if (!address.includes(':')) return address;
  const [head = '', tail] = address.split('%')[0]?.split('::') ?? [];
  const before = head === '' ? [] : head.split(':');
  const after = tail === undefined || tail === '' ? [] : tail.split(':');
  const groups =
    tail === undefined ? before : [...before, ...Array(8 - before.length - after.length).fill('0'), ...after];
  return groups.slice(0, 4).join(':');
}
