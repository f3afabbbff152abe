/** TLS and token options of the command line. */
import type { ClientPortSecurity } from '@synod/etcd-server/internal/http';
import { type FileSource, readFiles, type TlsMaterial } from '@synod/node/internal';
import { readSecurityFile, readTlsFiles, readTokens } from './security-files.js';

/**
 * The options that name certificate and token files. `cert`, `key` and `tokenFile` are a command's credentials when it
 * acts as a client. In a server command, they also secure the port on which the server accepts clients.
 */
export const securityFileFlags = [
  ...(['peerCert', 'peerKey', 'peerCa', 'peerTokenFile', 'clientCa'] as const),
  ...(['cacert', 'cert', 'key', 'tokenFile'] as const),
];

/** TLS and token options, as parsed from the command line. */
export type SecurityFlags = Partial<Record<(typeof securityFileFlags)[number], string | undefined>>;

/**
 * TLS and token settings for connections between nodes. Outgoing connections use the first token.
 */
export interface PeerSecurity extends Omit<ClientPortSecurity, 'hosts'> {
  /** Whether a peer's certificate must name its node id. If not, it must name the peer's host and satisfy `policy`. */
  readonly namesIds?: boolean;
  /** Whether to skip certificate verification. Set when each node has generated its own certificate. */
  readonly isUnverified?: boolean;
  /** Whether anyone may connect without a token or certificate. */
  readonly allowsAnyPeer?: boolean;
}

/** TLS and token settings of a client. The authorities in `ca` are trusted instead of the system's. */
export interface ClientSecurity extends Partial<Omit<TlsMaterial, 'source'>> {
  readonly token?: string | undefined;
  readonly source?: FileSource<ClientSecurity>;
}

/**
 * Validates the options of a client and reads their files.
 *
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readClientSecurity(flags: SecurityFlags): ClientSecurity {
  const { cacert, cert, key, tokenFile } = flags;
  const files = [cacert, cert, key, tokenFile].filter((file) => file !== undefined);
  const read = (): ClientSecurity => ({
    ...readTlsFiles({ cert, key }, ['--cert', '--key']),
    ...(cacert !== undefined && { ca: readSecurityFile(cacert, '--cacert') }),
    token: tokenFile === undefined ? undefined : readTokens(tokenFile, '--token-file')[0],
  });
  return files.length === 0 ? read() : readFiles(files, read);
}
