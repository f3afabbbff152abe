/**
 * Certificate revocation lists (RFC 5280 §5) as etcd uses them: only the serial numbers count. OpenSSL's own check would
 * refuse all certificates once the list is past its next update.
 */
import type { X509Certificate } from 'node:crypto';
import { AsnConvert } from '@peculiar/asn1-schema';
import { CertificateList } from '@peculiar/asn1-x509';
import { InvalidArgumentError } from '@synod/core';
import { describeError } from '../exit-codes.js';
import { readSecurityFile } from './security-files.js';

/**
 * Returns a function that tells why a certificate is refused, if it is. The file is read for each certificate, and all
 * are refused while it is unusable.
 *
 * @param file - Path of the list, in PEM or DER.
 * @param option - Option that names it, for error messages.
 * @throws InvalidArgumentError when the file is unusable now.
 */
export function followRevocationList(
  file: string,
  option: string,
): (certificate: X509Certificate) => string | undefined {
  let bytes = readSecurityFile(file, option);
  let revoked = serialNumbersIn(bytes, option);
  return (certificate) => {
    try {
      const current = readSecurityFile(file, option);
      if (!current.equals(bytes)) revoked = serialNumbersIn(current, option);
      bytes = current;
    } catch (error) {
      return describeError(error);
    }
    for (let link: X509Certificate | undefined = certificate; link; link = link.issuerCertificate)
      if (revoked.has(normalized(link.serialNumber)))
        return `the serial number ${link.serialNumber} is revoked`;
    return undefined;
  };
}

function serialNumbersIn(bytes: Buffer, option: string): ReadonlySet<string> {
  const blocks = [...bytes.toString('latin1').matchAll(/-----BEGIN X509 CRL-----([^-]+)/g)];
  const lists = blocks.length === 0 ? [bytes] : blocks.map(([, text = '']) => Buffer.from(text, 'base64'));
  try {
    const entries = lists.flatMap(
      (der) => AsnConvert.parse(der, CertificateList).tbsCertList.revokedCertificates ?? [],
    );
    return new Set(
      entries.map(({ userCertificate }) => normalized(Buffer.from(userCertificate).toString('hex'))),
    );
  } catch {
    throw new InvalidArgumentError(`${option} is not a certificate revocation list in PEM or DER`);
  }
}

function normalized(hex: string): string {
  return hex.replace(/^0+/, '').toLowerCase();
}
