/** Revocation lists and intermediate authorities for tests. */
import { randomBytes, sign, X509Certificate } from 'node:crypto';
import { AsnConvert } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import type { KeyPair } from '@synod/transport-ws/certificates';

/** Returns an unsigned list in DER that revokes the given certificates. */
export function revocationList(certs: readonly string[], hasNextUpdate = true): Uint8Array {
  const signature = new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });
  const thisUpdate = new x509.Time(new Date());
  const tbsCertList = new x509.TBSCertList({ signature, thisUpdate });
  if (hasNextUpdate) tbsCertList.nextUpdate = thisUpdate;
  for (const { serialNumber, issuer } of certs.map(fieldsOf)) {
    tbsCertList.issuer = issuer;
    tbsCertList.revokedCertificates ??= [];
    tbsCertList.revokedCertificates.push(
      new x509.RevokedCertificate({ userCertificate: serialNumber, revocationDate: thisUpdate }),
    );
  }
  return new Uint8Array(
    AsnConvert.serialize(new x509.CertificateList({ tbsCertList, signatureAlgorithm: signature })),
  );
}

/** Returns a copy of a certificate with a new serial number, signed by `issuer`. */
export function reissue(
  cert: string,
  issuer: KeyPair,
  { notAfter, serial = [1, ...randomBytes(15)] }: { notAfter?: Date; serial?: readonly number[] } = {},
): string {
  const tbsCertificate = fieldsOf(cert);
  tbsCertificate.issuer = fieldsOf(issuer.cert).subject;
  tbsCertificate.serialNumber = Uint8Array.from(serial).buffer;
  if (notAfter !== undefined) tbsCertificate.validity.notAfter = new x509.Time(notAfter);
  const signature = sign('sha256', new Uint8Array(AsnConvert.serialize(tbsCertificate)), issuer.key);
  const signed = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: tbsCertificate.signature,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(new Uint8Array(AsnConvert.serialize(signed))).toString();
}

function fieldsOf(cert: string): x509.TBSCertificate {
  return AsnConvert.parse(new X509Certificate(cert).raw, x509.Certificate).tbsCertificate;
}
