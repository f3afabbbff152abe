/**
 * The WebSocket and platform interfaces that connections depend on. They are backed by `ws` on Node.js or by
 * sockets that the user provides.
 */
import type { Socket } from 'node:net';
import type { NodeId } from '@synod/core';
import type { RejectReason } from '../../sockets/events.js';
import type { RemoteEnd, TlsFailure, TransportListener } from '../../sockets/listener/listener-contract.js';
import type { PendingHandshakes } from '../../sockets/listener/listener-limits.js';
import type { MessageMemory } from '../../sockets/message-memory.js';
import type { TlsIdentity } from '../../sockets/tls/transport-tls.js';
import type { TokenProof } from '../handshake/token-proof.js';

/** Events of a WebSocket. */
export interface PeerSocketEvents {
  /** A message was received. */
  message(data: unknown, isBinary: boolean): void;
  /** A ping was received. Not emitted by sockets without pings. */
  ping(): void;
  /** A pong was received. Not emitted by sockets without pings. */
  pong(): void;
  /** The socket failed; `close` follows. */
  error(error: Error): void;
  /** The socket is closed. */
  close(code: number, reason: Uint8Array): void;
  /** An outgoing connection is open. */
  open(): void;
  /** The TCP socket of an outgoing connection is available. Not emitted by sockets without TCP. */
  upgrade(response: { readonly socket: Socket }): void;
}

/** A WebSocket: the subset of the `ws` interface that is used here. */
export interface PeerSocket {
  /** Number of buffered bytes that the operating system has not accepted yet. */
  readonly bufferedAmount: number;
  /** Number of pings and pongs received. Only set by sockets that do not expose their TCP connection. */
  readonly controlFrames?: number;
  /** The state: {@link OPEN}, {@link CONNECTING} or another one. */
  readonly readyState: number;
  /** Value of `readyState` for an open socket. */
  readonly OPEN: number;
  /** Value of `readyState` for a socket that is not open yet. */
  readonly CONNECTING: number;
  /**
   * Sends a binary message; `onAccepted` is called once the operating system has accepted it, or sending has failed.
   */
  send(data: Uint8Array, onAccepted: (error?: Error) => void): void;
  /** Sends a ping; `undefined` where the platform does not support it. */
  readonly ping: (() => void) | undefined;
  /** Returns the host name of an outgoing connection while its DNS lookup is pending, and otherwise `undefined`. */
  pendingLookup?(): string | undefined;
  /** Closes the socket with a close frame. */
  close(code: number, reason: string): void;
  /** Terminates the connection without a close frame. */
  terminate(): void;
  /** Sets a listener. */
  on<Event extends keyof PeerSocketEvents>(event: Event, listener: PeerSocketEvents[Event]): unknown;
}

/** Receives the events of a listener. */
export interface ListenerOwner {
  /** A client opened a WebSocket and is not authenticated yet. */
  onSocket(socket: PeerSocket, end: RemoteEnd): void;
  /** A connection was rejected before the handshake. */
  onRejected(reason: RejectReason, remote: string, tls?: TlsFailure): void;
}

/** Functions that depend on the platform: Node.js, or sockets that the user provides. */
export interface Platform {
  /** Whether other machines can connect without credentials. Default `false`. */
  readonly isUnprotected?: boolean;
  /** Calls a function at the end of the current turn of the event loop. */
  afterTurn(callback: () => void): void;
  /** Provides the memory of long frames. By default, none is reused. */
  readonly memory?: MessageMemory | undefined;
  /** This node's keys and certificates. With them, all addresses must begin with `wss://`. */
  readonly tls?: TlsIdentity | undefined;
  /**
   * Opens a WebSocket to a peer; `onWrongCertificate` is called when the certificate of the other end does not name
   * that peer.
   */
  dial(address: string, peer: NodeId, onWrongCertificate: (reason: string) => void): PeerSocket;
  /** Returns when the certificate of a socket's other end expires, in milliseconds since 1970, if it has one. */
  peerExpiryMs?(tcp: Socket): number | undefined;
  /** Creates the token authentication for one handshake; omitted without a token. */
  readonly authenticate?: (() => TokenProof) | undefined;
  /** Creates the listener. */
  createListener(pendingHandshakes: PendingHandshakes, owner: ListenerOwner): TransportListener;
}
