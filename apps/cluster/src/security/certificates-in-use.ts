/** Certificates of a running node or gateway: reloads them when their files change, and warns before they expire. */

import type { CertificateDocument, ProblemDocument } from '../rest/rest-documents.js';
import { CertificateExpiry } from './certificate-expiry.js';
import { FileRenewal, readTlsFiles, type TlsFiles, type TlsMaterial } from './security-files.js';
import type { ClientSecurity } from './security-options.js';

/** Receives renewal and expiry events. */
export type CertificateListener = (event: {
  readonly type: string;
  readonly use: string;
  readonly [field: string]: unknown;
}) => void;

/** Keeps the certificates of a process up to date. */
export class CertificatesInUse {
  readonly #onEvent: CertificateListener;
  readonly #expiry: CertificateExpiry;
  readonly #renewals: { close(): void }[] = [];

  /**
   * @param onEvent - Called with `certificateRenewed`, `certificateRefused`, `certificateExpires` and
   * `certificateExpired`.
   */
  constructor(onEvent: CertificateListener) {
    this.#onEvent = onEvent;
    this.#expiry = new CertificateExpiry(onEvent);
  }

  /**
   * Monitors the certificate of a server port.
   *
   * @param use - Purpose of the certificate, such as `port for clients`.
   * @param tls - The certificate's files and their contents at the start.
   * @param prefix - Prefix of the option names: `--` or `--peer-`.
   * @param take - Installs a renewed certificate; throws when it cannot be used.
   */
  followPort(
    use: string,
    tls: { readonly files: TlsFiles; readonly material: TlsMaterial },
    prefix: string,
    take: (material: TlsMaterial) => void,
  ): void {
    const { cert, key, ca } = tls.files;
    const files = [cert, key, ...(ca === undefined ? [] : [ca])];
    this.#follow(use, files, tls.material, () => readTlsFiles(tls.files, prefix), take);
  }

  /**
   * Monitors the certificates of a client: its own certificate and the authorities that it trusts.
   *
   * @param use - Purpose of the certificates.
   * @param security - TLS and token settings at the start.
   * @param take - Installs the renewed settings; throws when they cannot be used.
   */
  followClient(use: string, security: ClientSecurity, take: (security: ClientSecurity) => void): void {
    const { source } = security;
    if (source !== undefined) this.#follow(use, source.files, security, source.read, take);
  }

  /** Returns the certificates with their expiry times. */
  certificates(): readonly CertificateDocument[] {
    return this.#expiry.certificates();
  }

  /** Returns the certificates that will expire soon or have expired. */
  problems(): readonly ProblemDocument[] {
    return this.#expiry.problems();
  }

  /** Stops monitoring. */
  close(): void {
    this.#expiry.close();
    for (const renewal of this.#renewals) renewal.close();
  }

  #follow<Content extends { readonly cert?: Buffer; readonly ca?: Buffer }>(
    use: string,
    files: readonly string[],
    content: Content,
    read: () => Content,
    take: (content: Content) => void,
  ): void {
    this.#expiry.follow(use, content);
    const renewed = (next: Content): void => {
      take(next);
      this.#expiry.follow(use, next);
      this.#onEvent({ type: 'certificateRenewed', use });
    };
    const failed = (reason: string): void => this.#onEvent({ type: 'certificateRefused', use, reason });
    this.#renewals.push(new FileRenewal(files, read, renewed, failed));
  }
}
