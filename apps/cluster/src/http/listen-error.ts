/** The error for an address that cannot be bound. Its message names the option that sets the address. */
import { SynodError } from '@synod/core';
import { TransportListenError } from '@synod/transport-ws';

/** An address cannot be bound. */
export class ListenError extends SynodError {
  /** Whether another program is using the port. */
  readonly isPortInUse: boolean;

  /**
   * @param host - The requested host.
   * @param port - The requested port.
   * @param cause - The system's error.
   * @param option - Option of the command line that sets the address.
   */
  constructor(host: string, port: number, cause: Error, option = '--port') {
    const code = 'code' in cause ? cause.code : undefined;
    super({ code: 'LISTEN_FAILED', message: listenMessage(host, port, code, cause, option), cause });
    this.isPortInUse = code === 'EADDRINUSE';
  }
}

/**
 * Adds the name of the command line option to a transport error. The transport itself does not know that name.
 *
 * @param error - The caught error.
 * @param option - Option of the command line that sets the address.
 * @returns A {@link ListenError}, or the unchanged error if it is not a failure to listen.
 */
export function withListenOption(error: unknown, option: string): unknown {
  if (!(error instanceof TransportListenError) || !(error.cause instanceof Error)) return error;
  return new ListenError(error.host, error.port, error.cause, option);
}

function listenMessage(host: string, port: number, code: unknown, cause: Error, option: string): string {
  if (code === 'EADDRINUSE') {
    return `port ${port} on ${host} is in use: stop the program that uses it, or choose another port with ${option}`;
  }
  if (code === 'EACCES')
    return `port ${port} on ${host} is not allowed for this user: choose a port above 1023 with ${option}`;
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND')
    return `${host} is not an address of this machine: use 127.0.0.1, 0.0.0.0 or another address of this machine with ${option === '--port' ? '--host' : option}`;
  return `cannot listen at ${host}:${port}: ${cause.message}`;
}
