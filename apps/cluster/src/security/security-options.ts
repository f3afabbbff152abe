/** TLS and token options of the command line. */
import type { X509Certificate } from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { isLoopback } from '@synod/node/system';
import {
  readSecurityFile,
  readTlsFiles,
  readTokens,
  type TlsFiles,
  type TlsMaterial,
} from './security-files.js';

/** Options for connections between nodes, as parsed from the command line. */
export interface PeerSecurityFlags {
  /** `--peer-cert`. */
  readonly peerCert?: string;
  /** `--peer-key`. */
  readonly peerKey?: string;
  /** `--peer-ca`. */
  readonly peerCa?: string;
  /** `--peer-token-file`. */
  readonly peerTokenFile?: string;
  /** `--insecure-allow-any-peer`. */
  readonly insecureAllowAnyPeer?: boolean;
}

/** Options for a client port, as parsed from the command line. */
export interface ClientPortFlags {
  /** `--cert`. */
  readonly cert?: string;
  /** `--key`. */
  readonly key?: string;
  /** `--client-ca`. */
  readonly clientCa?: string;
  /** `--insecure-allow-any-client`. */
  readonly insecureAllowAnyClient?: boolean;
  /** `--token-file`. */
  readonly tokenFile?: string;
}

/** Options of commands that connect to a client port, as parsed from the command line. */
export interface ClientSecurityFlags {
  /** `--cacert`. */
  readonly cacert?: string;
  /** `--cert`. */
  readonly cert?: string;
  /** `--key`. */
  readonly key?: string;
  /** `--token-file`. */
  readonly tokenFile?: string;
}

/** Further TLS rules of a port. */
export interface TlsPolicy {
  /** Protocol settings that differ from the defaults. `ciphers` is an OpenSSL cipher list. */
  readonly protocol: { readonly ciphers?: string; readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' };
  /** Returns why a certificate is refused although a trusted authority has signed it, or `undefined` to accept it. */
  refusalOf(certificate: X509Certificate): string | undefined;
}

/** TLS and token settings for connections between nodes. */
export interface PeerSecurity {
  /** Contents of the TLS files, and their paths for reloading. */
  readonly tls?: { readonly files: TlsFiles; readonly material: TlsMaterial };
  /**
   * Further TLS rules. If they are set, a peer's certificate must name the peer's host instead of its node id.
   */
  readonly policy?: TlsPolicy;
  /** Whether to skip certificate verification. Set when each node has generated its own certificate. */
  readonly isUnverified?: boolean;
  /** Whether other machines may connect without a token or certificate. */
  readonly allowsAnyPeer?: boolean;
  /** Accepted tokens. The first one is used for outgoing connections. */
  readonly tokens?: readonly string[];
}

/** TLS and token settings of a client port. */
export interface ClientPortSecurity {
  /** Contents of the TLS files, and their paths for reloading. With `ca`, clients must present a certificate. */
  readonly tls?: { readonly files: TlsFiles; readonly material: TlsMaterial };
  /** Further rules. */
  readonly policy?: TlsPolicy;
  /** Host names that requests without TLS may use, as a protection against DNS rebinding. Default: any. */
  readonly hosts?: readonly string[];
  /** Accepted tokens. A client must send one of them. */
  readonly tokens?: readonly string[];
}

/** TLS and token settings of a client. */
export interface ClientSecurity {
  /** Trusted certificate authorities, instead of the system's. */
  readonly ca?: Buffer;
  /** Certificate of the client. */
  readonly cert?: Buffer;
  /** Private key of the certificate. */
  readonly key?: Buffer;
  /** Token of the client. */
  readonly token?: string;
  /** Files that the settings were read from, if any. The settings are reloaded when these files change. */
  readonly source?: { readonly files: readonly string[]; readonly read: () => ClientSecurity };
}

/**
 * Validates the options for connections between nodes and reads their files.
 *
 * @param flags - Options from the command line.
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readPeerSecurity(flags: PeerSecurityFlags): PeerSecurity {
  const { peerCert: cert, peerKey: key, peerCa: ca, peerTokenFile } = flags;
  const tokens =
    peerTokenFile === undefined
      ? { ...(flags.insecureAllowAnyPeer && { allowsAnyPeer: true }) }
      : { tokens: readTokens(peerTokenFile, '--peer-token-file') };
  if (cert === undefined && key === undefined && ca === undefined) return tokens;
  if (cert === undefined || key === undefined || ca === undefined)
    throw new InvalidArgumentError(
      '--peer-cert, --peer-key and --peer-ca must be used together: set all three or none',
    );
  const files = { cert, key, ca };
  return { ...tokens, tls: { files, material: readTlsFiles(files, '--peer-') } };
}

/**
 * Validates the options for a client port, and reads the files that they name.
 *
 * @param flags - Options from the command line.
 * @param host - Host on which the port listens.
 * @throws {@link InvalidArgumentError} naming the first invalid option, or when other machines could use the port without
 * credentials.
 */
export function readClientPortSecurity(flags: ClientPortFlags, host: string): ClientPortSecurity {
  const { cert, key, clientCa, tokenFile, insecureAllowAnyClient = false } = flags;
  if (!isLoopback(host) && tokenFile === undefined && clientCa === undefined && !insecureAllowAnyClient)
    throw new InvalidArgumentError(
      `other machines can reach the client port at ${host}, so anyone could read and change all data and remove all members: ` +
        'add --token-file or --client-ca. On a network that you trust completely, add --insecure-allow-any-client',
    );
  const tokens = tokenFile === undefined ? {} : { tokens: readTokens(tokenFile, '--token-file') };
  if (cert === undefined && key === undefined) {
    if (clientCa === undefined) return tokens;
    throw new InvalidArgumentError(
      '--client-ca needs --cert and --key: clients can present a certificate only over TLS',
    );
  }
  if (cert === undefined || key === undefined)
    throw new InvalidArgumentError('--cert and --key must be used together: set both or neither');
  const own = readTlsFiles({ cert, key }, '--');
  if (clientCa === undefined) return { ...tokens, tls: { files: { cert, key }, material: own } };
  const material = { ...own, ca: readSecurityFile(clientCa, '--client-ca') };
  return { ...tokens, tls: { files: { cert, key, ca: clientCa }, material } };
}

/**
 * Validates the options of a client and reads their files.
 *
 * @param flags - Options from the command line.
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readClientSecurity(flags: ClientSecurityFlags): ClientSecurity {
  const { cacert, cert, key, tokenFile } = flags;
  if ((cert === undefined) !== (key === undefined))
    throw new InvalidArgumentError('--cert and --key must be used together: set both or neither');
  const token = tokenFile === undefined ? undefined : readTokens(tokenFile, '--token-file')[0];
  const files = [cacert, cert, key, tokenFile].filter((file) => file !== undefined);
  return {
    ...(files.length === 0 ? {} : { source: { files, read: () => readClientSecurity(flags) } }),
    ...(cacert === undefined ? {} : { ca: readSecurityFile(cacert, '--cacert') }),
    ...(cert === undefined || key === undefined ? {} : readTlsFiles({ cert, key }, '--')),
    ...(token === undefined ? {} : { token }),
  };
}
