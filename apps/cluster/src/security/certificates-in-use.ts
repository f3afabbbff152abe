/** Certificates of a running node or gateway: reloads them when their files change, and warns before they expire. */

import { X509Certificate } from 'node:crypto';
import type { CertificateDocument, ProblemDocument } from '../rest/rest-documents.js';
import { followFiles, readTlsFiles, type TlsFiles, type TlsMaterial } from './security-files.js';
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
  readonly #stopRenewals: (() => void)[] = [];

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
    for (const stop of this.#stopRenewals) stop();
  }

  #follow<Content extends { readonly cert?: Buffer; readonly ca?: Buffer }>(
    use: string,
    files: readonly string[],
    content: Content,
    read: () => Content,
    take: (content: Content) => void,
  ): void {
    this.#expiry.follow(use, content);
    const renew = (): void => {
      const next = read();
      take(next);
      this.#expiry.follow(use, next);
      this.#onEvent({ type: 'certificateRenewed', use });
    };
    const failed = (reason: string): void => this.#onEvent({ type: 'certificateRefused', use, reason });
    this.#stopRenewals.push(followFiles(files, renew, failed));
  }
}

/** An event about an expiring or expired certificate. */
export interface ExpiryEvent {
  readonly type: 'certificateExpires' | 'certificateExpired';
  /** Purpose of the certificate. */
  readonly use: string;
  /** Text for the operator. */
  readonly message: string;
  readonly [field: string]: unknown;
}

interface Followed {
  readonly expiresAtMs: number;
  /** Days before the expiry at which to warn, in descending order. */
  readonly noticeDays: readonly number[];
  /** Number of warnings that were given. */
  warningCount: number;
}

const dayMs = 86_400_000;
const noticeDays: readonly number[] = [30, 7, 1, 0];
/** Time between checks, in milliseconds. */
const checkIntervalMs = 60_000;

/** Warns before certificates expire: 30, 7 and 1 days ahead, and again when they have expired. */
export class CertificateExpiry {
  readonly #onEvent: (event: ExpiryEvent) => void;
  readonly #followed = new Map<string, Followed>();
  readonly #timer: NodeJS.Timeout;

  /** @param onEvent - Called once for each warning. */
  constructor(onEvent: (event: ExpiryEvent) => void) {
    this.#onEvent = onEvent;
    this.#timer = setInterval(() => this.#checkExpiry(), checkIntervalMs);
    this.#timer.unref();
  }

  /**
   * Monitors certificates, replacing earlier ones with the same purpose.
   *
   * @param use - Purpose of the certificates, such as `port for clients`.
   * @param certificates - In PEM: this process' own chain, and the authorities that it trusts.
   */
  follow(use: string, { cert, ca }: { readonly cert?: Uint8Array; readonly ca?: Uint8Array }): void {
    const own = certificatesIn(cert);
    // All certificates in this process's own chain must be valid, so the earliest expiry counts. A file of authorities
    // may still contain expired authorities, so for that file the latest expiry counts.
    this.#set(use, own, Math.min);
    this.#set(`authority of the ${use}`, certificatesIn(ca), Math.max);
    this.#checkExpiry();
  }

  /** Returns the monitored certificates with their expiry times. */
  certificates(): readonly CertificateDocument[] {
    return [...this.#followed].map(([use, { expiresAtMs }]) => ({ use, expiresAtMs }));
  }

  /** Returns the certificates for which a warning was given and that were not renewed since. */
  problems(): readonly ProblemDocument[] {
    return [...this.#followed].flatMap(([use, { warningCount, expiresAtMs }]) => {
      if (warningCount === 0) return [];
      const hasExpired = expiresAtMs <= Date.now();
      return [
        {
          code: hasExpired ? 'CERTIFICATE_EXPIRED' : 'CERTIFICATE_EXPIRES',
          message: describe(use, expiresAtMs),
        },
      ];
    });
  }

  /** Stops monitoring. */
  close(): void {
    clearInterval(this.#timer);
  }

  #set(
    use: string,
    certificates: readonly X509Certificate[],
    pick: (...timesMs: readonly number[]) => number,
  ): void {
    this.#followed.delete(use);
    if (certificates.length === 0) return;
    const expiresAtMs = pick(...certificates.map(({ validTo }) => Date.parse(validTo)));
    const found = certificates.find(({ validTo }) => Date.parse(validTo) === expiresAtMs);
    const lifetimeMs = expiresAtMs - Date.parse(found?.validFrom ?? '');
    // Skip the warning at n days before expiry if the certificate is valid for only n days or less. Otherwise a
    // certificate that is valid for two days would trigger a warning as soon as it is issued.
    const days = noticeDays.filter((day) => day * dayMs < lifetimeMs);
    this.#followed.set(use, { expiresAtMs, noticeDays: days, warningCount: 0 });
  }

  #checkExpiry(): void {
    for (const [use, followed] of this.#followed) {
      const leftMs = followed.expiresAtMs - Date.now();
      const due = followed.noticeDays.filter((days) => leftMs <= days * dayMs).length;
      if (due <= followed.warningCount) continue;
      followed.warningCount = due;
      this.#onEvent({
        type: leftMs <= 0 ? 'certificateExpired' : 'certificateExpires',
        use,
        expiresAtMs: followed.expiresAtMs,
        message: describe(use, followed.expiresAtMs),
      });
    }
  }
}

function describe(use: string, expiresAtMs: number): string {
  const leftMs = expiresAtMs - Date.now();
  const at = new Date(expiresAtMs).toISOString();
  const advice = 'write a new certificate to the same file; it is loaded without a restart';
  if (leftMs <= 0) return `the certificate of the ${use} expired at ${at}, so connections fail: ${advice}`;
  const days = Math.ceil(leftMs / dayMs);
  return `the certificate of the ${use} expires within ${days} ${days === 1 ? 'day' : 'days'}, at ${at}: ${advice}`;
}

function certificatesIn(pem: Uint8Array | undefined): readonly X509Certificate[] {
  const text = pem === undefined ? '' : Buffer.from(pem).toString('latin1');
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}
