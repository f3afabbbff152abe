/** URLs and ids of members in etcd's form, and their conversion to the addresses and ids of nodes. */
import { createHash } from 'node:crypto';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { hideCredentials } from '@synod/core/toolkit';

/** A URL in the form that etcd's flags and membership API accept. */
export interface EtcdUrl {
  /** Host name or address, without brackets. */
  readonly host: string;
  /** TCP port. */
  readonly port: number;
  /** Whether the scheme has TLS. */
  readonly isSecure: boolean;
  /** Path of the socket, for the schemes `unix` and `unixs`. */
  readonly path?: string;
}

/**
 * Parses `http(s)://HOST:PORT` or `unix(s)://PATH`.
 *
 * @param subject - Name of the value, for the error.
 * @throws InvalidArgumentError when `text` has neither format.
 */
export function parseEtcdUrl(text: string, subject = 'a peer URL'): EtcdUrl {
  const [, scheme, secure, rest = ''] = /^(http|unix)(s?):\/\/(\S{1,300})$/.exec(text) ?? [];
  const isSecure = secure === 's';
  if (scheme === 'unix') return { isSecure, host: 'localhost', port: 0, path: rest };
  const [, ipv6, host = ipv6, port] = /^(?:\[(.+)\]|([\w.-]+)):(\d+)$/.exec(rest) ?? [];
  if (host !== undefined && URL.canParse(text)) return { isSecure, host, port: Number(port) };
  throw new InvalidArgumentError(
    `${subject} contains ${JSON.stringify(hideCredentials(text))}: it must be http://HOST:PORT, https://HOST:PORT or unix://PATH`,
  );
}

/**
 * Returns a member's transport address, which is derived from its first peer URL.
 *
 * @param isSecure - Whether this node uses TLS between nodes. An `http` URL does not turn TLS off.
 * @throws InvalidArgumentError when there is no URL, or one is malformed.
 */
export function transportAddressOf(peerURLs: readonly string[], isSecure: boolean): string {
  const [first] = peerURLs.map((url) => parseEtcdUrl(url));
  if (first === undefined) throw new InvalidArgumentError('a member needs a peer URL');
  const host = first.host.includes(':') ? `[${first.host}]` : first.host;
  return `${isSecure ? 'wss' : 'ws'}://${host}:${first.port}`;
}

/**
 * Returns the id that etcd gives a founding member, as 16 hexadecimal digits.
 *
 * @param token - Value of `--initial-cluster-token`.
 */
export function deriveNodeId(peerURLs: readonly string[], token: string): NodeId {
  return shortHash([...peerURLs].sort().join('') + token);
}

/**
 * Returns the id that etcd gives a cluster, as 16 hexadecimal digits.
 *
 * @param founders - Ids from {@link deriveNodeId}.
 */
export function deriveClusterName(founders: readonly NodeId[]): string {
  return shortHash(Buffer.from([...founders].sort().join(''), 'hex'));
}

/**
 * Returns the 64-bit id that etcd's clients see.
 *
 * @param name - Id of a node or name of a cluster. A name that consists of 16 hexadecimal digits is read as the id;
 * other names are hashed.
 */
export function numericIdOf(name: string): bigint {
  return BigInt(`0x${/^[0-9a-f]{16}$/.test(name) ? name : shortHash(name)}`);
}

/** Returns the node whose member id etcd's clients see as `memberId`. */
export function nodeIdOf(memberId: bigint): NodeId {
  return memberId.toString(16).padStart(16, '0');
}

function shortHash(data: string | Uint8Array): string {
  return createHash('sha1').update(data).digest('hex').slice(0, 16);
}
