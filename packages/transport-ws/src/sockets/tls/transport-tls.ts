/**
 * TLS between nodes. Both ends present a certificate signed by the cluster's own authority, and the certificate must
 * name the node that presents it. This means that one of the certificate's DNS subject alternative names must equal the
 * node id exactly. If there are no such names, the common name must equal the id. Wildcards are not supported. Host
 * names in addresses are ignored: a node is identified by its certificate, wherever it runs. The option
 * `acceptsCertificate` replaces this rule.
 */
import { constants, X509Certificate } from 'node:crypto';
import { isIP, type LookupFunction } from 'node:net';
import { connect, createSecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import {
  describeThrown,
  describeValue,
  guarded,
  hideCredentials,
  isBytes,
  parseChoice,
  parseFunction,
  parseKnown,
  sharedLookup,
} from '@synod/core/toolkit';
import { peerCertificateOf } from './peer-certificate.js';

/** Data in PEM format. */
export type Pem = string | Uint8Array;

/** Keys and certificates of a node. */
export interface TransportTls {
  /** This node's private key, in PEM. */
  readonly key: Pem;
  /** This node's certificate in PEM, followed by any intermediate certificates. Must name this node. */
  readonly cert: Pem;
  /** Certificates of the authorities that sign the nodes' certificates, in PEM. No others are trusted. */
  readonly ca: Pem | readonly Pem[];
  /**
   * Whether connecting nodes must present a certificate, too (mutual TLS). With `false`, only a token can authenticate
   * a connecting node. Default `true`, but `false` with `insecureSkipVerify`. `renewTls` never changes the value, even
   * if it drops `insecureSkipVerify`.
   */
  readonly mutual?: boolean | undefined;
  /** Minimum TLS version. Default `TLSv1.2`. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  /** Newest version of TLS that is accepted. Default `TLSv1.3`. */
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  /** Cipher suites, as an OpenSSL cipher list. Default: those of Node.js. */
  readonly ciphers?: string | undefined;
  /**
   * Decides whether a validly signed certificate belongs to a given peer. Use this option if your certificates do not
   * contain node ids. If the function throws, the certificate is refused. Default: the certificate must name the peer.
   * With `mutual: false`, it checks only the peers that this node connects to, because the others present no certificate.
   *
   * Follow `certificate.issuerCertificate` to walk the chain that the peer has presented. Access it only after your
   * other checks have passed, because Node.js then leaks about 5 kB for each certificate in the chain. The first access
   * throws if the connection has closed.
   */
  readonly acceptsCertificate?: ((certificate: X509Certificate, peer: NodeId) => boolean) | undefined;
  /**
   * Whether to skip certificate verification. Connections are then encrypted, but not protected against an active
   * man-in-the-middle. It cannot be combined with `acceptsCertificate`. Default `false`.
   */
  readonly insecureSkipVerify?: boolean | undefined;
}

/** Options of {@link connectTls}. */
export interface ConnectTlsOptions {
  /**
   * The node that must answer. If you do not know its id, pass `undefined` explicitly. Every certificate of the
   * authorities is then accepted, and `tls.acceptsCertificate` must not be set.
   */
  readonly peer: NodeId | undefined;
  /** Resolves the host name. Default: `dns.lookup`, with one pending lookup for each name. */
  readonly lookup?: LookupFunction | undefined;
  /** Called with the reason if a validly signed certificate is not accepted for the peer. Default: none. */
  readonly onWrongCertificate?: ((reason: string) => void) | undefined;
}

const tlsNames: readonly (keyof TransportTls)[] = [
  'key',
  'cert',
  'ca',
  'mutual',
  'minVersion',
  'maxVersion',
  'ciphers',
  'acceptsCertificate',
  'insecureSkipVerify',
];
const serverAuth = '1.3.6.1.5.5.7.3.1';
const clientAuth = '1.3.6.1.5.5.7.3.2';
const pemCertificates = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** TLS settings of a node. They can be replaced while connections are up. */
export class TlsIdentity {
  readonly #id: NodeId;
  /** Options for `node:tls`. */
  contextOptions: SecureContextOptions;
  /** Earliest expiry time of the certificates that this node presents, in milliseconds since 1970. */
  expiresAtMs: number;
  #tls: TransportTls;
  /** Called by `renew`, so that the listening server can switch to the new options. */
  onRenewed: ((options: SecureContextOptions) => void) | undefined;

  /** @throws InvalidArgumentError when `tls` is invalid, for example if the key does not match the certificate. */
  constructor(tls: TransportTls, id: NodeId) {
    this.#id = id;
    this.#tls = tls;
    this.contextOptions = readTls(tls, id);
    this.expiresAtMs = earliestExpiryMs(tls.cert);
  }

  /** Whether connecting nodes must present a certificate. */
  get mutual(): boolean {
    return this.#tls.mutual ?? this.#tls.insecureSkipVerify !== true;
  }

  /** Opens a connection with the current settings. See {@link connectTls}. */
  connect(address: string, options: ConnectTlsOptions): TLSSocket {
    return connectWith(this.contextOptions, address, this.#tls, options);
  }

  /**
   * Replaces keys and certificates for new connections. Existing connections stay.
   *
   * @param given - The new keys and certificates. `mutual` is ignored, and omitted restrictions keep their values.
   * @throws InvalidArgumentError like the constructor. Nothing is changed then.
   */
  renew(given: TransportTls): void {
    const {
      acceptsCertificate = this.#tls.acceptsCertificate,
      minVersion = this.#tls.minVersion,
      maxVersion = this.#tls.maxVersion,
      ciphers = this.#tls.ciphers,
    } = parseKnown(given, 'tls', tlsNames);
    const tls = { ...given, acceptsCertificate, minVersion, maxVersion, ciphers };
    this.contextOptions = readTls(tls, this.#id);
    this.expiresAtMs = earliestExpiryMs(tls.cert);
    this.#tls = { ...tls, mutual: this.mutual };
    this.onRenewed?.(this.contextOptions);
  }

  /**
   * Returns a function that tells whether the certificate of a socket belongs to a node.
   *
   * @param socket - A socket that has received the certificate of the other end, if there is one.
   * @returns The function. It always returns `false` if no certificate was presented.
   */
  namedBy(socket: TLSSocket): (id: NodeId) => boolean {
    const certificate = peerCertificateOf(socket);
    return (id) => accepts(this.#tls, certificate, id);
  }
}

/**
 * Opens a TLS connection with the checks of the transport. Use it for HTTP requests to a peer's `onRequest`, as the
 * option `createConnection` of `https.request`. If the certificate of the other end is not accepted for the peer, the
 * socket emits an error before any data is sent.
 *
 * @param address - The peer's address, as `wss://host:port`. A path is ignored.
 * @param tls - This node's current keys and certificates.
 * @throws InvalidArgumentError when an argument is invalid, for example if the key does not match the certificate.
 */
export function connectTls(address: string, tls: TransportTls, options: ConnectTlsOptions): TLSSocket {
  const parsed = parseConnectOptions(options);
  if (!isSecureAddress(address))
    throw new InvalidArgumentError(
      `address is ${describeValue(hideCredentials(address))}: it must have the form wss://host:port`,
    );
  const context = contextOptionsOf(tls);
  if (parsed.peer === undefined && tls.acceptsCertificate !== undefined)
    throw new InvalidArgumentError('tls.acceptsCertificate needs the id of the peer: set options.peer');
  try {
    return connectWith(context, address, tls, parsed);
  } catch (error) {
    throw unusableKeysError(error);
  }
}

function parseConnectOptions(options: ConnectTlsOptions): ConnectTlsOptions {
  parseKnown(options, 'options', ['peer', 'lookup', 'onWrongCertificate']);
  const { peer, lookup = sharedLookup, onWrongCertificate = () => {} } = options;
  const acceptsAnyPeer = peer === undefined && 'peer' in options;
  if (typeof peer !== 'string' && !acceptsAnyPeer)
    throw new InvalidArgumentError(
      `options.peer is ${describeValue(peer)}: set it to the id of the node that must answer`,
    );
  parseFunction(lookup, 'options.lookup');
  parseFunction(onWrongCertificate, 'options.onWrongCertificate');
  return { peer, lookup, onWrongCertificate: guarded('onWrongCertificate', onWrongCertificate) };
}

function isSecureAddress(address: unknown): boolean {
  return typeof address === 'string' && URL.canParse(address) && new URL(address).protocol === 'wss:';
}

function connectWith(
  context: SecureContextOptions,
  address: string,
  tls: TransportTls,
  { peer, lookup, onWrongCertificate }: ConnectTlsOptions,
): TLSSocket {
  const { hostname, port } = new URL(address);
  const host = hostname.replace(/^\[|\]$/g, '');
  const name = peer ?? host;
  const verifies = tls.insecureSkipVerify !== true;
  const socket: TLSSocket = connect({
    ...context,
    host,
    lookup,
    port: port === '' ? 443 : Number(port),
    // SNI does not allow IP addresses. An empty name disables SNI.
    servername: isIP(name) === 0 ? name : '',
    rejectUnauthorized: verifies,
    checkServerIdentity: () => {
      if (!verifies || peer === undefined || accepts(tls, peerCertificateOf(socket), peer)) return undefined;
      const reason = `the certificate at the address of ${peer} does not name ${peer}, is revoked, or is not allowed: correct the address, or issue a certificate with the DNS name ${peer}`;
      onWrongCertificate?.(reason);
      return Object.assign(new Error(reason), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
    },
  });
  return socket;
}

function accepts(tls: TransportTls, certificate: X509Certificate | undefined, id: NodeId): boolean {
  try {
    if (certificate !== undefined && isClientOnly(certificate)) return false;
    const answer: unknown = certificate && (tls.acceptsCertificate ?? certificateNames)(certificate, id);
    // The callback must answer synchronously. If it returns a promise, a rejection must not terminate the process.
    Promise.resolve(answer).catch(() => {});
    return answer === true;
  } catch {
    return false;
  }
}

/** Returns whether the extended key usage allows TLS clients, but not servers (RFC 5280 §4.2.1.12). A node is both. */
function isClientOnly({ keyUsage }: X509Certificate): boolean {
  return keyUsage?.includes(clientAuth) === true && !keyUsage.includes(serverAuth);
}

/**
 * Returns whether a certificate names a node, by the rule described at the top of this file.
 *
 * @param certificate - A certificate that was verified against the authorities.
 */
export function certificateNames(certificate: X509Certificate, id: NodeId): boolean {
  // Node ids must match exactly, but OpenSSL ignores case and treats a leading dot as "any subdomain".
  if (id.startsWith('.')) return false;
  // Deno's `checkHost` accepts the common name even if the certificate has DNS names.
  const dnsNames = certificate.subjectAltName?.split(', ').filter((name) => name.startsWith('DNS:')) ?? [];
  if (dnsNames.length > 0 && !dnsNames.includes(`DNS:${id}`)) return false;
  // The comparison with `id` already excludes wildcards. The options stay for runtimes that return `id` for any match.
  return (
    certificate.checkHost(id, {
      subject: 'default',
      wildcards: false,
      partialWildcards: false,
      multiLabelWildcards: false,
      singleLabelSubdomains: false,
    }) === id
  );
}

function earliestExpiryMs(cert: Pem): number {
  const certificates = pemText(cert, 'tls.cert').match(pemCertificates) ?? [];
  return Math.min(...certificates.map((pem) => new X509Certificate(pem).validToDate.getTime()));
}

function contextOptionsOf(tls: TransportTls): SecureContextOptions {
  parseKnown(tls, 'tls', tlsNames);
  for (const name of ['mutual', 'insecureSkipVerify'] as const)
    parseChoice(tls[name] ?? false, `tls.${name}`, [true, false]);
  if (tls.acceptsCertificate !== undefined) parseFunction(tls.acceptsCertificate, 'tls.acceptsCertificate');
  if (tls.acceptsCertificate !== undefined && tls.insecureSkipVerify === true)
    throw new InvalidArgumentError(
      'tls.insecureSkipVerify would skip tls.acceptsCertificate too: omit tls.insecureSkipVerify',
    );
  const { key, cert, ca } = tls;
  const minVersion = parseChoice(tls.minVersion ?? 'TLSv1.2', 'tls.minVersion', ['TLSv1.2', 'TLSv1.3']);
  const authorities = (Array.isArray(ca) ? [...ca] : [ca]).map((pem) => pemText(pem, 'tls.ca'));
  // With an empty list, Node.js would trust all authorities that the platform trusts.
  if (authorities.every((text) => text.match(pemCertificates) === null))
    throw new InvalidArgumentError(
      'tls.ca contains no certificate: pass the certificate authority of the cluster in PEM',
    );
  return {
    key: pemText(key, 'tls.key'),
    cert: pemText(cert, 'tls.cert'),
    ca: authorities,
    minVersion,
    maxVersion: parseChoice(tls.maxVersion ?? 'TLSv1.3', 'tls.maxVersion', ['TLSv1.2', 'TLSv1.3']),
    ciphers: tls.ciphers,
    // Session resumption is off, so that each connection is verified with the certificates that are valid when it is
    // opened.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
}

function readTls(tls: TransportTls, id: NodeId): SecureContextOptions {
  const options = contextOptionsOf(tls);
  let certificate: X509Certificate;
  try {
    createSecureContext(options);
    certificate = new X509Certificate(pemText(tls.cert, 'tls.cert'));
  } catch (error) {
    throw unusableKeysError(error);
  }
  if (tls.insecureSkipVerify !== true && isClientOnly(certificate))
    throw new InvalidArgumentError(
      'tls.cert is the certificate of a client: issue one that allows both serverAuth and clientAuth',
    );
  const mustName = tls.acceptsCertificate === undefined && tls.insecureSkipVerify !== true;
  if (mustName && !certificateNames(certificate, id))
    throw new InvalidArgumentError(
      `tls.cert does not name ${id}: issue one with the DNS name ${id} among its subject alternative names`,
    );
  return options;
}

function unusableKeysError(cause: unknown): InvalidArgumentError {
  return new InvalidArgumentError(
    `tls.key, tls.cert and tls.ca cannot be used (${describeThrown(cause)}): pass a key and its certificate in PEM`,
  );
}

function pemText(pem: Pem, subject: string): string {
  if (typeof pem === 'string') return pem;
  // The message does not contain the value, which may be a private key.
  if (!isBytes(pem))
    throw new InvalidArgumentError(
      `${subject} is neither a string nor a Uint8Array: pass the contents of a PEM file`,
    );
  return Buffer.from(pem).toString('latin1');
}
