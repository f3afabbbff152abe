/** The error of a listener that cannot open its port. */
import { SynodError } from '@synod/core';

/**
 * The transport could not listen on the configured address. Nothing was started; `start` may be called again.
 *
 * @remarks `code` is `LISTEN_FAILED`. `retryable` is `true` when the port is in use: it may become free.
 */
export class TransportListenError extends SynodError {
  /** The configured host. */
  readonly host: string;
  /** The configured port. */
  readonly port: number;

  constructor(host: string, port: number, cause: Error) {
    const platformCode = 'code' in cause ? String(cause.code) : cause.message;
    super({
      code: 'LISTEN_FAILED',
      message: `cannot listen on ${host}:${port} (${platformCode}): ${remedy(platformCode)}`,
      retryable: platformCode === 'EADDRINUSE',
      cause,
    });
    this.host = host;
    this.port = port;
  }
}

function remedy(platformCode: string): string {
  switch (platformCode) {
    case 'EADDRINUSE':
      return 'another process uses this port; stop it, or choose another port (0 selects a free one)';
    case 'EACCES':
      return 'this user may not use this port; choose one above 1023';
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return 'the host is not an address of this machine; use 127.0.0.1, 0.0.0.0 or one of its addresses';
    default:
      return 'choose an address of this machine and a free port';
  }
}
