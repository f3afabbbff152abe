/** A listener and the connections that it accepts, as their owner sees them. */
import type { Socket } from 'node:net';
import type { NodeId } from '@synod/core';
import type { ListenAddress } from '../listen-options.js';

/** What is known about the other end of a connection before the handshake starts. */
export interface RemoteEnd {
  /** The TCP socket, if it exists already. */
  readonly tcp?: Socket | undefined;
  /** Its address, for logs. */
  readonly remote: string;
  /** Whether its certificate was issued for a given node; `undefined` when no certificate is required. */
  readonly certificateNames?: ((id: NodeId) => boolean) | undefined;
}

/** Why the TLS handshake of a caller has failed, as in the event `connectionRejected`. */
export interface TlsFailure {
  readonly tlsError: string;
  readonly isCertificateRefused: boolean;
}

/** The listener of a transport. */
export interface TransportListener {
  /** The address on which it listens; `undefined` if it does not listen yet, or not on a TCP port. */
  readonly address: ListenAddress | undefined;
  /** Starts listening. */
  listen(): Promise<void>;
  /** Marks an IP address as trusted, because a peer has connected from it. */
  trust(address: string): void;
  /** Stops listening. */
  close(): Promise<void>;
}
