/**
 * Translates etcd's TLS flags. A flag that restricts access is never ignored: if it cannot be enforced, the node
 * refuses to start.
 */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { isIP } from 'node:net';
import * as path from 'node:path';
import { createSecureContext, getCiphers } from 'node:tls';
import { InvalidArgumentError } from '@synod/core';
import type { EtcdUrl } from '@synod/etcd-server';
import type { TlsPolicy } from '@synod/etcd-server/http';
import { createDirectory } from '@synod/storage-wal';
import { describeError } from '../exit-codes.js';
import { isValidForHost } from '../security/peer-tls.js';
import { readTlsFiles, type TlsFiles } from '../security/security-files.js';
import type { PeerSecurity } from '../security/security-options.js';
import type { EtcdFlags } from './etcd-flags.js';

type Side = 'client' | 'peer';

const prefixes = { client: '', peer: 'peer-' } as const;

/** Flags that restrict who may connect. */
const restrictions = {
  client: ['client-cert-auth', 'client-crl-file', 'client-cert-allowed-hostname', 'client-cert-allowed-cn'],
  peer: ['peer-client-cert-auth', 'peer-crl-file', 'peer-cert-allowed-hostname', 'peer-cert-allowed-cn'],
} as const;

/**
 * Returns the TLS settings for clients or peers.
 *
 * @param data - Data directory, for generated certificates.
 * @throws InvalidArgumentError when a file is missing or unusable, or a restriction could not be enforced.
 */
export async function readEtcdTls(
  flags: EtcdFlags,
  side: Side,
  urls: readonly EtcdUrl[],
  data: string,
): Promise<PeerSecurity> {
  const prefix = prefixes[side];
  const restriction = restrictions[side].find((name) => flags.has(name));
  const [cert, key, ca, auto] = [
    `${prefix}cert-file`,
    `${prefix}key-file`,
    `${prefix}trusted-ca-file`,
    `${prefix}auto-tls`,
  ] as const;
  const given = restriction ?? [ca, cert, key, auto].find((name) => flags.has(name));
  if (given !== undefined && urls.some(({ isSecure }) => !isSecure))
    flags.notes.push(`--${given} does not protect the ${side} URLs without TLS: anyone can connect to them`);
  if (!urls.some(({ isSecure }) => isSecure)) return {};
  if (restriction !== undefined && !flags.has(ca))
    throw new InvalidArgumentError(`--${restriction} needs --${ca} to verify certificates`);
  const isGenerated = flags.has(auto) && !flags.has(cert) && !flags.has(key);
  if (!isGenerated && !(flags.has(cert) && flags.has(key)))
    throw new InvalidArgumentError(`${side} URLs with TLS need --${cert} and --${key}, or --${auto}`);
  if (isGenerated && side === 'peer' && flags.has(ca))
    throw new InvalidArgumentError(
      `--${ca} would refuse the certificates of --${auto}: use --${cert} and --${key}`,
    );
  const own = isGenerated
    ? await generatedFiles(
        path.join(data, 'fixtures', side),
        urls,
        flags.integer('self-signed-cert-validity', 1, 100),
      )
    : { cert: flags.text(cert), key: flags.text(key) };
  const files = { ...own, ca: flags.text(ca) || undefined };
  const tls = readTlsFiles(files, [`--${cert}`, `--${key}`, `--${ca}`]);
  try {
    createSecureContext(tls);
  } catch (error) {
    throw new InvalidArgumentError(`--${cert} and --${key} cannot be used: ${describeError(error)}`);
  }
  return { tls, policy: await readPolicy(flags, side), isUnverified: isGenerated };
}

/**
 * Returns the files of a generated certificate. A certificate from an earlier start is reused until it expires, because
 * clients may trust it.
 */
async function generatedFiles(directory: string, urls: readonly EtcdUrl[], years: number): Promise<TlsFiles> {
  const files = { cert: path.join(directory, 'cert.pem'), key: path.join(directory, 'key.pem') };
  const expiresAtMs = await fs
    .readFile(files.cert)
    .then((pem) => Date.parse(new X509Certificate(pem).validTo))
    .catch(() => 0);
  if (expiresAtMs > Date.now()) return files;
  const { createAuthority, issueCertificate } = await import('@synod/transport-ws/certificates');
  const hosts = [...new Set(['localhost', '127.0.0.1', ...urls.map(({ host }) => host)])];
  const days = 365 * years;
  const authority = createAuthority({ name: 'synod etcd', days });
  const { cert, key } = issueCertificate(authority, {
    dnsNames: hosts.filter((host) => isIP(host) === 0),
    ipAddresses: hosts.filter((host) => isIP(host) !== 0),
    days,
  });
  await createDirectory(directory);
  await fs.writeFile(files.key, key, { mode: 0o600, flush: true });
  // The file includes the CA certificate, so clients can use it as their --cacert.
  await fs.writeFile(files.cert, cert + authority.cert, { flush: true });
  return files;
}

async function readPolicy(flags: EtcdFlags, side: Side): Promise<TlsPolicy> {
  const crl = `${side}-crl-file` as const;
  const revocationOf = flags.has(crl)
    ? (await import('../security/revocation-list.js')).followRevocationList(flags.text(crl), `--${crl}`)
    : undefined;
  const hosts = flags.list(`${side}-cert-allowed-hostname`);
  const commonNames: readonly unknown[] = flags.list(`${side}-cert-allowed-cn`);
  const versionOf = (name: 'tls-min-version' | 'tls-max-version') =>
    flags.choice(name, ['TLS1.2', 'TLS1.3']) === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2';
  const [minVersion, maxVersion] = [versionOf('tls-min-version'), versionOf('tls-max-version')] as const;
  if (minVersion > maxVersion)
    throw new InvalidArgumentError('--tls-min-version is above --tls-max-version: change one of them');
  return {
    protocol: {
      minVersion,
      maxVersion,
      ...(flags.has('cipher-suites') ? { ciphers: cipherList(flags) } : {}),
    },
    refusalOf: (certificate) => {
      if (hosts.length > 0 && !hosts.some((host) => isValidForHost(certificate, host)))
        return `it is not valid for ${hosts.join(' or ')}`;
      if (commonNames.length > 0 && !commonNames.includes(certificate.toLegacyObject().subject.CN))
        return `its common name is not ${commonNames.join(' or ')}`;
      return revocationOf?.(certificate);
    },
  };
}

/**
 * Converts IANA names of cipher suites to an OpenSSL cipher list. TLS 1.3 suites need no conversion, because OpenSSL
 * uses their IANA names.
 */
function cipherList(flags: EtcdFlags): string {
  const known = getCiphers();
  const names = flags.list('cipher-suites').flatMap((suite) => {
    const converted = suite
      .replace(/^TLS_(RSA_)?|WITH_|CBC_/g, '')
      .replace('AES_', 'AES')
      .replace('POLY1305_SHA256', 'POLY1305')
      .replaceAll('_', '-');
    const name = [suite, converted].find((each) => known.includes(each.toLowerCase()));
    if (name === undefined) flags.notes.push(`the cipher suite ${suite} is not available`);
    return name ?? [];
  });
  if (names.length > 0) return names.join(':');
  throw new InvalidArgumentError(
    '--cipher-suites contains no available suite, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  );
}
