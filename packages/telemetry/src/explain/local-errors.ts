/** Recognizes errors of `connect` whose cause is on the connecting machine, and not at the peer or in the network. */
import type { NodeId } from '@synod/core';

/** For each kind of error: its codes, what they mean, and what to do. */
const kinds: readonly (readonly [codes: RegExp, reason: string, next: string])[] = [
  [
    /^EADDR(NOTAVAIL|INUSE)$/,
    'has no free local port or no usable local address',
    'look for a program that opens very many connections, and check the range of ephemeral ports and the IP addresses.',
  ],
  [
    /^E(MFILE|NFILE|NOBUFS|NOMEM|AGAIN)$/,
    'lacks file descriptors or memory for sockets',
    'look for a leak, or raise the limits of open files and memory.',
  ],
  [
    /^EPERM$/,
    'is denied the permission by its operating system',
    'check the security policy, the routes and the firewall rules for outgoing connections.',
  ],
  [
    /^EACCES$/,
    'is denied the permission by its operating system or by an IPv6 firewall',
    'check the security policy, the routes and the firewall. With IPv6, check the firewall of the peer too.',
  ],
];

/**
 * Explains why `from` cannot connect. Returns `undefined` unless the cause is local.
 *
 * @param error - A code, or a text that contains the message of Node.js, such as `connect EPERM 10.0.0.2:7001`.
 */
export function localCauseOf(from: NodeId, error = ''): { reason: string; next: string } | undefined {
  const code = /(?:^|\b(?:connect|getaddrinfo) )(E[A-Z]+)\b/.exec(error)?.[1] ?? '';
  const [, reason, next] = kinds.find(([codes]) => codes.test(code)) ?? [];
  return reason === undefined
    ? undefined
    : { reason: `${from} ${reason} (${code})`, next: `On ${from}, ${next}` };
}
