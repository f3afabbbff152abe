/**
 * If a response body breaks off, undici's retry handler asks for the rest with `Range`. Another server could send the
 * rest of another version of the file. Undici notices that only by a strong ETag, so other downloads stay on their server.
 */
import { SynodError } from '@synod/core';
import type { Dispatcher } from 'undici';
import type { Pick } from '../pick.js';
import { hasHeader } from './headers.js';
import { NoServerError, type ServerEndpoint } from './server.js';
import { type Balancing, pickServer } from './settings.js';

/** A response with a status of 2xx whose body has broken off. */
export class BrokenDownload {
  readonly #serverId: string;
  readonly #origin: unknown;
  readonly #hadIfMatch: boolean;

  /** @param routed - The request as it was sent to the server. */
  constructor(serverId: string, routed: Dispatcher.DispatchOptions) {
    this.#serverId = serverId;
    this.#origin = routed.origin;
    this.#hadIfMatch = hasHeader(routed.headers, 'if-match');
  }

  /** Returns whether a retry asks for the rest, and undici may be unable to check its version. */
  needsSameServer({ headers }: Dispatcher.DispatchOptions): boolean {
    // Undici adds `If-Match` if it will compare the ETags. The caller's own header does not show that.
    const comparesETags = hasHeader(headers, 'if-match') && !this.#hadIfMatch;
    return hasHeader(headers, 'range') && !comparesETags;
  }

  /** Picks the server that sent the first part, or throws if it cannot take the request. */
  pickSameServer(balancing: Balancing, request: Dispatcher.DispatchOptions): Pick<ServerEndpoint> {
    const ids = balancing.balancer.status().map(({ endpoint }) => endpoint.id);
    const others = ids.filter((id) => id !== this.#serverId);
    const pick = pickServer(balancing, request, others);
    if (pick instanceof NoServerError) throw this.#cannotResume();
    return pick;
  }

  /**
   * Throws if the retry was routed to another origin. A dispatcher's first requests go to the host name, whichever
   * address was picked, so the address that sent the first part is unknown.
   */
  checkOrigin(routed: Dispatcher.DispatchOptions): void {
    if (routed.origin !== this.#origin) throw this.#cannotResume();
  }

  /** The error is not a `NoServerError`, because that class states that nothing was sent. */
  #cannotResume(): SynodError {
    return new SynodError({
      code: 'NO_SERVER',
      message: `the response of ${this.#origin} broke off, and the same server cannot be asked for the rest: repeat the request, or let the servers send a strong ETag`,
      effect: 'unknown',
      retryable: true,
    });
  }
}
