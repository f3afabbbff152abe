/** TLS and token options of the command line. */
import { InvalidArgumentError } from '@synod/core';
import type { ClientPortSecurity } from '@synod/etcd-server/http';
import type { FileSource, TlsMaterial } from '@synod/node/internal';
import { isLoopback } from '@synod/node/system';
import { readSecurityFile, readTlsFiles, readTokens } from './security-files.js';

/** The options that name certificates and tokens. `cert`, `key` and `tokenFile` are those of a client or a client port. */
export const securityFileFlags = [
  ...(['peerCert', 'peerKey', 'peerCa', 'peerTokenFile', 'clientCa'] as const),
  ...(['cacert', 'cert', 'key', 'tokenFile'] as const),
];

/** TLS and token options, as parsed from the command line. */
export interface SecurityFlags
  extends Partial<Record<(typeof securityFileFlags)[number], string | undefined>> {
  readonly insecureAllowAnyPeer?: boolean;
  readonly insecureAllowAnyClient?: boolean;
}

/**
 * TLS and token settings for connections between nodes. Outgoing connections use the first token. With a `policy`, a
 * peer's certificate must name the peer's host instead of its node id.
 */
export interface PeerSecurity extends Omit<ClientPortSecurity, 'hosts'> {
  /** Whether to skip certificate verification. Set when each node has generated its own certificate. */
  readonly isUnverified?: boolean;
  /** Whether other machines may connect without a token or certificate. */
  readonly allowsAnyPeer?: boolean;
}

/** TLS and token settings of a client. The authorities in `ca` are trusted instead of the system's. */
export interface ClientSecurity extends Partial<Omit<TlsMaterial, 'source'>> {
  readonly token?: string | undefined;
  readonly source?: FileSource<ClientSecurity>;
}

/**
 * Validates the options for connections between nodes and reads their files.
 *
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readPeerSecurity(flags: SecurityFlags): PeerSecurity {
  const { peerCert: cert, peerKey: key, peerCa: ca, peerTokenFile } = flags;
  const tokens = peerTokenFile === undefined ? undefined : readTokens(peerTokenFile, '--peer-token-file');
  if ([key, ca].some((file) => (file === undefined) !== (cert === undefined)))
    throw new InvalidArgumentError(
      '--peer-cert, --peer-key and --peer-ca must be used together: set all three or none',
    );
  const tls = readTlsFiles({ cert, key, ca }, ['--peer-cert', '--peer-key', '--peer-ca']);
  return { tokens, tls, ...(flags.insecureAllowAnyPeer && { allowsAnyPeer: true }) };
}

/**
 * Validates the options for a client port, and reads the files that they name.
 *
 * @throws {@link InvalidArgumentError} naming the first invalid option, or when other machines could use the port without
 * credentials.
 */
export function readClientPortSecurity(flags: SecurityFlags, host: string): ClientPortSecurity {
  const { cert, key, clientCa, tokenFile, insecureAllowAnyClient = false } = flags;
  if (!isLoopback(host) && tokenFile === undefined && clientCa === undefined && !insecureAllowAnyClient)
    throw new InvalidArgumentError(
      `other machines can reach the client port at ${host}, so anyone could read and change all data and remove all members: ` +
        'add --token-file or --client-ca. On a network that you trust completely, add --insecure-allow-any-client',
    );
  const tokens = tokenFile === undefined ? undefined : readTokens(tokenFile, '--token-file');
  const tls = readTlsFiles({ cert, key, ca: clientCa }, ['--cert', '--key', '--client-ca']);
  if (tls !== undefined || clientCa === undefined) return { tokens, tls };
  throw new InvalidArgumentError(
    '--client-ca needs --cert and --key: clients can present a certificate only over TLS',
  );
}

/**
 * Validates the options of a client and reads their files.
 *
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readClientSecurity(flags: SecurityFlags): ClientSecurity {
  const { cacert, cert, key, tokenFile } = flags;
  const own = readTlsFiles({ cert, key }, ['--cert', '--key']);
  const files = [cacert, cert, key, tokenFile].filter((file) => file !== undefined);
  return {
    ...own,
    ...(files.length > 0 && { source: { files, read: () => readClientSecurity(flags) } }),
    ...(cacert !== undefined && { ca: readSecurityFile(cacert, '--cacert') }),
    token: tokenFile === undefined ? undefined : readTokens(tokenFile, '--token-file')[0],
  };
}
