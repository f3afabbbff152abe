/** Refuses a transport that other machines could reach without credentials. */
import { InvalidArgumentError } from '@synod/core';
import { isLoopback, parseChoice } from '@synod/core/toolkit';
import { hostOf, parsePeers, type TransportSettings, type WebSocketTransportOptions } from './options.js';

/**
 * Other machines could connect as a peer, because the transport has neither a token nor mutual TLS.
 *
 * @remarks `code` is `INVALID_ARGUMENT`.
 */
export class UnprotectedTransportError extends InvalidArgumentError {
  /** The host name or address that is not loopback, or a description of the path on the application's server. */
  readonly host: string;

  /** Creates the error for a host. */
  constructor(host: string) {
    super(
      `other machines can reach this node at ${host}, so anyone could connect as a peer: set token or tls that ` +
        'verifies clients. On a network that you trust completely, set insecureAllowAnyPeer',
    );
    this.host = host;
  }
}

/**
 * Returns whether other machines can connect without credentials.
 *
 * @throws {@link UnprotectedTransportError} when they can, unless `insecureAllowAnyPeer` is set.
 */
export function checkExposure(options: WebSocketTransportOptions, { listen }: TransportSettings): boolean {
  const { token, tls, insecureAllowAnyPeer = false } = options;
  parseChoice(insecureAllowAnyPeer, 'insecureAllowAnyPeer', [true, false]);
  const needsCertificate = tls !== undefined && tls.mutual !== false && tls.insecureSkipVerify !== true;
  if (token !== undefined || needsCertificate) return false;
  const host = exposedHost(options, listen);
  if (host !== undefined && !insecureAllowAnyPeer) throw new UnprotectedTransportError(host);
  return host !== undefined;
}

/** Returns a place at which other machines could connect; `undefined` if there is none. */
function exposedHost(
  { id, peers, tls }: WebSocketTransportOptions,
  listen: TransportSettings['listen'],
): string | undefined {
  // A shared server counts as exposed even if it listens on loopback, because a reverse proxy can publish it.
  if (listen.server !== undefined) return `the path ${listen.path} of the application's server`;
  // The node's own address counts even if it listens elsewhere, because a proxy then forwards from that address.
  const address = parsePeers(peers, undefined, tls !== undefined).get(id);
  const published = address === undefined ? [] : [hostOf(address)];
  const bound = [listen, ...listen.additional].map(({ host }) => host);
  return [...published, ...bound].find((host) => !isLoopback(host));
}
