/** The certificate chain that the other end of a TLS connection has presented. */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

/** Caches the certificate of each socket, because Node.js (20 to 24) returns a socket's chain only once. */
const certificates = new WeakMap<TLSSocket, X509Certificate>();

/**
 * Returns the certificate of the other end; `undefined` if it has none, or if the socket closed before the first call.
 *
 * The rest of the chain is read lazily, at the first access to `issuerCertificate`. Reading it makes Node.js leak about
 * 5 kB per certificate, and the other end decides how many it sends. The first access throws if the socket has closed.
 */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  if (certificates.has(socket)) return certificates.get(socket);
  const raw = socket.getPeerCertificate()?.raw;
  if (raw === undefined) return undefined;
  let chain: X509Certificate | undefined;
  const certificate = Object.defineProperty(new X509Certificate(raw), 'issuerCertificate', {
    get: () => {
      // `getPeerCertificate(true)` would avoid the leak, but is unsafe: it builds the chain from the first certificate
      // that looks like the issuer. A peer whose real issuer is revoked could hide that issuer by sending an expired
      // lookalike first.
      chain ??= socket.getPeerX509Certificate();
      if (chain === undefined) throw new Error('the certificate chain of the connection cannot be read');
      return chain.issuerCertificate;
    },
  });
  certificates.set(socket, certificate);
  return certificate;
}

/** Returns when the certificate that a peer presented expires, in milliseconds since 1970; `undefined` without one. */
export function peerExpiryMs(socket: Socket | TLSSocket): number | undefined {
  const certificate = 'encrypted' in socket ? peerCertificateOf(socket) : undefined;
  return certificate?.validToDate.getTime();
}
